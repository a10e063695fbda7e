import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { CONFIG_LABEL } from "@keelson/boot/core";
import { holdProcess } from "@keelson/log";
import { formatErrorChain } from "@keelson/types";
import { CLOUDS, type Cloud, OPENSTACK } from "../core/clouds.ts";
import { systemFiles } from "../system-configs.ts";
import { MetadataService } from "./cloud.ts";
import { labelled, readDisk } from "./disks.ts";
import { type FoundConfig, SourceError } from "./found.ts";
import { OPTIONAL_MS, type ReadText, readInstance } from "./instance.ts";
import { fromNoCloud } from "./no-cloud.ts";
import { kernelArgument, platformOf } from "./platform.ts";
import { Search, type SearchOptions } from "./search.ts";
import { chooseConfig, readConfigText } from "./user-data.ts";
import { readGuestinfo } from "./vmware.ts";

export interface FindOptions extends SearchOptions {
  /** Root directory of the machine. */
  readonly root: string;
  /** Addresses of metadata services by the name of the cloud. Without one a cloud is not asked. `NAME-ipv6` is a second address. */
  readonly addresses: Readonly<Record<string, string>>;
  /** The partition in which an installer has stored the configuration, if the system disk has one. */
  readonly installedPartition?: string | undefined;
  /** How long a disk may take to appear that nothing promises. Default 10 s. */
  readonly anyDiskMs?: number;
  /** Called before a cloud is asked. */
  readonly openNetwork?: () => Promise<void>;
}

const FW_CFG = ["opt/com.coreos/config", "opt/org.flatcar-linux/config", "opt/org.keelson/config"];
/** Values of `ignition.platform.id=` without a metadata service. */
const LOCAL_PLATFORMS = ["ibmcloud", "kubevirt", "metal", "nutanix", "proxmoxve", "qemu", "vmware"];
const OWN_FILES = ["config.ign", "config.bu", "user-data"];
const CLOUD_INIT_LABELS = ["cidata", "CIDATA"];
const OPENSTACK_LABELS = ["config-2", "CONFIG-2"];
const LABELS = [CONFIG_LABEL, ...CLOUD_INIT_LABELS, ...OPENSTACK_LABELS];
/** A disk that the command line names must appear; others may not exist. */
const NAMED_DISK_MS = 30_000;
const ANY_DISK_MS = 10_000;

/**
 * Finds the configuration of this machine: on the kernel command line, from an installer, in the image, from the
 * hypervisor, on a disk, or from the cloud that the firmware names. The first source that has one counts.
 */
export async function findConfig(options: FindOptions): Promise<FoundConfig | undefined> {
  const { root, log, installedPartition } = options;
  using _hold = holdProcess();
  using search = new Search(options);
  const given =
    (await fromCommandLine(root, search)) ??
    // The definition of a VM may still have the configuration of the system that the installer has replaced.
    (installedPartition === undefined ? undefined : await fromOwnDisk(installedPartition)) ??
    fromSystem(root, log) ??
    fromHypervisor(root) ??
    (await fromVmware(root, log));
  if (given !== undefined) return given;
  const cloud = cloudOf(options);
  const hasDisk = () => LABELS.some((label) => existsSync(labelled(root, label)));
  // Where a cloud is known, its service has the configuration, and a disk is there from the start.
  if (
    await search.appears(
      `a disk called ${LABELS.join(", ")}`,
      cloud === undefined ? (options.anyDiskMs ?? ANY_DISK_MS) : 0,
      hasDisk,
    )
  ) {
    const own = await fromOwnDisk(labelled(root, CONFIG_LABEL));
    if (own !== undefined) return own;
    for (const label of CLOUD_INIT_LABELS) {
      const found = await fromNoCloud(root, label, log);
      if (found !== undefined) return found;
    }
    for (const label of OPENSTACK_LABELS) {
      const config = await fromConfigDrive(root, label, log);
      if (config !== undefined) return config;
    }
  }
  if (cloud === undefined) return undefined;
  await options.openNetwork?.();
  return await fromCloud(root, cloud.cloud, cloud.addresses, search);
}

function contentOf(root: string, path: string): Uint8Array | undefined {
  const file = join(root, path);
  return existsSync(file) ? readFileSync(file) : undefined;
}

/** Reads `ignition.config.url=`, or `ignition.config.device=` with `ignition.config.path=`, as upstream names them. */
async function fromCommandLine(root: string, search: Search): Promise<FoundConfig | undefined> {
  const valueOf = (name: string) => kernelArgument(root, name);
  const url = valueOf("ignition.config.url");
  if (url !== undefined && url !== "") return { url, from: "the kernel command line" };
  const [label, path] = [valueOf("ignition.config.device"), valueOf("ignition.config.path")];
  if (label === undefined && path === undefined) return undefined;
  if (label === undefined || path === undefined)
    throw new SourceError("the kernel command line needs both ignition.config.device= and ignition.config.path=");
  const device = labelled(root, label);
  await search.appears(`the disk ${label}`, NAMED_DISK_MS, () => existsSync(device));
  const found = (await readDisk(device, [path]))?.get(path);
  const from = `${path} on the disk ${label}`;
  if (found === undefined) throw new SourceError(`the kernel command line names ${from}, which is not there`);
  return given(found, from);
}

/** Reads the `user.ign` of an image. */
function fromSystem(root: string, log: (message: string) => void): FoundConfig | undefined {
  for (const path of systemFiles("base.platform.d/*/*.ign", root)) log(`ignoring ${path}: move it to base.d`);
  const [path] = systemFiles("user.ign", root);
  return path === undefined ? undefined : given(readFileSync(path), path);
}

/** Reads the configuration that QEMU and libvirt pass on. It is read in one piece, because each read of the kernel starts from the beginning. */
function fromHypervisor(root: string): FoundConfig | undefined {
  for (const name of FW_CFG) {
    const found = contentOf(root, `sys/firmware/qemu_fw_cfg/by_name/${name}/raw`);
    if (found !== undefined && found.length > 0) return given(found, `the hypervisor (${name})`);
  }
  return undefined;
}

async function fromOwnDisk(device: string): Promise<FoundConfig | undefined> {
  const files = await readDisk(device, OWN_FILES);
  const [found] = files ?? [];
  if (files !== undefined && found === undefined)
    throw new SourceError(`the disk ${CONFIG_LABEL} has no configuration: name it ${OWN_FILES.join(", ")}`);
  return found && given(found[1], `${found[0]} on the disk ${CONFIG_LABEL}`);
}

/** Returns a configuration from a place that is only for configurations. */
function given(data: Uint8Array, from: string): FoundConfig {
  return { text: readConfigText(data, from) ?? "", from };
}

async function fromVmware(root: string, log: (message: string) => void): Promise<FoundConfig | undefined> {
  const data = platformOf(root) === "vmware" ? await readGuestinfo(root, log) : undefined;
  return chooseConfig([["the guestinfo of VMware", data]], log);
}

async function fromConfigDrive(
  root: string,
  label: string,
  log: (message: string) => void,
): Promise<FoundConfig | undefined> {
  const { path, hostname, network } = OPENSTACK;
  const files = await readDisk(labelled(root, label), [path, hostname.path, network?.path ?? path]);
  if (files === undefined) return undefined;
  const instance = await readInstance(
    OPENSTACK,
    async (lookup) => new TextDecoder().decode(files.get(lookup.path)),
    log,
  );
  return foundIn(`the disk ${label}`, {
    ...instance,
    ...chooseConfig([[`${path.slice(1)} on the disk ${label}`, files.get(path)]], log),
  });
}

function foundIn(from: string, found: Partial<FoundConfig>): FoundConfig | undefined {
  return Object.keys(found).length === 0 ? undefined : { from, ...found };
}

/** Returns the cloud of this machine, if its address is known. */
function cloudOf({
  root,
  addresses,
  log,
}: FindOptions): { readonly cloud: Cloud; readonly addresses: readonly string[] } | undefined {
  const platform = platformOf(root);
  if (platform === undefined || LOCAL_PLATFORMS.includes(platform)) return undefined;
  const [cloud, address] = [CLOUDS.find(({ name }) => name === platform), addresses[platform]];
  const ipv6 = addresses[`${platform}-ipv6`];
  if (cloud !== undefined && address !== undefined)
    return { cloud, addresses: ipv6 === undefined ? [address] : [address, ipv6] };
  log(`not asking ${platform}: the settings have no address of its metadata service`);
  return undefined;
}

async function fromCloud(
  root: string,
  cloud: Cloud,
  addresses: readonly string[],
  search: Search,
): Promise<FoundConfig | undefined> {
  const { log, signal } = search;
  using service = new MetadataService(cloud, ...addresses);
  const answer = await service.userData(search);
  const config = answer === undefined ? await fromDisc(root, cloud, log) : chooseConfig([[service.what, answer]], log);
  search[Symbol.dispose]();
  using rest = new Search({ log, signal, timeoutMs: OPTIONAL_MS });
  const read: ReadText = async ({ path, json }) =>
    (await service.ask({ path, headers: json && { accept: "application/json" } }, rest))?.toString() ?? "";
  return foundIn(service.what, { ...(await readInstance(cloud, read, log)), ...config });
}

async function fromDisc(
  root: string,
  { name, disc }: Cloud,
  log: (message: string) => void,
): Promise<FoundConfig | undefined> {
  if (disc === undefined) return undefined;
  const { device, mark, path } = disc;
  const files = await readDisk(join(root, device), [mark, path]).catch((error: unknown) => {
    // The drive is empty after the check-in.
    if (!formatErrorChain(error).includes("no medium")) throw error;
    return undefined;
  });
  const description = files?.get(mark);
  if (description === undefined) return undefined;
  const [, embedded = ""] = /<(?:\w+:)?CustomData>([^<]*)/.exec(Buffer.from(description).toString()) ?? [];
  return chooseConfig(
    [
      [`${path} on the disc of ${name}`, files?.get(path)],
      [`${mark} on the disc of ${name}`, Buffer.from(embedded, "base64")],
    ],
    log,
  );
}
