// A deploy counts a service as ready if it has no known port, or has ended without an error. A takeover knows more:
// what ran under Docker must still run, and must listen on the same ports.
import { nameOf } from "@keelson/compose";
import type { ServiceEntity } from "@keelson/services/client";
import { serviceName } from "@keelson/services/definition";
import type { Context } from "../io.ts";
import { type Computer, THIS_MACHINE } from "./computer.ts";
import type { Remembered } from "./container-scripts.ts";
import type { DockerContainer } from "./inventory.ts";
import { findProcess } from "./replaced-mounts.ts";
import type { Comparison } from "./situation.ts";

/** From here on, the kernel chooses ports at random. */
const FIRST_RANDOM_PORT = 32_768;
const WAIT_MS = 300_000;
const NOTICE_MS = 10_000;
const POLL_MS = 500;

/** Returns the fixed TCP ports on which other containers can connect. @param sockets the text of /proc/net/tcp and tcp6 */
export function listListening(sockets: string): number[] {
  const listening = Array.from(sockets.matchAll(/^ *\d+: (\w+):(\w+) 0+:0000 0A /gm));
  const open = listening.filter(([, address = ""]) => !/7F$|^0{24}01000000$/.test(address));
  const ports = open.map(([, , port = ""]) => Number.parseInt(port, 16));
  return [...new Set(ports)].filter((port) => port < FIRST_RANDOM_PORT);
}

async function readPortsOf(computer: Computer, pid: number | undefined): Promise<number[]> {
  if (pid === undefined) return [];
  return listListening(await computer.run('cat "/proc/$1/net/tcp" "/proc/$1/net/tcp6" 2>/dev/null || :', [`${pid}`]));
}

/** Returns the value for `Remembered.listensOn`. The ports in the server's own network could be anybody's. */
export async function readListening(docker: Computer, { pid, usesHostNetwork }: DockerContainer): Promise<number[]> {
  return usesHostNetwork ? [] : await readPortsOf(docker, pid);
}

/** Returns the ports that none of a service's replicas listens on. It can look only at those on this machine. */
async function listSilent(replicas: ServiceEntity["replicas"], machine: string, ports: readonly number[]) {
  if (ports.length === 0 || replicas.length === 0 || replicas.some((one) => one.machine !== machine)) return [];
  const open: number[] = [];
  for (const { unit } of replicas) open.push(...(await readPortsOf(THIS_MACHINE, await findProcess(unit))));
  return ports.filter((port) => !open.includes(port));
}

/** Waits until the services do what Docker's containers did. Returns false, and says why, if one does not. */
export async function awaitSameActivity(
  { io, services }: Context,
  { site, forgetData }: Pick<Comparison, "site" | "forgetData">,
  containers: readonly Remembered[],
): Promise<boolean> {
  const running = containers.filter(({ isRunning }) => isRunning);
  const startedMs = io.nowMs();
  for (const [key, own] of Map.groupBy(running, ({ service }) => service)) {
    const consent = `${key}:activity`;
    if (forgetData.includes(consent)) continue;
    const name = serviceName(site.project, nameOf(key));
    const ports = [...new Set(own.flatMap(({ listensOn = [] }) => listensOn))];
    const fail = (problem: string) => {
      io.err(`${name} ${problem} (see: journalctl -u '${name}@*'). If you expect that, add --forget-data ${consent}`);
      return false;
    };
    let hasNoticed = false;
    for (;;) {
      const service = (await services.services()).find((one) => one.name === name);
      if (service === undefined || service.job !== undefined) break;
      if (service.replicas.some(({ isCompleted }) => isCompleted))
        return fail("has ended, but was running under Docker");
      const silent = (await listSilent(service.replicas, site.machine.name, ports)).join(" and ");
      if (silent === "") break;
      const waitedMs = io.nowMs() - startedMs;
      if (waitedMs > WAIT_MS) return fail(`does not listen on port ${silent}, as it did under Docker`);
      if (waitedMs > NOTICE_MS && !hasNoticed) {
        io.out(`${name}: waiting until it listens on port ${silent}, as it did under Docker\n`);
        hasNoticed = true;
      }
      await io.sleep(POLL_MS);
      io.signal.throwIfAborted();
    }
  }
  return true;
}
