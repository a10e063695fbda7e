import type { Prng } from "@keelson/testkit";
import { type Access, type BindMount, type Mount, SECOND_DISK } from "./model.ts";

export interface MountOptions {
  readonly project: string;
  readonly service: string;
  /** `UID:GID` of the service's process. */
  readonly owner: string;
  readonly hasSecondDisk: boolean;
  /** The mounts of the project's earlier services. */
  readonly others: readonly Mount[];
}

const KINDS = [
  ...(["named", "named", "named", "anonymous", "anonymous", "bound volume"] as const),
  ...(["relative", "relative", "relative", "absolute", "absolute", "project", "file", "file"] as const),
  ...(["below another", "shared"] as const),
];
const OTHER_OWNERS = ["0:0", "0:44", "1000:1000", "999:999"];
const DIRECTORY_MODES = ["755", "755", "750", "700", "775", "2775", "1777"];
const FILE_MODES = ["644", "644", "664", "640", "600", "666"];

/** Returns the mounts of one service. */
export function generateMounts(random: Prng, options: MountOptions): Mount[] {
  const mounts: Mount[] = [];
  const count = random.pick([0, 0, 1, 2, 2, 3, 4]);
  for (let index = 1; index <= count; index++) {
    const label = `${options.service}${index}`;
    const parents = mounts.filter((mount) => mount.kind !== "file" && !mount.isReadOnly);
    const isNested = parents.length > 0 && random.chance(0.35);
    const target = isNested ? `${random.pick(parents).target}/in-${label}` : `/data/${label}`;
    mounts.push(generateMount(random, options, { label, target, earlier: [...options.others, ...mounts] }));
  }
  return mounts;
}

interface Place {
  /** A name that no other mount of the project has. */
  readonly label: string;
  readonly target: string;
  readonly earlier: readonly Mount[];
}

function generateMount(random: Prng, options: MountOptions, { label, target, earlier }: Place): Mount {
  const kind = random.pick(KINDS);
  const access = generateAccess(random, options.owner, DIRECTORY_MODES);
  const base = { target, access, isReadOnly: false, isIdle: random.chance(0.25) };
  const roots = options.hasSecondDisk ? [SECOND_DISK, SECOND_DISK, "/srv"] : ["/srv", "/var/lib", "/opt"];
  const absolute = `${random.pick(roots)}/${options.project}-files/${label}`;
  const directory = (source: string): BindMount => {
    const isReadOnly = random.chance(0.25);
    const isTracked = source.startsWith("./") && (isReadOnly || random.chance(0.6));
    const isMadeByDocker = !isTracked && !isReadOnly && random.chance(0.25);
    return { ...base, kind: "directory", source, isReadOnly, isTracked, access: isMadeByDocker ? undefined : access };
  };

  if (kind === "named") return { ...base, kind, source: label, device: undefined };
  if (kind === "bound volume") return { ...base, kind: "named", source: label, device: absolute };
  if (kind === "anonymous") return { ...base, kind };
  if (kind === "absolute") return directory(absolute);
  if (kind === "file") {
    const source = random.chance(0.75) ? `./${label}.conf` : `${absolute}.conf`;
    const fileAccess = generateAccess(random, options.owner, FILE_MODES);
    const isTracked = source.startsWith("./");
    return { ...base, kind, source, isTracked, access: fileAccess, isReadOnly: random.chance(0.5) };
  }

  const directories = earlier.filter((mount): mount is BindMount => mount.kind === "directory");
  if (kind === "project" && !directories.some(({ source }) => source === "."))
    return { ...base, kind: "directory", source: ".", target: "/app", isTracked: true };
  if (kind === "below another" && directories.length > 0)
    return directory(`${random.pick(directories).source}/${label}`);
  const shareable = options.others.filter((mount) => mount.kind !== "anonymous");
  if (kind === "shared" && shareable.length > 0)
    return { ...random.pick(shareable), target, isReadOnly: random.chance(0.5) };
  const spellings = [`./${label}`, `./${label}`, `./var/${label}`, `./my ${label}`, `../${options.project}-${label}`];
  return directory(random.pick(spellings));
}

/** Most paths belong to the service's user. Some do not, and the service may then be unable to write or read them. */
function generateAccess(random: Prng, owner: string, modes: readonly string[]): Access {
  return { owner: random.chance(0.75) ? owner : random.pick(OTHER_OWNERS), mode: random.pick(modes) };
}
