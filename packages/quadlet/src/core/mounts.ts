import { canShare, parseBinarySize, parsePath, VOLUME_DIRECTORY } from "@keelson/pods/internal";
import { atEntry, type Draft } from "./draft.ts";
import { parseMountKey } from "./mount-key.ts";
import { isAbsolutePath, sampleOf } from "./sample.ts";
import { type Entry, refuseEntry } from "./section.ts";
import { hasOtherIds } from "./user-namespace.ts";

/** Reads the keys that mount something: `Volume=`, `Mount=`, `Tmpfs=`, `ShmSize=`, `VolatileTmp=`. */
export function readMounts(draft: Draft): void {
  const { section } = draft;
  for (const entry of section.all("Volume")) addVolume(draft, entry, ...splitVolume(entry));
  for (const entry of section.words("Mount")) {
    const mount = parseMountKey(entry);
    if (mount.type === "tmpfs") addTmpfs(draft, entry, mount.target, mount.options);
    else addVolume(draft, entry, mount.source, mount.target, mount.options);
  }
  for (const entry of section.all("Tmpfs")) {
    const [target = "", options = ""] = entry.value.split(":");
    addTmpfs(draft, entry, target, options.split(","));
  }
  const shm = section.last("ShmSize");
  if (shm !== undefined) {
    const size = atEntry(shm, () => parseBinarySize("ShmSize=", sampleOf(shm.value)));
    addTmpfs(draft, shm, "/dev/shm", [`size=${size}`, "mode=1777"]);
  }
  const volatile = section.last("VolatileTmp");
  if (volatile !== undefined && section.flag("VolatileTmp") === true && section.flag("ReadOnly") !== true)
    addTmpfs(draft, volatile, "/tmp", ["size=512M", "mode=1777"]);
}

/** Splits `[SOURCE:]TARGET[:OPTIONS]`. */
function splitVolume(entry: Entry): [source: string, target: string, options: string[]] {
  const [first = "", target, options = "", ...more] = entry.value.split(":");
  if (more.length > 0) refuseEntry(entry, `${JSON.stringify(entry.value)} is not [SOURCE:]PATH[:OPTIONS]`);
  return target === undefined ? ["", first, []] : [first, target, options.split(",").filter((word) => word !== "")];
}

function addVolume(draft: Draft, entry: Entry, source: string, target: string, options: readonly string[]): void {
  const isMapped = hasOtherIds(draft.section) && options.some((option) => option === "idmap" || option === "U");
  const rest = isMapped ? options.filter((option) => option !== "idmap" && option !== "U") : options;
  checkVolumeOptions(draft, entry, rest);
  const isReadOnly = options.includes("ro");
  const path = atEntry(entry, () => checkedPath(target));
  const suffix = `${isReadOnly ? ",readOnly=true" : ""}${options.includes("bind") ? ",recursive=false" : ""}`;
  const idmap = isMapped ? ",idmap=true" : "";
  if (source === "") return draft.mount(entry, `kind=empty${isReadOnly ? ",readOnly=true" : ""}`, path);
  const propagation = propagationOf(draft, entry, source, options);
  if (isAbsolutePath(source) || source.startsWith("."))
    return draft.mount(entry, `kind=host,source=${pathOf(draft, source)}${suffix}${idmap}`, path, propagation);
  const name = draft.resourceName(entry, "volume", source);
  if (!/^[A-Za-z0-9][A-Za-z0-9_.@%-]{0,127}$/.test(name))
    refuseEntry(entry, `${JSON.stringify(source)} is neither a path that begins with / or . nor the name of a volume`);
  draft.mount(
    entry,
    `kind=host,source=${draft.machinePath(`${VOLUME_DIRECTORY}/${name}`)}${suffix}`,
    path,
    propagation,
  );
}

/** Returns whether later mounts pass into a volume, or both ways. Both apply to the mounts below it, too. */
function propagationOf(
  draft: Draft,
  entry: Entry,
  source: string,
  options: readonly string[],
): "rslave" | "rshared" | undefined {
  const option = options.findLast((each) => PROPAGATION.test(each));
  if (option === undefined) return undefined;
  if (option.endsWith("slave")) return "rslave";
  if (canShare(source.replace(/^%t/, "/run"))) return "rshared";
  draft.warn(entry, `:${option} only receives mounts in /run: for both directions use a directory such as /mnt`);
  return "rslave";
}

/** Returns an absolute path for `--volume`, where commas separate options. systemd turns `%%` into `%`. */
function pathOf(draft: Draft, source: string): string {
  return draft.machinePath(source).replaceAll(",", "%%2C");
}

/** Checks a path in the container and returns it unchanged when it has specifiers. */
function checkedPath(path: string): string {
  const checked = parsePath("path", sampleOf(path));
  return sampleOf(path) === path ? checked : path;
}

const PROPAGATION = /^r?(shared|slave)$/;
/** Options that are the default here. */
const DEFAULT_OPTIONS: readonly string[] = ["rw", "rbind", "private", "rprivate", "nodev", "suid", "exec", "copy"];

function checkVolumeOptions(draft: Draft, entry: Entry, options: readonly string[]): void {
  for (const option of options) {
    if (option === "z" || option === "Z") draft.warn(entry, `:${option} has no effect: this OS has no SELinux labels`);
    else if (option === "U")
      draft.warn(entry, ":U has no effect on a directory of the machine: give it to the container's user with chown");
    else if (option === "idmap")
      draft.warn(entry, ":idmap has no effect: users of the container have their own IDs on the machine");
    else if (option === "nocopy")
      draft.warn(entry, ":nocopy has no effect: a new volume starts with the content of the image");
    else if (option === "O")
      refuseEntry(
        entry,
        "has :O, an overlay that drops all changes; use :ro, or a volume with a copy of the directory",
      );
    else if (option === "noexec" || option === "nosuid")
      refuseEntry(
        entry,
        `has :${option}, which rkt cannot enforce here; mount the source with ${option} and leave it out`,
      );
    else if (option !== "ro" && option !== "bind" && !PROPAGATION.test(option) && !DEFAULT_OPTIONS.includes(option))
      refuseEntry(entry, `has the option ${JSON.stringify(option)}; known are ro, rw, z, Z, U, bind and rbind`);
  }
}

/** Adds a tmpfs with the options of podman's `--tmpfs`. */
function addTmpfs(draft: Draft, entry: Entry, target: string, given: readonly string[]): void {
  atEntry(entry, () => parsePath("path", sampleOf(target)));
  const options = given.filter((word) => word !== "" && !/^r?private$/.test(word));
  draft.mount(entry, ["kind=tmpfs", ...options].join(","), target);
}
