import { Context } from "../check/context.ts";
import type { Report } from "../report.ts";
import type { BootConfig, Config, Resource } from "../schema.ts";
import type { Dialect } from "../source.ts";

/** Reports what is wrong in the parts of a configuration that only Butane has. */
export function checkButane(config: Config, boot: BootConfig, dialect: Dialect, report: Report): void {
  const context = new Context(report, dialect.minor);
  const { storage, ignition, systemd } = config;
  const resources: readonly Resource[] = [
    ...storage.files.flatMap((file) => [file.contents, ...file.append]),
    ...storage.luks.map(({ keyFile }) => keyFile),
    ...ignition.config.merge,
    ignition.config.replace,
    ...ignition.security.tls.certificateAuthorities,
  ];
  for (const resource of resources) {
    const given = (["local", "inline", "source"] as const).filter((name) => resource[name] !== undefined);
    if (given.length > 1)
      context.check(resource, given.at(-1), "only one of the following can be set: inline, local, source");
  }
  for (const unit of [...systemd.units, ...systemd.units.flatMap(({ dropins }) => dropins)]) {
    if (unit.contents !== undefined && unit.contentsLocal !== undefined)
      context.check(unit, "contentsLocal", "only one of the following can be set: contents, contents_local");
  }
  for (const tree of storage.trees) if (tree.local === "") context.check(tree, undefined, "local is required");
  checkMountUnits(config, dialect, context);
  if (dialect.minor >= MODE_SINCE) checkModes(config, context);
  // Keelson has one layout, so its own variant need not name it.
  if (dialect.variant === "keelson")
    checkBoot({ ...boot, bootDevice: { ...boot.bootDevice, layout: boot.bootDevice.layout ?? "x86_64" } }, context);
  if (dialect.variant === "fcos") checkBoot(boot, context);
}

/** Minor version whose translation looks for modes that lack the zero in front. */
const MODE_SINCE = 0;

function checkMountUnits({ storage }: Config, { variant, minor }: Dialect, context: Context): void {
  for (const filesystem of storage.filesystems) {
    if (filesystem.withMountUnit !== true) continue;
    const { format = "", path = "" } = filesystem;
    const isSwap = format === "swap" && minor >= 3;
    if (format === "") context.check(filesystem, "format", "format is required if with_mount_unit is true");
    else if (!isSwap && path === "")
      context.check(filesystem, "path", "path is required if with_mount_unit is true and format is not swap");
    if (variant === "fcos" && minor >= 5 && path !== "" && !/^\/(?:etc|var)(?:\/|$)/.test(path))
      context.check(filesystem, "path", "path must be under /etc or /var if with_mount_unit is true");
  }
}

function checkModes({ storage }: Config, context: Context): void {
  const nodes = [
    ...storage.files.map((file) => ({ node: file, isDirectory: false })),
    ...storage.directories.map((directory) => ({ node: directory, isDirectory: true })),
  ];
  for (const { node, isDirectory } of nodes) {
    const { mode } = node;
    if (mode === undefined || isUsual(mode, isDirectory) || !/^[0-7]{1,4}$/.test(String(mode))) continue;
    if (isUsual(Number.parseInt(String(mode), 8), isDirectory)) {
      context.warn(
        node,
        "mode",
        "unreasonable mode would be reasonable if specified in octal; remember to add a leading zero",
      );
    }
  }
}

/**
 * Reports whether people write such a mode: the owner may do what the group may, and the group what others may; write and execute come with
 * read; and special bits have an effect.
 */
function isUsual(mode: number, isDirectory: boolean): boolean {
  if (mode === 0) return true;
  const [owner, group, others] = [mode >> 6, mode >> 3, mode].map((bits) => bits & 7) as [number, number, number];
  const all = owner | group | others;
  if ((others & ~group) !== 0 || (group & ~owner) !== 0 || (all & 4) === 0) return false;
  if ([owner, group, others].some((bits) => bits !== 0 && (bits & 4) === 0)) return false;
  // Others that may read but not execute what the group may execute.
  if ((owner & 1) !== 0 && (group & 5) === 4) return false;
  if ((group & 1) !== 0 && (others & 5) === 4) return false;
  const special = mode >> 9;
  if (isDirectory) return (all & 1) !== 0 && (special & 4) === 0 && ((special & 3) === 0 || (all & 2) !== 0);
  return (special & 1) === 0 && ((special & 6) === 0 || ((all & 1) !== 0 && (others & 2) === 0));
}

const LAYOUTS = ["aarch64", "ppc64le", "s390x-eckd", "s390x-virt", "s390x-zfcp", "x86_64"];
const FIRST_LAYOUTS = ["aarch64", "ppc64le", "x86_64"];

function checkBoot({ bootDevice, grub }: BootConfig, context: Context): void {
  const { layout, mirror, luks } = bootDevice;
  const layouts = context.minor >= 5 ? LAYOUTS : FIRST_LAYOUTS;
  if (layout !== undefined && !layouts.includes(layout))
    context.check(bootDevice, "layout", `layout must be one of: ${layouts.join(", ")}`);
  if (mirror.devices.length === 1) context.check(mirror, "devices", "mirroring requires at least two devices");
  if (mirror.devices.length > 0 && layout === undefined) {
    const problem = "boot_device.layout should be specified when boot_device.mirror is specified";
    if (context.minor >= 6) context.check(mirror, undefined, problem);
    else context.warn(mirror, undefined, problem);
  }
  if (layout?.startsWith("s390x") === true) {
    if (mirror.devices.length > 0)
      context.check(bootDevice, "layout", "mirroring not supported on layouts: s390x-eckd, s390x-zfcp, s390x-virt");
  } else if (luks.cex.enabled === true)
    context.check(luks, "cex", "when using cex the targeted architecture must match s390x");
  for (const user of grub.users) {
    if (user.name === "") context.check(user, "name", 'field "name" is required');
    if ((user.passwordHash ?? "") === "") context.check(user, "passwordHash", 'field "password_hash" is required');
  }
}
