import { parseVolume, type VolumeRequest } from "./mount-flags.ts";
import { hasControl, parseFlag, parseName, refuse } from "./values.ts";

/** Directory of the volumes that have a name or belong to a unit. */
export const VOLUME_DIRECTORY = "/var/lib/rkt/volumes";

/** A tmpfs. Its content ends with the app. */
export interface TmpfsRequest {
  readonly name: string;
  readonly kind: "tmpfs";
  /** Mount options, such as `size=16m` and `noexec`. */
  readonly options: string[];
  /** Whether the volume belongs to the user of the app (podman's option `U`). */
  readonly isOwnedByUser: boolean;
  readonly readOnly: boolean;
}

/** A volume of `--volume`. */
export type PodVolumeRequest =
  | (VolumeRequest & {
      /** Whether a volume of the kind `empty` starts with the content, owner and mode that the image has at its mount point. */
      readonly isFromImage?: boolean;
      /** Whether this machine can make the directory read-only together with what is mounted below it. */
      readonly isLockable?: boolean;
      /** Whether later mounts pass from the machine into a volume of the kind `host`, or both ways. */
      readonly propagation?: "rslave" | "rshared";
    })
  | TmpfsRequest;

/** Parses a value of `--volume`: those of rkt, and `NAME,kind=tmpfs[,OPTION…]` with the options of podman's `--tmpfs`. */
export function parseVolumeFlag(flag: string, text: string): PodVolumeRequest {
  if (text.split(",").includes("kind=tmpfs")) return parseTmpfs(flag, text);
  const volume = parseVolume(flag, text);
  const hasOwner = /,(mode|uid|gid)=/.test(text);
  return volume.kind === "empty" && !hasOwner ? { ...volume, isFromImage: true } : volume;
}

/** Applies the values of `--volume-propagation`: `NAME=rslave` or `NAME=rshared`. @throws RequestError */
export function withPropagation(volumes: readonly PodVolumeRequest[], values: readonly string[]): PodVolumeRequest[] {
  const flag = "--volume-propagation";
  const modes = new Map<string, "rslave" | "rshared">();
  for (const text of values) {
    const [name, mode] = text.split(/=(.*)/s);
    const volume = volumes.find((each) => each.name === name);
    if (mode !== "rslave" && mode !== "rshared") refuse(flag, text, "is neither NAME=rslave nor NAME=rshared");
    if (volume?.kind !== "host") refuse(flag, text, "does not name a --volume with kind=host");
    if (mode === "rshared" && !canShare(volume.source))
      refuse(flag, text, "is for a volume in /run, which only receives mounts: use rslave, or a directory in /mnt");
    modes.set(volume.name, mode);
  }
  return volumes.map((volume) => {
    const propagation = modes.get(volume.name);
    return propagation === undefined ? volume : { ...volume, propagation };
  });
}

/** Reports whether the mounts of a container below a path can reach the machine. Those in /run do not, since its layers are there. */
export function canShare(source: string): boolean {
  return !/^(\/var)?\/run(\/|$)/.test(source);
}

const SIZE = /^(\d{1,15}[kmgKMG]?|\d{1,3}%)$/;
const NUMBER = /^\d{1,10}$/;
/** Options with a value. Source: tmpfs(5). */
const VALUES: ReadonlyMap<string, RegExp> = new Map([
  ["size", SIZE],
  ["nr_blocks", /^\d{1,15}[kmgKMG]?$/],
  ["nr_inodes", /^\d{1,15}[kmgKMG]?$/],
  ["mode", /^0?[0-7]{3,4}$/],
  ["uid", NUMBER],
  ["gid", NUMBER],
]);
/** Options without a value, with the setting that they change. Each setting is given once. */
const WORDS: ReadonlyMap<string, string> = new Map([
  ["rw", "write"],
  ["ro", "write"],
  ["exec", "exec"],
  ["noexec", "exec"],
  ["suid", "suid"],
  ["nosuid", "suid"],
  ["dev", "dev"],
  ["nodev", "dev"],
  ["tmpcopyup", "copy"],
  ["notmpcopyup", "copy"],
  ["atime", "atime"],
  ["noatime", "atime"],
  ["relatime", "atime"],
  ["noswap", "swap"],
  ["U", "owner"],
]);

function parseTmpfs(flag: string, text: string): TmpfsRequest {
  const [name = "", ...words] = text.split(",");
  const given = new Map<string, string>();
  let readOnly = false;
  for (const word of words) {
    const [key = "", value] = word.split("=", 2);
    if (word === "kind=tmpfs") continue;
    const setting = key === "readOnly" ? "write" : value === undefined ? WORDS.get(key) : key;
    const isKnown = key === "readOnly" || value === undefined || VALUES.get(key)?.test(value) === true;
    if (setting === undefined || !isKnown || hasControl(word))
      refuse(flag, word, "is not an option of a tmpfs, such as size=16m, mode=1777 or noexec");
    if (given.has(setting)) refuse(flag, word, `contradicts ${given.get(setting)}`);
    given.set(setting, word);
    if (setting === "write") readOnly = key === "readOnly" ? parseFlag(flag, value ?? "true") : key === "ro";
  }
  // As podman does, but with a mode that does not depend on the version of crun.
  const defaults = { suid: "nosuid", dev: "nodev", mode: "mode=1777", copy: "tmpcopyup" };
  const all = { ...defaults, ...Object.fromEntries(given) };
  return {
    name: parseName(flag, name),
    kind: "tmpfs",
    options: Object.entries(all)
      .filter(([setting, word]) => !["write", "owner"].includes(setting) && word !== "notmpcopyup")
      .map(([, word]) => word),
    isOwnedByUser: given.has("owner"),
    readOnly,
  };
}

/** Reports whether a directory of the machine has the IDs that the users of a user namespace see. Volumes of rkt do, so that they do not depend on a pod's range. */
export function isMappedVolume({
  source,
  isMapped,
}: {
  readonly source: string;
  readonly isMapped?: boolean | undefined;
}): boolean {
  return isMapped ?? source.startsWith(`${VOLUME_DIRECTORY}/`);
}
