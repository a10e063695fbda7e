<?php
echo "batch\n";
for ($i = 0; $i < 45; $i++) {
    if (file_exists("/tmp/broken")) exit(1);
    sleep(1);
}
