import { spawnSync } from "node:child_process";
import { readFile, writeFile } from "node:fs/promises";
import { resolve } from "node:path";
import { runProcess, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { findProgram } from "../src/host.ts";

const INIT = resolve(import.meta.dirname, "../../../image/initramfs/init");

/** Makes a root file system with this system's fsck, damages it, and lets the initramfs mount it. Prints what the initramfs has decided. */
const script = (damage: string) => `set -eu
lib=usr/lib/x86_64-linux-gnu
tree=tree/ostree/deploy/keelson/deploy/v1.0
mkdir -p sysroot $tree/$lib $tree/usr/sbin
cp /sbin/e2fsck $tree/usr/sbin
for file in ld-linux-x86-64.so.2 libc.so.6 libext2fs.so.2 libcom_err.so.2 libblkid.so.1 libuuid.so.1 libe2p.so.2; do
  cp -L /lib/x86_64-linux-gnu/$file $tree/$lib
done
echo kept >tree/note
echo lost >tree/table
truncate -s 256M root.img
format() { mkfs.ext4 -q -F -b 4096 -O metadata_csum -d tree root.img; }
mark() { debugfs -w -R 'clri table' root.img; debugfs -w -R 'ssv state 3' root.img; } >/dev/null 2>&1
boot() {
  device=$(losetup -f --show root.img)
  busybox sh -c 'rootdev=$0; take_time() { :; }; . ./functions; echo $on_error $repaired' $device 2>/dev/null || true
  losetup -d $device
  cat sysroot/note
  grep -sh '^exit status' sysroot/ostree/deploy/keelson/var/lib/keelson/repair.log || true
  umount sysroot
  rm -rf fsck
}
${damage}
e2fsck -fn root.img >/dev/null 2>&1 && echo sound || echo damaged`;

const REPAIRED = "errors=panic 1\nkept\nexit status 1\n";
const CASES = [
  ["leaves a sound file system alone", "format; boot", "errors=panic\nkept\nsound\n"],
  [
    "repairs a superblock of which a power cut has left half",
    "format; printf '\\1\\2\\3\\4' | dd of=root.img bs=1 seek=$((1024 + 44)) conv=notrunc status=none; boot",
    `${REPAIRED}sound\n`,
  ],
  ["repairs a file system that the kernel has marked", "format; mark; boot", `${REPAIRED}sound\n`],
  [
    "uses the fsck of another deployment if the first one is damaged",
    "cp -a $tree $tree/../v2.0; echo junk >$tree/$lib/libext2fs.so.2; format; mark; boot",
    `${REPAIRED}sound\n`,
  ],
  [
    "does not write to a file system that it cannot repair",
    "rm $tree/usr/sbin/e2fsck; format; mark; boot",
    "ro,errors=continue\nkept\ndamaged\n",
  ],
  [
    "stays read-only after the third repair within a day, until the next reboot",
    "format; for i in 1 2 3; do mark; boot | grep errors; done; boot | grep errors",
    "errors=panic 1\nerrors=panic 1\nro,errors=continue\nerrors=panic\nsound\n",
  ],
];

const canMount = process.getuid?.() === 0 && spawnSync("losetup", ["-f"]).status === 0;
const problem = !canMount
  ? "needs root and loop devices"
  : findProgram("busybox") === undefined
    ? "needs busybox"
    : undefined;
if (problem !== undefined) process.stdout.write(`skipped: the initramfs repairs the root file system: ${problem}\n`);

it.skipIf(problem !== undefined).each(CASES)("the initramfs %s", async (_, damage, expected) => {
  await using dir = await tempDir("repair");
  const init = await readFile(INIT, "utf8");
  const parts = [/^mount_root\(\) .*/m, /^is_marked\(\) [\s\S]*?(?=^stage=root-mounted)/m].map(
    (part) => part.exec(init)?.[0],
  );
  const functions = ["note() { :; }", "fail() { exit 1; }", ...parts]
    .join("\n")
    .replaceAll(/(?<=[\s"=>])\/(sysroot|fsck)/g, `${dir.path}/$1`)
    .replaceAll("/dev/kmsg", "messages");
  await writeFile(dir.join("functions"), functions);
  const { stdout, stderr } = await runProcess("unshare", ["--mount", "sh", "-c", script(damage)], { cwd: dir.path });
  expect(stderr).toBe("");
  expect(stdout).toBe(expected);
});
