import { spawn } from "node:child_process";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer } from "node:net";
import { join } from "node:path";
import { replaceFile } from "@keelson/host/files";
import { isMissing } from "@keelson/host/optional";
import type { PodPlan } from "../core/plan.ts";
import { findSharedPort, formatPort, type PublishedPort, publishedPorts } from "../core/ports.ts";
import { POD_FILES } from "../core/start-files.ts";
import { PodError } from "../errors.ts";
import { readText } from "./files.ts";
import type { PodPlace, PodStore } from "./pod-store.ts";
import { NEVER_CURRENT } from "./unit-inputs.ts";

/** Environment of {@link claimPorts}. */
export interface PortContext {
  readonly pods: PodStore;
  /** File that serializes the claims. */
  readonly lock: string;
  /** Reports whether a pod has claimed its ports since it was started last, and still runs. */
  readonly holdsPorts: (place: PodPlace) => Promise<boolean>;
}

/**
 * Claims the ports that a pod publishes: calls `start`, after which the pod counts as running.
 *
 * A unit starts its pod without this check while the pod is up to date. Pods of units that publish the same port are therefore marked as outdated.
 *
 * @param unit name of the unit whose previous pod the pod replaces
 * @throws PodError when a running pod publishes one of them, or a program of the machine listens on it
 */
export async function claimPorts<T>(
  context: PortContext,
  plan: PodPlan,
  unit: string | undefined,
  start: () => Promise<T>,
): Promise<T> {
  const ports = publishedPorts(plan);
  if (ports.length === 0) return await start();
  const { pods } = context;
  return await withLock(context.lock, async () => {
    const replaced = unit === undefined ? undefined : await pods.named(unit);
    const units: PodPlace[] = [];
    for (const place of await pods.list()) {
      if (place.phase !== "run" || place.uuid === plan.uuid || place.uuid === replaced) continue;
      const other = await pods.intactPlan(place);
      const port = other === undefined ? undefined : findSharedPort(ports, publishedPorts(other));
      if (other === undefined || port === undefined) continue;
      if (await context.holdsPorts(place)) {
        const named = [...(await pods.names())].find(([, uuid]) => uuid === place.uuid)?.[0];
        const name = named ?? place.uuid;
        throw new PodError(
          `port ${formatPort(port)} is published by pod ${name}: stop it (rkt stop ${name}) or choose another port`,
          { port: formatPort(port), uuid: place.uuid },
        );
      }
      if ((await pods.runRecord(place))?.mode === "unit") units.push(place);
    }
    for (const port of ports) {
      if (!(await isPortInUse(port))) continue;
      throw new PodError(
        `port ${formatPort(port)} is in use by a program of this machine: stop it or choose another port`,
        { port: formatPort(port) },
      );
    }
    for (const { directory } of units) await outdate(directory);
    const result = await start();
    const place = units.length === 0 ? undefined : await pods.find(plan.uuid);
    if (place !== undefined) await outdate(place.directory);
    return result;
  });
}

/** Makes rt-prepare prepare a unit's pod again at its next start. */
async function outdate(directory: string): Promise<void> {
  const path = join(directory, POD_FILES.devices);
  const text = await readText(path);
  // Pods of transient services and of rkt 0.1.0 have no such file.
  if (text === undefined || text.split("\n").includes(NEVER_CURRENT)) return;
  try {
    await replaceFile(path, `${text}${NEVER_CURRENT}\n`, { mode: 0o600 });
  } catch (error) {
    // The pod was removed meanwhile.
    if (!isMissing(error)) throw error;
  }
}

/**
 * Runs `use` while this process holds flock(2) on a file, as earlier releases of rkt do. Node has no such call, so a process holds the lock until its
 * input ends: flock(1), which becomes cat.
 */
async function withLock<T>(path: string, use: () => Promise<T>): Promise<T> {
  const holder = spawn("flock", ["--no-fork", path, "sh", "-c", "echo; exec cat"], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  const ended = once(holder, "close");
  try {
    const isLocked = await Promise.race([once(holder.stdout, "data").then(() => true), ended.then(() => false)]);
    if (!isLocked) throw new Error(`flock cannot lock ${path}`);
    return await use();
  } finally {
    holder.stdin.end();
    await ended;
  }
}

/** Reports whether a program of this machine listens on a port. A pod that publishes the port would take over its connections. */
async function isPortInUse({ hostIp = "0.0.0.0", hostPort, protocol }: PublishedPort): Promise<boolean> {
  if (protocol === "sctp") return false; // Node cannot listen on one.
  const socket =
    protocol === "tcp"
      ? createServer().listen(hostPort, hostIp)
      : createSocket(hostIp.includes(":") ? "udp6" : "udp4").bind(hostPort, hostIp);
  try {
    await once(socket, "listening");
    return false;
  } catch (error) {
    // Other errors, such as that of an address which the machine does not have, are no conflict.
    return (error as NodeJS.ErrnoException).code === "EADDRINUSE";
  } finally {
    socket.close(() => {});
  }
}
