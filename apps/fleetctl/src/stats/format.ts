// Prints the figures of replicas with the columns, units and templates of `docker stats`.
import { spacedTable } from "@keelson/cli";
import { CommandError } from "../io.ts";

/** One replica, as `-o json` prints it. A figure that cannot be measured is null. */
export interface Usage {
  readonly name: string;
  readonly service: string;
  readonly project: string;
  readonly machine: string;
  readonly cpuPercent: number | null;
  readonly memoryBytes: number | null;
  /** That of the machine if the replica has none. */
  readonly memoryLimitBytes: number | null;
  readonly receivedBytes: number | null;
  readonly sentBytes: number | null;
  readonly readBytes: number | null;
  readonly writtenBytes: number | null;
  readonly pids: number | null;
}

const UNKNOWN = "--";

function scale(bytes: number | null, base: number, digits: number, units: readonly string[]): string {
  if (bytes === null) return UNKNOWN;
  const exponent = units.findLastIndex((_, i) => i === 0 || bytes >= base ** i);
  return `${Number((bytes / base ** exponent).toPrecision(digits))}${units[exponent]}`;
}

const binary = (bytes: number | null) => scale(bytes, 1_024, 4, ["B", "KiB", "MiB", "GiB", "TiB"]);
const decimal = (bytes: number | null) => scale(bytes, 1_000, 3, ["B", "kB", "MB", "GB", "TB", "PB"]);
const percent = (value: number | null) => (value === null ? UNKNOWN : `${value.toFixed(2)}%`);
const pair = (format: typeof binary, a: number | null, b: number | null) =>
  a === null && b === null ? UNKNOWN : `${format(a)} / ${format(b)}`;

/** By the names of Docker's templates. */
const COLUMNS = new Map<string, readonly [heading: string, format: (usage: Usage) => string]>([
  ["Name", ["NAME", ({ name }) => name]],
  ["Machine", ["MACHINE", ({ machine }) => machine]],
  ["CPUPerc", ["CPU %", ({ cpuPercent }) => percent(cpuPercent)]],
  ["MemUsage", ["MEM USAGE / LIMIT", (one) => pair(binary, one.memoryBytes, one.memoryLimitBytes)]],
  [
    "MemPerc",
    [
      "MEM %",
      ({ memoryBytes: used, memoryLimitBytes: limit }) =>
        percent(used === null || !limit ? null : (100 * used) / limit),
    ],
  ],
  ["NetIO", ["NET I/O", (one) => pair(decimal, one.receivedBytes, one.sentBytes)]],
  ["BlockIO", ["BLOCK I/O", (one) => pair(decimal, one.readBytes, one.writtenBytes)]],
  ["PIDs", ["PIDS", ({ pids }) => String(pids ?? UNKNOWN)]],
]);
/** A replica has no ID besides its name. */
const ALIASES = new Map([
  [".Container", ".Name"],
  [".ID", ".Name"],
]);

const formatObject = (usage: Usage) =>
  JSON.stringify(Object.fromEntries(COLUMNS.entries().map(([field, [, format]]) => [field, format(usage)])));

/** Returns the function that prints replicas as `--format` asks. @throws CommandError */
export function parseFormat(given = "table"): (replicas: readonly Usage[]) => string {
  if (given === "json" || /^\{\{ *json +\. *\}\}$/.test(given))
    return (replicas) => replicas.map((one) => `${formatObject(one)}\n`).join("");
  const fields = [...COLUMNS.keys()].map((field) => `{{.${field}}}`);
  const isTable = /^table(?: |$)/.test(given);
  const template = (isTable ? given.slice("table ".length) : given) || fields.join("\t");
  if (!template.includes("{{"))
    throw new CommandError(
      `--format must be table, json, or a template such as '{{.Name}} {{.CPUPerc}}', not ${given}`,
    );
  const parts = template
    .replaceAll("\\t", "\t")
    .replaceAll("\\n", "\n")
    .split(/\{\{ *(.*?) *\}\}/)
    .map((part, i) => {
      if (i % 2 === 0) return [part, () => part] as const;
      const column = part.startsWith(".") ? COLUMNS.get((ALIASES.get(part) ?? part).slice(1)) : undefined;
      if (column === undefined)
        throw new CommandError(`--format cannot use {{${part}}}. Choose from ${fields.join(", ")}`);
      return column;
    });
  return (replicas) => {
    const lines = replicas.map((one) => parts.map(([, format]) => format(one)).join(""));
    if (!isTable) return lines.map((line) => `${line}\n`).join("");
    return spacedTable([parts.map(([heading]) => heading).join(""), ...lines].map((line) => line.split("\t")));
  };
}
