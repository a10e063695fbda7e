import { spawnSync } from "node:child_process";
import { readFile, writeFile } from "node:fs/promises";
import { resolve } from "node:path";
import { runProcess, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { findProgram } from "../src/host.ts";

const INIT = resolve(import.meta.dirname, "../../../image/initramfs/init");

/** Makes three disks: of another Linux, of a machine that was replaced (v1), and the machine's own (v2). Then asks for the root of each version. */
const SCRIPT = `set -eu
mkdir sysroot
disk() { # NAME DEPLOYMENT FIRST-PARTITION
  truncate -s 16M $1.img
  mkdir -p $1/ostree/deploy/$2/usr sys/block/$1/\${1}1 sys/block/$1/\${1}2
  mkfs.ext4 -q -F -d $1 $1.img
  device=$(losetup -f --show $1.img)
  devices="$device $devices"
  printf 'DEVNAME=%s\\nPARTNAME=%s\\n' \${1}1 $3 >sys/block/$1/\${1}1/uevent
  printf 'DEVNAME=%s\\nPARTNAME=root\\n' \${device#/dev/} >sys/block/$1/\${1}2/uevent
}
devices=
trap 'losetup -d $devices' EXIT
disk vda none data
disk vdb v1 keelson-bootlog
disk vdc v2 keelson-bootlog
for version in v1 v2 v3; do
  busybox sh -c '. ./functions; root=PARTLABEL=root; ostree=/ostree/deploy/$1; find_root; echo $1 \${disk##*/}' sh $version
done`;

const canMount = process.getuid?.() === 0 && spawnSync("losetup", ["-f"]).status === 0;
const problem = !canMount
  ? "needs root and loop devices"
  : findProgram("busybox") === undefined
    ? "needs busybox"
    : undefined;
if (problem !== undefined) process.stdout.write(`skipped: the initramfs finds the machine's disk: ${problem}\n`);

it.skipIf(problem !== undefined)(
  "the initramfs finds the root on the machine's own disk, and that of its version",
  async () => {
    await using dir = await tempDir("find-root");
    const init = await readFile(INIT, "utf8");
    const functions = /^find_partition\(\) \{[\s\S]*?^(?=tries=0$)/m.exec(init)?.[0] ?? "";
    await writeFile(dir.join("functions"), functions.replaceAll(/(?<=[" ])\/(sysroot|sys\/block)/g, `${dir.path}/$1`));
    const { stdout, stderr } = await runProcess("unshare", ["--mount", "sh", "-c", SCRIPT], { cwd: dir.path });
    expect(stderr).toBe("");
    expect(stdout).toBe("v1 vdb\nv2 vdc\nv3 vdb\n");
  },
);
