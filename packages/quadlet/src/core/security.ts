import {
  APPARMOR_ANNOTATION,
  DEFAULT_PROFILE,
  deviceSettings,
  hasRestrictedGrant,
  parseDevice,
  parseDeviceRule,
} from "@keelson/pods/internal";
import { atEntry, checkArguments, type Draft } from "./draft.ts";
import { hasVariable } from "./machine-paths.ts";
import { sampleOf } from "./sample.ts";
import { refuseEntry } from "./section.ts";
import { readUserNamespace } from "./user-namespace.ts";

/** Reads the keys that widen or narrow what the container may do. */
export function readSecurity(draft: Draft): void {
  const { section } = draft;
  for (const [key, flag] of [
    ["DropCapability", "caps-remove"],
    ["AddCapability", "caps-add"],
  ] as const) {
    for (const entry of section.words(key)) draft.add(entry, { app: [`--${flag}=${entry.value.toUpperCase()}`] });
  }
  const isStrict = section.flag("NoNewPrivileges") ?? false;
  draft.app.push(`--no-new-privileges=${isStrict}`);
  const seccomp = section.last("SeccompProfile");
  if (seccomp !== undefined) {
    const filter = seccomp.value === "unconfined" ? "none" : draft.machinePath(seccomp.value);
    draft.add(seccomp, { app: [`--seccomp=${filter}`] });
  }
  readPrivileged(draft);
  readFileSystem(draft);
  readUserNamespace(draft);
  for (const [key, flag] of [
    ["CgroupMode", "cgroupns"],
    ["IpcMode", "ipc"],
    ["PidMode", "pid"],
  ] as const) {
    const entry = section.last(key);
    // podman's other modes are private, too, unless another container joins them.
    const isPrivate = entry === undefined || /^(private|shareable|none)?$/.test(entry.value);
    if (!isPrivate) draft.add(entry, { pod: [`--${flag}=${entry.value}`] });
  }
}

/**
 * Reads `AppArmor=`, after all other keys. The unit also names the default profile if that may restrict something that the file has granted, because rkt
 * would otherwise take it for a unit of an earlier release.
 */
export function readAppArmor(draft: Draft): void {
  const flagFor = (profile: string) => `--annotation=${APPARMOR_ANNOTATION}=${profile}`;
  const entry = draft.section.last("AppArmor");
  if (entry !== undefined && entry.value !== "") return draft.add(entry, { app: [flagFor(entry.value)] });
  const request = checkArguments([
    ...draft.pod.map((flag) => flag.replace("source=%t/", "source=/run/")),
    "image",
    ...draft.app,
  ]);
  const [app] = request.apps;
  if (app === undefined || APPARMOR_ANNOTATION in app.annotations) return;
  if (hasRestrictedGrant(request, app) || draft.paths.some(hasVariable)) draft.app.push(flagFor(DEFAULT_PROFILE));
}

/** Reads `PodmanArgs=--privileged`: no protection within the container's namespaces. */
function readPrivileged(draft: Draft): void {
  const entry = draft.section.last("Privileged");
  if (entry === undefined || draft.section.flag("Privileged") !== true) return;
  draft.warn(entry, "does not fill /dev: name the devices that the program needs in AddDevice=");
  draft.add(entry, { pod: ["--insecure-options=all-run"] });
  draft.service.push(["DevicePolicy", "auto"], ["DeviceAllow", ""]);
}

function readFileSystem(draft: Draft): void {
  const { section } = draft;
  if (section.flag("ReadOnly") === true) draft.app.push("--readonly-rootfs");
  if (section.flag("ReadOnlyTmpfs") === false) draft.app.push("--readonly-tmpfs=false");
  for (const entry of section.words("Mask"))
    draft.add(entry, { app: entry.value.split(":").map((path) => `--mask=${path}`) });
  for (const entry of section.words("Unmask")) {
    const isAll = entry.value.toUpperCase() === "ALL";
    if (!isAll) draft.add(entry, { app: entry.value.split(":").map((path) => `--unmask=${path}`) });
    else if (!draft.pod.includes("--insecure-options=paths")) draft.add(entry, { pod: ["--insecure-options=paths"] });
  }
}

/** Reads `AddDevice=`: `[-]DEVICE[:PATH][:rwm]`. */
export function readDevices(draft: Draft): void {
  for (const entry of draft.section.words("AddDevice")) {
    if (/^[a-z0-9.-]+\/[a-z0-9.-]+=/i.test(entry.value))
      refuseEntry(
        entry,
        "names a device of CDI, which rkt does not read; name the files in /dev, such as /dev/nvidia0",
      );
    const device = atEntry(entry, () => parseDevice("AddDevice=", sampleOf(entry.value)));
    draft.add(entry, { app: [`--device=${entry.value}`] });
    // A privileged container may use all devices. A list would exclude the others.
    if (draft.section.flag("Privileged") === true) continue;
    const source = entry.value.replace(/^-/, "").split(":")[0] ?? "";
    draft.service.push(...deviceSettings([{ ...device, source: source.replace(/\/+$/, "") }]));
  }
  for (const entry of draft.section.words("DeviceCgroupRule"))
    draft.service.push(["DeviceAllow", atEntry(entry, () => parseDeviceRule("DeviceCgroupRule=", entry.value))]);
}
