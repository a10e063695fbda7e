import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { bootChecksum } from "@keelson/boot";
import { decideDirectBoot } from "@keelson/cluster/qemu";
import { runProcess, tempDir } from "@keelson/testkit";

/** The version that a disk would boot. */
export interface CrashState {
  /** Commit of the deployment that would boot. */
  readonly commit: string;
  readonly version: string;
  /** Whether the boot has to repair the ESP, or the superblock of the root. */
  readonly needsRepair: boolean;
}

/**
 * Checks a disk after a power cut, without booting or changing it:
 *
 * 1. The boot entry that the loaders would choose has a complete kernel and initramfs.
 * 2. fsck.fat can repair the ESP, as the machine will do.
 * 3. e2fsck finds no errors after the journal was replayed.
 * 4. The deployment of the entry exists.
 *
 * @throws Error with the first check that fails
 */
export async function checkCrashState(disk: string): Promise<CrashState> {
  await using work = await tempDir("crash");
  const boot = await decideDirectBoot(disk, work.path, { count: false });
  const checksum = bootChecksum(await readFile(boot.kernel), await readFile(boot.initramfs));
  if (checksum !== boot.bootcsum) throw new Error(`${boot.entry}: kernel and initramfs are not what the entry says`);
  const esp = work.join("esp.img");
  await extractPartition(disk, "esp", esp);
  const repair = await runProcess("fsck.fat", ["-a", esp], { timeoutMs: 120_000 });
  const verify = await runProcess("fsck.fat", ["-n", esp], { timeoutMs: 120_000 });
  if ((repair.code ?? 8) > 1 || verify.code !== 0) throw new Error(`fsck.fat: ${repair.stdout}${verify.stdout}`);
  const root = work.join("root.img");
  await extractPartition(disk, "root", root);
  // Exit code 1: repaired. The kernel replays a journal in the same way.
  // The kernel refuses a superblock of which one sector is old. The initramfs then runs e2fsck -y.
  const isSuperblockTorn = (await runProcess("dumpe2fs", ["-h", root])).stderr.includes("Superblock checksum");
  const replay = await runProcess("e2fsck", [isSuperblockTorn ? "-y" : "-p", root], { timeoutMs: 120_000 });
  const check = await runProcess("e2fsck", ["-f", "-n", root], { timeoutMs: 120_000 });
  if ((replay.code ?? 8) > 1 || check.code !== 0) throw new Error(`e2fsck: ${replay.stdout}${check.stdout}`);
  const release = join("/ostree/deploy/keelson/deploy", boot.deployment, "usr/lib/os-release");
  const { stdout } = await runProcess("debugfs", ["-R", `cat ${release}`, root]);
  const version = (/^IMAGE_VERSION="?([^"\n]*)/m.exec(stdout) ?? /^VERSION_ID="?([^"\n]*)/m.exec(stdout))?.[1];
  if (version === undefined) throw new Error(`${boot.entry}: ${release} is not on the disk`);
  const isEspDamaged = /Truncating|FATs differ|Reclaim|Contains a free cluster/.test(repair.stdout);
  return { commit: boot.deployment.split(".")[0] ?? "", version, needsRepair: isEspDamaged || isSuperblockTorn };
}

const MIB = 1 << 20;

/** Copies a partition to a file, because e2fsck 1.47 does not replay the journal of a file system at an offset. */
async function extractPartition(disk: string, name: string, target: string): Promise<void> {
  const { stdout } = await runProcess("sfdisk", ["--json", disk]);
  const table = JSON.parse(stdout) as {
    partitiontable: { partitions: { start: number; size: number; name?: string }[] };
  };
  const partition = table.partitiontable.partitions.find((candidate) => candidate.name === name);
  if (partition === undefined) throw new Error(`${disk} has no partition ${name}`);
  const [start, size] = [partition.start * 512, partition.size * 512];
  if (start % MIB !== 0 || size % MIB !== 0) throw new Error(`${disk}: partition ${name} is not aligned to MiB`);
  const blocks = [`skip=${start / MIB}`, `count=${size / MIB}`];
  const copy = await runProcess(
    "dd",
    [`if=${disk}`, `of=${target}`, `bs=${MIB}`, ...blocks, "conv=sparse", "status=none"],
    {
      timeoutMs: 120_000,
    },
  );
  if (copy.code !== 0) throw new Error(`dd: ${copy.stderr}`);
}
