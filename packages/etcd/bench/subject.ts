import { readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { EtcdOptions } from "@keelson/etcd";
import {
  freePort,
  type ProcessHandle,
  ProgramError,
  runProcess,
  startProcess,
  startUpstreamEtcd,
  type TempDir,
  tempDir,
  upstreamEtcdServer,
} from "@keelson/testkit";
import { endWithBench } from "./end-with-bench.ts";

/** A cluster that is measured: ours or upstream's, each member a process. */
export interface Subject extends AsyncDisposable {
  readonly endpoints: readonly string[];
  /** Processor time of all members so far, in milliseconds. */
  cpuMs(): number;
  /** Resident memory of the first member, in MB. */
  rssMb(): number;
  /** Ends the first member by SIGTERM, starts it on its data, and resolves when it answers. */
  restart(): Promise<void>;
  /** Makes a data directory of a snapshot, by the `etcdutl` of this side. */
  restoreSnapshot(file: string, dataDir: string): Promise<void>;
}

const ROOT = fileURLToPath(new URL("../../../", import.meta.url));
/** A clone of an earlier release with its packages, which is measured instead of upstream's etcd. */
const EARLIER = process.env["KEELSON_EARLIER"];
/** Name of the other side in the figures. */
export const THEIRS = EARLIER ?? "etcd 3.5";
/** Of a clock tick in /proc, on every Linux that we know. */
const TICK_MS = 10;
const START_MS_MAX = 10 * 60_000;

/** Starts members of ours on free ports. */
export async function startOurs(size: 1 | 3, root = ROOT): Promise<Subject> {
  const dir = await tempDir("bench");
  const names = Array.from({ length: size }, (_, i) => `m${i + 1}`);
  const peers = await Promise.all(names.map(async () => `http://127.0.0.1:${await freePort()}`));
  const clients = await Promise.all(names.map(async () => `http://127.0.0.1:${await freePort()}`));
  const initialCluster = Object.fromEntries(names.map((name, i) => [name, peers[i] as string]));
  const start = (i: number) => {
    const options: EtcdOptions = {
      name: names[i] as string,
      dataDir: dir.join(names[i] as string),
      listenClientUrls: [clients[i] as string],
      listenPeerUrls: [peers[i] as string],
      initialCluster,
    };
    return startProcess(process.execPath, [join(root, "packages/etcd/bench/member.ts"), JSON.stringify(options)], {
      name: `our ${names[i]}`,
    });
  };
  const members = names.map((_, i) => start(i));
  let etcdutl: Promise<string> | undefined;
  const ready = (member: ProcessHandle) => member.waitForLine(/^ready /, START_MS_MAX);
  try {
    await Promise.all(members.map(ready));
  } catch (error) {
    await stop(members, dir);
    throw error;
  }
  return endWithBench({
    endpoints: clients,
    cpuMs: () => members.reduce((sum, { pid }) => sum + cpuMsOf(pid), 0),
    rssMb: () => rssMbOf((members[0] as ProcessHandle).pid),
    async restart() {
      const old = members[0] as ProcessHandle;
      old.kill("SIGTERM");
      await old.waitForExit();
      members[0] = start(0);
      await ready(members[0]);
    },
    async restoreSnapshot(file, dataDir) {
      etcdutl ??= bundleEtcdutl(root, dir.join("etcdutl"));
      await restore(process.execPath, [await etcdutl], file, dataDir);
    },
    [Symbol.asyncDispose]: () => stop(members, dir),
  });
}

/** Starts Debian's etcd 3.5, unpacked and not installed; a reason where it cannot be had. */
export async function startTheirs(size: 1 | 3): Promise<Subject | string> {
  if (EARLIER !== undefined) return await startOurs(size, EARLIER);
  try {
    const etcd = await startUpstreamEtcd({ version: "3.5", members: size, isOnDisk: true });
    const [first] = etcd.members;
    if (first === undefined) throw new ProgramError("no member was started");
    return endWithBench({
      endpoints: etcd.endpoints,
      cpuMs: () => etcd.members.reduce((sum, member) => sum + cpuMsOf(member.process.pid), 0),
      rssMb: () => rssMbOf(first.process.pid),
      async restart() {
        await first.kill("SIGTERM");
        await first.restart();
      },
      async restoreSnapshot(file, dataDir) {
        const server = await upstreamEtcdServer("3.5");
        if (!server.ok) throw new ProgramError(server.reason);
        await restore(server.binary("etcdutl"), [], file, dataDir, server.env);
      },
      [Symbol.asyncDispose]: () => etcd[Symbol.asyncDispose](),
    });
  } catch (error) {
    return `Debian's etcd-server was not measured: ${error instanceof Error ? error.message : String(error)}`;
  }
}

/** Returns the program as it is installed: from the sources it needs longer to start. */
async function bundleEtcdutl(root: string, dir: string): Promise<string> {
  const { code, stderr } = await runProcess(process.execPath, [
    join(root, "scripts/bundle.ts"),
    join(root, "apps/etcdutl"),
    dir,
  ]);
  if (code !== 0) throw new ProgramError(`etcdutl was not bundled:\n${stderr}`);
  return `${dir}/etcdutl.mjs`;
}

async function restore(
  program: string,
  first: readonly string[],
  file: string,
  dataDir: string,
  env: Readonly<Record<string, string | undefined>> = process.env,
): Promise<void> {
  const args = [...first, "snapshot", "restore", file, "--data-dir", dataDir];
  const { code, stderr } = await runProcess(program, args, { env, timeoutMs: START_MS_MAX });
  if (code !== 0) throw new ProgramError(`${program} did not restore the snapshot:\n${stderr}`);
}

async function stop(members: readonly ProcessHandle[], dir: TempDir): Promise<void> {
  await Promise.all(members.map((member) => member[Symbol.asyncDispose]()));
  await dir[Symbol.asyncDispose]();
}

/** User and system time of a process, proc_pid_stat(5). */
function cpuMsOf(pid: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return (Number(fields[11]) + Number(fields[12])) * TICK_MS;
}

function rssMbOf(pid: number): number {
  return Number(/^VmRSS:\s+(\d+) kB$/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1] ?? 0) / 1000;
}
