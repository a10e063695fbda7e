import type { Disk, Network, Service } from "@keelson/admin-client/calls";

/** A socket in /proc/net/tcp or one of its relatives. */
export interface ProcSocket {
  readonly host: string;
  readonly port: number;
  /** Whether it waits for connections, or as one of UDP has no other side. */
  readonly isListening: boolean;
  readonly inode: string;
}

/** Properties that {@link parseServices} needs. */
export const SERVICE_PROPERTIES = "Id,ActiveState,SubState,StateChangeTimestampMonotonic,MemoryCurrent,NRestarts";

/** Reads the output of `systemctl show`. Leaves out services that are off without having failed. */
export function parseServices(text: string, monotonicMs: number): Service[] {
  const services = text.split("\n\n").map((block): Service => {
    const get = (name: string) => new RegExp(`^${name}=(.*)$`, "m").exec(block)?.[1] ?? "";
    const memory = get("MemoryCurrent");
    return {
      name: get("Id").replace(/\.service$/, ""),
      active: get("ActiveState"),
      sub: get("SubState"),
      ageMs: Math.max(0, monotonicMs - Number(get("StateChangeTimestampMonotonic")) / 1_000),
      memoryBytes: /^\d+$/.test(memory) ? Number(memory) : undefined,
      restarts: Number(get("NRestarts")),
    };
  });
  return services.filter(({ active }) => active !== "" && active !== "inactive");
}

/** Reads /proc/PID/stat: the name may have spaces and brackets. */
export function parseStat(text: string): { program: string; ticks: number; pages: number } {
  const end = text.lastIndexOf(")");
  const fields = text
    .slice(end + 2)
    .split(" ")
    .map(Number);
  return {
    program: text.slice(text.indexOf("(") + 1, end),
    ticks: (fields[11] ?? 0) + (fields[12] ?? 0),
    pages: fields[21] ?? 0,
  };
}

/** Returns the unit in /proc/PID/cgroup. */
export function unitOfCgroup(text: string): string {
  return /^0::.*?\/([^/\n]+\.(?:service|scope))/m.exec(text)?.[1] ?? "";
}

type Mounted = Pick<Disk, "mount" | "device" | "type">;

/** Returns one mount for each disk: the others are parts of it. People fill /var, so it stands for the system's disk. */
export function pickDisks(mounts: readonly (Mounted & { readonly isReadOnly?: boolean })[]): Mounted[] {
  // A writable overlay is the disk of a container. The read-only one of Keelson OS is on the same disk as /var.
  const onDisks = mounts
    .filter(
      ({ device, type, mount, isReadOnly }) =>
        (device.startsWith("/dev/") && type !== "erofs") ||
        (mount === "/" && type === "overlay" && isReadOnly !== true),
    )
    .map(({ mount, device, type }) => ({ mount, device, type }));
  return [...Map.groupBy(onDisks, ({ device }) => device).values()].flatMap(
    (mounts) => mounts.find(({ mount }) => mount === "/var") ?? mounts[0] ?? [],
  );
}

/** Reads /proc/net/route. */
export function parseRoutes(text: string): Network["routes"] {
  return rowsOf(text, 1).map(([device = "", to = "", via = "", , , , , mask = ""]) => {
    const bits = Number.parseInt(mask, 16).toString(2).replaceAll("0", "").length;
    return {
      device,
      to: bits === 0 ? "default" : `${addressOf(to)}/${bits}`,
      via: /^0+$/.test(via) ? undefined : addressOf(via),
    };
  });
}

/** Reads /proc/net/tcp, tcp6, udp or udp6. */
export function parseSockets(text: string): ProcSocket[] {
  return rowsOf(text, 1).map(([, local = "", remote = "", , , , , , , inode = ""]) => {
    const [host = "", port = ""] = local.split(":");
    return { host: addressOf(host), port: Number.parseInt(port, 16), isListening: remote.endsWith(":0000"), inode };
  });
}

function rowsOf(text: string, skipped: number): string[][] {
  return text
    .split("\n")
    .slice(skipped)
    .filter((line) => line !== "")
    .map((line) => line.trim().split(/\s+/));
}

/** The kernel prints addresses as words of 32 bits in the order of the CPU, which is little-endian. */
function addressOf(hex: string): string {
  const bytes = (hex.match(/.{8}/g) ?? []).flatMap((word) => (word.match(/../g) ?? []).reverse());
  const isMapped = bytes.slice(0, 12).join("").toUpperCase() === "00000000000000000000FFFF";
  if (bytes.length === 4 || isMapped)
    return bytes
      .slice(-4)
      .map((byte) => Number.parseInt(byte, 16))
      .join(".");
  const groups = (bytes.join("").match(/.{4}/g) ?? []).map((group) => Number.parseInt(group, 16).toString(16));
  return groups.join(":").replace(/(?:^|:)0(?::0)+(?::|$)/, "::");
}

/** Appends `.service` to a name without the suffix of a unit type, as systemctl does. */
export function completeUnitName(name: string): string {
  return /\.(?:service|socket|timer|path|mount|automount|swap|target|slice|scope|device)$/.test(name)
    ? name
    : `${name}.service`;
}
