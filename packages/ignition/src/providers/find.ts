import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { holdProcess } from "@keelson/log";
import { CLOUDS, type Cloud } from "../core/clouds.ts";
import { systemFiles } from "../system-configs.ts";
import { readCloud } from "./cloud.ts";
import { labelled, readDisk } from "./disks.ts";
import { type FoundConfig, SourceError } from "./found.ts";
import { fromNoCloud } from "./no-cloud.ts";
import { Search, type SearchOptions } from "./search.ts";
import { chooseConfig, readConfigText } from "./user-data.ts";

export interface FindOptions extends SearchOptions {
  /** Root directory of the machine. */
  readonly root: string;
  /** Addresses of metadata services by the name of the cloud. Without one a cloud is not asked. */
  readonly addresses: Readonly<Record<string, string>>;
  /** How long a disk may take to appear that nothing promises. Default 10 s. */
  readonly anyDiskMs?: number;
  /** Called before a cloud is asked. */
  readonly openNetwork?: () => Promise<void>;
}

const FW_CFG = ["opt/com.coreos/config", "opt/org.flatcar-linux/config", "opt/org.keelson/config"];
const OWN_LABEL = "keelson-config";
const OWN_FILES = ["config.ign", "config.bu", "user-data"];
const CLOUD_INIT_LABELS = ["cidata", "CIDATA"];
const OPENSTACK_LABELS = ["config-2", "CONFIG-2"];
const LABELS = [OWN_LABEL, ...CLOUD_INIT_LABELS, ...OPENSTACK_LABELS];
const DMI = ["sys_vendor", "product_name", "chassis_asset_tag"];
/** A disk that the command line names must appear; others may not exist. */
const NAMED_DISK_MS = 30_000;
const ANY_DISK_MS = 10_000;

/**
 * Finds the configuration of this machine: on the kernel command line, in the image, from the hypervisor, on a disk, or from the cloud that the firmware names. The
 * first source that has one counts.
 */
export async function findConfig(options: FindOptions): Promise<FoundConfig | undefined> {
  const { root, log } = options;
  using _hold = holdProcess();
  using search = new Search(options);
  const given = (await fromCommandLine(root, search)) ?? fromSystem(root, log) ?? fromHypervisor(root);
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
    const own = await fromOwnDisk(root);
    if (own !== undefined) return own;
    for (const label of CLOUD_INIT_LABELS) {
      const found = await fromNoCloud(root, label, log);
      if (found !== undefined) return found;
    }
    for (const label of OPENSTACK_LABELS) {
      const path = "openstack/latest/user_data";
      const found = (await readDisk(labelled(root, label), [path]))?.get(path);
      const config = chooseConfig([[`${path} on the disk ${label}`, found]], log);
      if (config !== undefined) return config;
    }
  }
  if (cloud === undefined) return undefined;
  await options.openNetwork?.();
  return await fromCloud(root, cloud.cloud, cloud.address, search);
}

function contentOf(root: string, path: string): Uint8Array | undefined {
  const file = join(root, path);
  return existsSync(file) ? readFileSync(file) : undefined;
}

const textOf = (root: string, path: string): string => new TextDecoder().decode(contentOf(root, path));

/** Reads `ignition.config.url=`, or `ignition.config.device=` with `ignition.config.path=`, as upstream names them. */
async function fromCommandLine(root: string, search: Search): Promise<FoundConfig | undefined> {
  const words = textOf(root, "proc/cmdline").split(/\s+/);
  const valueOf = (name: string) => words.findLast((word) => word.startsWith(`${name}=`))?.slice(name.length + 1);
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

/** Reads the `user.ign` of an image. Files for a platform need upstream's `ignition.platform.id=`, which machines do not have. */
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

async function fromOwnDisk(root: string): Promise<FoundConfig | undefined> {
  const files = await readDisk(labelled(root, OWN_LABEL), OWN_FILES);
  const [found] = files ?? [];
  if (files !== undefined && found === undefined)
    throw new SourceError(`the disk ${OWN_LABEL} has no configuration: name it ${OWN_FILES.join(", ")}`);
  return found && given(found[1], `${found[0]} on the disk ${OWN_LABEL}`);
}

/** Returns a configuration from a place that is only for configurations. */
function given(data: Uint8Array, from: string): FoundConfig {
  return { text: readConfigText(data, from) ?? "", from };
}

/** Returns the cloud that the firmware names, if its address is known. */
function cloudOf({
  root,
  addresses,
  log,
}: FindOptions): { readonly cloud: Cloud; readonly address: string } | undefined {
  const names = DMI.map((name) => textOf(root, `sys/class/dmi/id/${name}`).trim());
  const cloud = CLOUDS.find(({ firmware }) => names.some((name) => firmware.test(name)));
  if (cloud === undefined) return undefined;
  const address = addresses[cloud.name];
  if (address === undefined) log(`not asking ${cloud.name}: the settings have no address of its metadata service`);
  return address === undefined ? undefined : { cloud, address };
}

async function fromCloud(
  root: string,
  cloud: Cloud,
  address: string,
  search: Search,
): Promise<FoundConfig | undefined> {
  const answer = await readCloud(cloud, address, search);
  const config = chooseConfig([[`the metadata service of ${cloud.name}`, answer]], search.log);
  if (config !== undefined || answer !== undefined || cloud.disc === undefined) return config;
  const { device, mark, path } = cloud.disc;
  const files = await readDisk(join(root, device), [mark, path]);
  return files?.has(mark) === true
    ? chooseConfig([[`${path} on the disc of ${cloud.name}`, files.get(path)]], search.log)
    : undefined;
}
