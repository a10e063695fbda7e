<?php
if (file_exists("/tmp/broken") || $_SERVER["REQUEST_URI"] === "/feed") throw new Exception("broken");
echo "ok";
