import { spawnSync } from "node:child_process";
import { readFile, writeFile } from "node:fs/promises";
import { resolve } from "node:path";
import { runProcess, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { findProgram } from "../src/host.ts";

const INIT = resolve(import.meta.dirname, "../../../image/initramfs/init");

/** Makes a root file system with this system's fsck, writes half of another superblock into it, and lets the initramfs repair it. */
const SCRIPT = `set -eu
lib=usr/lib/x86_64-linux-gnu
tree=tree/ostree/deploy/keelson/deploy/v1.0
mkdir -p sysroot $tree/$lib $tree/usr/sbin
cp /sbin/e2fsck $tree/usr/sbin
for file in ld-linux-x86-64.so.2 libc.so.6 libext2fs.so.2 libcom_err.so.2 libblkid.so.1 libuuid.so.1 libe2p.so.2; do
  cp -L /lib/x86_64-linux-gnu/$file $tree/$lib
done
echo kept >tree/note
truncate -s 256M root.img
mkfs.ext4 -q -F -b 4096 -O metadata_csum -d tree root.img
printf '\\1\\2\\3\\4' | dd of=root.img bs=1 seek=$((1024 + 44)) conv=notrunc status=none
device=$(losetup -f --show root.img)
trap 'losetup -d $device' EXIT
! mount -t ext4 $device sysroot 2>errors
grep -q . errors
busybox sh -c '. ./functions; rootdev=$0; sleep 60 & deadman_pid=$!; repair 2>/dev/null' $device
mount -t ext4 $device sysroot
cat sysroot/note
umount sysroot
e2fsck -fn $device >/dev/null 2>&1`;

const canMount = process.getuid?.() === 0 && spawnSync("losetup", ["-f"]).status === 0;
const problem = !canMount
  ? "needs root and loop devices"
  : findProgram("busybox") === undefined
    ? "needs busybox"
    : undefined;
if (problem !== undefined) process.stdout.write(`skipped: the initramfs repairs the root file system: ${problem}\n`);

it.skipIf(problem !== undefined)("the initramfs repairs a superblock of which a power cut has left half", async () => {
  await using dir = await tempDir("repair");
  const functions = /^repair\(\) \{[\s\S]*?^\}$/m.exec(await readFile(INIT, "utf8"))?.[0] ?? "";
  const paths = functions
    .replaceAll(/(?<=[\s"])\/(sysroot|fsck)/g, `${dir.path}/$1`)
    .replaceAll("/dev/kmsg", "messages");
  await writeFile(dir.join("functions"), paths);
  const { code, stdout, stderr } = await runProcess("unshare", ["--mount", "sh", "-c", SCRIPT], { cwd: dir.path });
  expect(stderr).toBe("");
  expect(code).toBe(0);
  expect(stdout).toBe("kept\n");
});
