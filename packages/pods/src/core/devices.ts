import type { OciMount } from "./oci-config.ts";
import type { UnitSetting } from "./unit-names.ts";
import { parsePath, refuse } from "./values.ts";

/** A device of the machine, or a directory of devices, that a container receives. */
export interface DeviceRequest {
  readonly source: string;
  readonly target: string;
  /** `r`, `w` and `m` for reading, writing and mknod. */
  readonly access: string;
  /** Whether the container also starts without it. */
  readonly isOptional: boolean;
}

/** The devices that every container has. They also work as volumes, as when /dev/null hides a file. */
export const STANDARD_DEVICES: readonly string[] = [
  "/dev/null",
  "/dev/zero",
  "/dev/full",
  "/dev/random",
  "/dev/urandom",
];

/** Directories of devices with the class that systemd allows for them. Source: systemd.resource-control(5), "DeviceAllow". */
const CLASSES: ReadonlyMap<string, string> = new Map([
  ["/dev/bus/usb", "char-usb_device"],
  ["/dev/dri", "char-drm"],
  ["/dev/dvb", "char-DVB"],
  ["/dev/input", "char-input"],
  ["/dev/snd", "char-alsa"],
  ["/dev/vfio", "char-vfio"],
]);

/** Parses podman's `[-]/dev/NAME[:/path][:rwm]`. With `-` the device may be absent. */
export function parseDevice(flag: string, text: string): DeviceRequest {
  const isOptional = text.startsWith("-");
  const [source = "", ...rest] = text.slice(isOptional ? 1 : 0).split(":");
  const access = /^[rwm]{1,3}$/.test(rest.at(-1) ?? "") ? rest.pop() : undefined;
  const [target = source, ...more] = rest;
  if (!source.startsWith("/dev/") || more.length > 0) refuse(flag, text, "is not /dev/NAME[:/dev/NAME][:rwm]");
  return { source: parsePath(flag, source), target: parsePath(flag, target), access: access ?? "rwm", isOptional };
}

/** Names of /proc/devices for the numbers that the kernel assigns to common devices. Source: Linux, admin-guide/devices.txt. */
const MAJORS: ReadonlyMap<string, string> = new Map([
  ["10", "misc"],
  ["13", "input"],
  ["29", "fb"],
  ["81", "video4linux"],
  ["116", "alsa"],
  ["166", "ttyACM"],
  ["188", "ttyUSB"],
  ["189", "usb_device"],
  ["226", "drm"],
]);

/** Converts a rule of podman's `--device-cgroup-rule`, such as `c 189:* rmw`, to a value of `DeviceAllow=`. */
export function parseDeviceRule(flag: string, text: string): string {
  const match = /^([bc]) (\d+):(\d+|\*) ([rwm]{1,3})$/.exec(text);
  if (match === null) refuse(flag, text, "is not a rule such as 'c 189:* rmw', which needs quotes");
  const [, type, major = "", minor, access] = match;
  if (minor !== "*") return `/dev/${type === "b" ? "block" : "char"}/${major}:${minor} ${access}`;
  const name = type === "c" ? MAJORS.get(major) : undefined;
  return name === undefined
    ? refuse(flag, text, "has an unknown major number; name the device itself")
    : `char-${name} ${access}`;
}

/** Returns the settings that let a service use its devices in addition to the standard ones. */
export function deviceSettings(devices: readonly Pick<DeviceRequest, "source" | "access">[] = []): UnitSetting[] {
  return devices.map(({ source, access }) => ["DeviceAllow", `${CLASSES.get(source) ?? source} ${access}`]);
}

/** Returns the mounts of an app's devices. Other mounts are `nodev`, apart from the standard devices. */
export function deviceMounts(devices: readonly Pick<DeviceRequest, "source" | "target">[] = []): OciMount[] {
  return devices.map(({ source, target }) => ({
    destination: target,
    type: "bind",
    source,
    options: ["rbind", "rprivate", "rw", "nosuid", "noexec"],
  }));
}
