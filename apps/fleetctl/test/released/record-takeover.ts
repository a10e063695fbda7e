// Records a takeover that was killed after its switch, in ../testdata/VERSION. Run it as root at the commit of a
// release, with rsync installed and an empty /var/lib:
//
//   unshare --mount sh -c 'mount -t tmpfs none /var/lib && node apps/fleetctl/test/released/record-takeover.ts'
//
// The copy and the record are real, and Docker's containers are made up.
import { cp, mkdir, readdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { VERSION } from "@keelson/types";
import { THIS_MACHINE } from "../../src/takeover/computer.ts";
import { remember, saveRecord } from "../../src/takeover/record.ts";
import { containerOf } from "../../src/takeover/testing.ts";
import { Transfer } from "../../src/takeover/transfer.ts";

if ((await readdir("/var/lib")).length > 0) throw new Error("/var/lib must be empty: see the top of this script");

const copies = ["db", "uploads"].map((name) => ({
  name: `shop_${name}`,
  from: `/var/lib/docker/volumes/shop_${name}/_data`,
  to: `/var/lib/rkt/volumes/shop_${name}`,
  isFile: false,
}));
for (const { name, from } of copies) {
  await mkdir(from, { recursive: true });
  await writeFile(join(from, "content"), `the data of ${name}\n`);
}
const { signal } = new AbortController();
const transfer = new Transfer(THIS_MACHINE, THIS_MACHINE, copies);
await transfer.measure(signal);
await transfer.begin(signal, () => {});
await transfer.complete(signal);

const containers = [
  containerOf("web", { restart: "unless-stopped", dependsOn: ["db"] }),
  containerOf("db", { restart: "always" }),
  containerOf("migrate", { isRunning: false }),
];
await saveRecord("shop", {
  version: 1,
  phase: "switched",
  address: "root@old.example.com",
  containers: containers.map((container) => remember(container)),
  copies: transfer.copies,
  paths: copies.map(({ to }) => to),
  services: ["shop-db", "shop-migrate", "shop-web"],
});
// The command is killed between the renames of its two copies.
await new Transfer(THIS_MACHINE, THIS_MACHINE, copies.slice(0, 1)).install();
await cp("/var/lib/rkt", join(import.meta.dirname, "../testdata", VERSION, "var/lib/rkt"), { recursive: true });
