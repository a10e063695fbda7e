// `rkt files` and `rkt tunnel`, the far ends of `fleetctl cp` and `fleetctl port-forward`. Node cannot change its namespaces, so each one finds
// the container, and then starts itself again inside of them.
import { once } from "node:events";
import { openSync, readlinkSync, statSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { networkInterfaces } from "node:os";
import { duplexPair } from "node:stream";
import { pipeline } from "node:stream/promises";
import { serveTunnel, type TunnelRefusal } from "@keelson/host/tunnel";
import { changeRoot, isMountPoint, syncFileSystem } from "@keelson/linux/root";
import type { ParsedFlags } from "@keelson/pods";
import { packFiles, unpackFiles } from "@keelson/pods/copy";
import { CommandError, type Context } from "../io.ts";

const SELF = [process.execPath, ...process.argv.slice(1, 2)];
/**
 * Opens the root of the process `$0` as descriptor 3, while that is still permitted. Descriptor 4 keeps its volumes
 * mounted, so that the copy never meets the directories beneath them.
 */
const OPEN_ROOT = 'exec "$@" 3<"/proc/$0/root" 4<"/proc/$0/ns/mnt"';
const ROOT_DESCRIPTOR = 3;
/** Without `sys_ptrace`, the links in a container's /proc lead to no process of the machine, even with `pid: host`. */
const CAPABILITIES = "-all,+chown,+dac_override,+fowner,+fsetid,+sys_chroot";
const NOBODY = 65_534;
const [CONNECT_MS, WATCH_MS] = [5_000, 1_000];

/** Runs `rkt files`. */
export async function files(context: Context, flags: ParsedFlags): Promise<number> {
  const [direction, pod, path, other] = flags.words;
  if ((direction !== "read" && direction !== "write") || pod === undefined || path === undefined || other !== undefined)
    throw new CommandError("give read or write, a pod and a path");
  const container = Number(flags.one("inside"));
  if (container > 0) return await whileRunning(container, () => copyInside(context, direction, path, flags));
  const { pid, user } = await (await context.pods()).findProcess(pod);
  const [ours, theirs] = [statSync("/"), statSync(`/proc/${pid}/root`)];
  if (ours.dev === theirs.dev && ours.ino === theirs.ino) throw new CommandError(`pod ${pod} is still starting`);
  const hasOwnUsers = readlinkSync(`/proc/${pid}/ns/user`) !== readlinkSync("/proc/self/ns/user");
  const name = flags.one("name");
  const enter = hasOwnUsers ? ["nsenter", `--target=${pid}`, "--user", "--"] : [];
  const restrict = ["setpriv", `--bounding-set=${CAPABILITIES}`, "--inh-caps=-all", "--"];
  const options = [
    ...(flags.is("follow-link") ? ["--follow-link"] : []),
    ...(name === undefined ? [] : [`--name=${name}`]),
    ...(flags.is("as-user") && user.uid !== 0 ? [`--owner=${user.uid}:${user.gid}`] : []),
  ];
  const inside = [...SELF, "files", `--inside=${pid}`, ...options, "--", direction, pod, path];
  return await context.io.become(["sh", "-c", OPEN_ROOT, String(pid), ...enter, ...restrict, ...inside]);
}

/** The files of a container that has ended may have been deleted, or moved to another machine. @throws CommandError */
async function whileRunning(pid: number, copy: () => Promise<number>): Promise<number> {
  const [result] = await Promise.allSettled([copy()]);
  if (!isRunning(pid)) throw new CommandError("the container has stopped during the copy. Repeat it once it runs");
  if (result.status === "rejected") throw result.reason;
  return result.value;
}

/** It needs no /proc. A process of another user answers with EPERM. */
function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== "ESRCH";
  }
}

/** After the change of the root, every path and link stays in the container. No module may be loaded from then on. */
async function copyInside({ io }: Context, direction: string, path: string, flags: ParsedFlags): Promise<number> {
  const { stdin, stdout } = process;
  const warn = (message: string) => io.err(`WARNING: ${message}`);
  changeRoot(ROOT_DESCRIPTOR);
  if (direction === "read") {
    await pipeline(packFiles(path, { followsLink: flags.is("follow-link"), warn }), stdout);
    return 0;
  }
  const [uid, gid = 0] = flags.one("owner")?.split(":").map(Number) ?? [];
  const owner = uid === undefined ? "as-archived" : { uid, gid };
  io.signal.addEventListener("abort", () => stdin.destroy());
  const directory = await unpackFiles(stdin, path, { source: flags.one("name"), owner, isMountPoint, warn });
  syncFileSystem(openSync(directory, "r"));
  return 0;
}

/** Runs `rkt tunnel`. */
export async function tunnel(context: Context, flags: ParsedFlags): Promise<number> {
  const [pod, other] = flags.words;
  const pid = Number(flags.one("inside"));
  if (pod === undefined && pid > 0) return await serveInside(context, pid);
  if (pod === undefined || other !== undefined) throw new CommandError("give the name of one pod");
  if (!context.isRoot) throw new CommandError("rkt tunnel has to be run as root");
  const { pid: found } = await (await context.pods()).findProcess(pod);
  return await context.io.become([
    "nsenter",
    `--target=${found}`,
    "--net",
    "--",
    ...SELF,
    "tunnel",
    `--inside=${found}`,
  ]);
}

/** Connects to the ports of this network for as long as a process lives. */
async function serveInside({ isRoot }: Context, pid: number): Promise<number> {
  const [transport, pipes] = duplexPair();
  process.stdin.pipe(pipes).pipe(process.stdout);
  if (isRoot) {
    process.setgroups?.([]);
    process.setgid?.(NOBODY);
    process.setuid?.(NOBODY);
  }
  const server = serveTunnel(transport, async (port) => (isRunning(pid) ? await dial(port) : "gone"));
  using _ = setInterval(() => isRunning(pid) || server.close(), WATCH_MS);
  await server.closed;
  await new Promise((resolve) => process.stdout.write("", resolve));
  return 0;
}

/** A program may listen only on loopback, or only on the address of its container. */
async function dial(port: number): Promise<Socket | TunnelRefusal> {
  const own = Object.values(networkInterfaces()).flatMap((list = []) =>
    list.filter(({ family, internal }) => family === "IPv4" && !internal).map(({ address }) => address),
  );
  for (const host of ["127.0.0.1", "::1", ...own]) {
    const socket = connect({ host, port, allowHalfOpen: true, noDelay: true });
    try {
      await once(socket, "connect", { signal: AbortSignal.timeout(CONNECT_MS) });
      return socket.on("error", () => {});
    } catch {
      socket.destroy();
    }
  }
  return "refused";
}
