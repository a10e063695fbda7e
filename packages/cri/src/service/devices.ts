import type { BigIntStats } from "node:fs";
import { chmod, chown, mkdir, readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { isMissing } from "@keelson/host/optional";
import type { ContainerConfig } from "@keelson/proto/cri";
import { destinationOf } from "../core/container-mounts.ts";
import type { DeviceNode } from "../core/container-plan.ts";
import { ConfigError } from "../errors.ts";
import { libc } from "./libc.ts";

/** What crun creates in each container, and the directories of other file systems. */
const OWN_DEVICES = /^\/dev\/(null|zero|full|u?random|tty|console|ptmx|pts|shm|mqueue|hugepages|fd|\..*)$/;

interface Wanted {
  readonly source: string;
  readonly target: string;
  readonly access: string;
}

/**
 * Creates the devices of a container in `directory`: those of its configuration, and all of the node for a privileged one. As with containerd they are
 * copies, so that chown(2) in the container leaves those of the node alone.
 *
 * @throws ConfigError
 */
export async function makeDevices(config: ContainerConfig, directory: string): Promise<DeviceNode[]> {
  const hasOwnDev = !config.mounts.some(({ containerPath }) => destinationOf(containerPath) === "/dev");
  const isPrivileged = config.linux?.securityContext?.privileged === true;
  const wanted = isPrivileged && hasOwnDev ? await devicesIn({ source: "/dev", target: "/dev", access: "rwm" }) : [];
  for (const device of config.devices) wanted.push(...(await namedDevices(device)));
  if (wanted.length > 0) await mkdir(directory, { recursive: true, mode: 0o700 });
  const devices: DeviceNode[] = [];
  for (const device of new Map(wanted.map((each) => [each.target, each])).values()) {
    const stats = await statOf(device.source);
    // It was unplugged meanwhile.
    if (stats === undefined) continue;
    const path = join(directory, String(devices.length));
    const source = (await copyDevice(stats, path)) ? path : device.source;
    devices.push({ ...device, source, isBlock: stats.isBlockDevice(), number: stats.rdev });
  }
  return devices;
}

/** Returns the devices of an entry. That of a block volume is in kubelet's directory, and may be a link. */
async function namedDevices({
  hostPath,
  containerPath,
  permissions,
}: ContainerConfig["devices"][number]): Promise<Wanted[]> {
  const name = `the device ${JSON.stringify(hostPath)}`;
  if (!/^[rwm]{0,3}$/.test(permissions)) throw new ConfigError(`${name} has other permissions than r, w and m`);
  const device = { source: hostPath, target: destinationOf(containerPath || hostPath), access: permissions || "rwm" };
  const stats = hostPath.startsWith("/") ? await statOf(hostPath) : undefined;
  if (stats?.isDirectory() === true) return await devicesIn(device);
  if (stats?.isBlockDevice() === true || stats?.isCharacterDevice() === true) return [device];
  throw new ConfigError(`${name} ${stats === undefined ? "does not exist on the node" : "is a file, not a device"}`);
}

async function devicesIn({ source, target, access }: Wanted): Promise<Wanted[]> {
  const found = (await readdir(source, { withFileTypes: true })).map(async (entry) => {
    const device = { source: join(source, entry.name), target: join(target, entry.name), access };
    if (OWN_DEVICES.test(device.source)) return [];
    if (entry.isDirectory()) return await devicesIn(device);
    return entry.isBlockDevice() || entry.isCharacterDevice() ? [device] : [];
  });
  return (await Promise.all(found)).flat();
}

async function statOf(path: string): Promise<BigIntStats | undefined> {
  try {
    return await stat(path, { bigint: true });
  } catch (error) {
    if (isMissing(error)) return undefined;
    throw error;
  }
}

/** Creates a device with the numbers, owner and mode of another. Returns false on a node that may not, such as one that is a container. */
async function copyDevice({ mode, rdev, uid, gid }: BigIntStats, path: string): Promise<boolean> {
  if (libc().mknod(Buffer.from(`${path}\0`), Number(mode), rdev) !== 0) return false;
  await chown(path, Number(uid), Number(gid));
  await chmod(path, Number(mode) & 0o777);
  return true;
}
