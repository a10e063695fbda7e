import { SERVICES_METADATA } from "@keelson/fleet/internal";
import { FLEET_SECTION, REPLICA_SECTION, type UnitOption } from "@keelson/unit";
import { REPLICA_DIRECTORY } from "./names.ts";
import { type RevisionRecord } from "./service.ts";
import { Runtime } from "./settings.ts";

/** What the section [X-Service] of a unit file states. */
export interface ReplicaInfo {
  readonly revision: number;
  readonly runtime: Runtime;
  /** The number of a job's run. */
  readonly run: number | undefined;
  /** See `HistoryEntry.layer`. */
  readonly layer?: string;
  /** The container is ready only when it listens on one of these ports, if there are any. */
  readonly awaitedPorts?: readonly number[];
  /** The awaited ports that are published only on the machine's loopback. For these, a listener on the container's loopback counts too. */
  readonly loopbackPorts?: readonly number[];
}

const FENCE_UNIT = "fleet-fence@%N.service";

type Pair = readonly [name: string, value: string | number | boolean | undefined];

const inSection = (section: string, pairs: readonly Pair[]): UnitOption[] =>
  pairs.flatMap(([name, value]) => (value === undefined ? [] : { section, name, value: String(value) }));

/** The fields of `Runtime` that have keys of their own in [X-Service], as in version 0.4.0. Every later field is written as `Field=NAME VALUE`. */
const KEYED_FIELDS: readonly string[] = [
  "project",
  "isContainer",
  "isGlobal",
  "network",
  "ports",
  "healthPath",
  "drainMs",
  "isJob",
  "spread",
  "fenceMs",
  "files",
  "secrets",
] satisfies (keyof Runtime)[];

/** Returns the values of `Field=`, in a fixed order. A value is percent-encoded JSON, so that it needs no quoting. */
export function formatLaterFields(runtime: object): string[] {
  return Object.entries(runtime)
    .filter(([name, value]) => !KEYED_FIELDS.includes(name) && value !== undefined)
    .map(([name, value]) => `${name} ${encodeURIComponent(JSON.stringify(value))}`)
    .sort();
}

/** Reads the values of `Field=`. Anyone can submit a unit with this key, so malformed values are ignored. */
export function parseLaterFields(lines: readonly string[]): Record<string, unknown> {
  const entries = lines.flatMap((line): [string, unknown][] => {
    const [name = "", value = ""] = line.split(" ");
    try {
      return [[name, JSON.parse(decodeURIComponent(value))]];
    } catch {
      return [];
    }
  });
  return Object.fromEntries(entries);
}

/** Returns the unit file of a revision's replicas. One of a global service has its `machineId`. */
export function replicaOptions(
  { options, runtime, safeguards = [] }: RevisionRecord,
  revision: number,
  machineId?: string,
  run?: number,
): readonly UnitOption[] {
  if (runtime === undefined) return options;
  const hostPorts = runtime.network === "host" ? runtime.ports.filter(({ port }) => port > 0) : [];
  const ofContainer: Pair[] = [
    ["Environment", `RKT_SECRETS_DIRECTORY=${REPLICA_DIRECTORY}/secrets`],
    ["EnvironmentFile", `-${REPLICA_DIRECTORY}.pull/variables`],
  ];
  const archives = runtime.archives?.map(({ path, image }) => `${REPLICA_DIRECTORY}/${path}=${image}`).join(" ");
  const ofArchives: Pair[] = [
    ["Environment", `"RKT_FILES=${archives}"`],
    ["ExecStartPre", "/usr/lib/rkt/rt-files fetch /var/lib/rkt/pods/named/%N"],
  ];
  return [
    // Defaults, which the user's settings override. At a shutdown the proxy stops after the replicas.
    ...inSection("Unit", [
      ["StartLimitIntervalSec", runtime.isJob ? "infinity" : 0],
      ["After", "fleet-proxy.service"],
    ]),
    ...inSection("Service", [
      ["Restart", runtime.isJob ? "no" : "always"],
      ["RestartSec", runtime.isJob ? 5 : 1],
      ...(runtime.isContainer ? ofContainer : []),
    ]),
    ...options,
    ...inSection("Service", archives ? ofArchives : []),
    // Otherwise a run that has succeeded would look like one that has not started.
    ...inSection("Service", runtime.isJob ? [["RemainAfterExit", "yes"]] : []),
    ...inSection(
      "Unit",
      runtime.fenceMs === undefined
        ? []
        : [
            ["BindsTo", FENCE_UNIT],
            ["After", FENCE_UNIT],
          ],
    ),
    ...inSection("Service", [["EnvironmentFile", `${REPLICA_DIRECTORY}/variables`]]),
    ...inSection(FLEET_SECTION, [["MachineMetadata", `${SERVICES_METADATA}=1`]]),
    ...(machineId === undefined
      ? []
      : inSection(FLEET_SECTION, [
          ["MachineID", machineId],
          ["Pin", false],
        ])),
    ...inSection(REPLICA_SECTION, [
      ["FleetRevision", revision],
      ["Project", runtime.project],
      ["Container", runtime.isContainer],
      ["Global", runtime.isGlobal],
      ["Network", runtime.network],
      ["HealthPath", runtime.healthPath ?? ""],
      ["DrainMSec", runtime.drainMs],
      ["Job", runtime.isJob],
      ["Run", run],
      ["Spread", runtime.spread],
      ["FenceMSec", runtime.fenceMs],
      ...runtime.ports.map(({ port, isHttp }): Pair => ["Port", `${port}/${isHttp ? "http" : "tcp"}`]),
      ...hostPorts.map(({ port }): Pair => ["HostPort", `${port}/tcp`]),
      ...runtime.files.map(
        ({ name, content }): Pair => ["File", `${content} ${name.replaceAll(/[^\w./@+-]/g, "_") || "_"}`],
      ),
      ...runtime.secrets.map(({ name, content }): Pair => ["Secret", `${content} ${name}`]),
      ...formatLaterFields(runtime).map((line): Pair => ["Field", line]),
    ]),
    ...safeguards,
  ];
}

const parsed = new WeakMap<readonly UnitOption[], ReplicaInfo | undefined>();

/** Returns undefined for a unit that is no replica. */
export function replicaInfo(options: readonly UnitOption[]): ReplicaInfo | undefined {
  return parsed.getOrInsertComputed(options, () => {
    const all = (key: string) =>
      options.filter(({ section, name }) => section === REPLICA_SECTION && name === key).map(({ value }) => value);
    const one = (key: string) => all(key)[0];
    const references = (key: string) =>
      all(key).map((value) => ({ content: value.split(" ")[0], name: value.split(" ")[1] }));
    if (one("FleetRevision") === undefined) return undefined;
    const { data: runtime } = Runtime.safeParse({
      ...parseLaterFields(all("Field")),
      project: one("Project"),
      isContainer: one("Container") === "true",
      isGlobal: one("Global") === "true",
      network: one("Network"),
      healthPath: one("HealthPath") || undefined,
      drainMs: Number(one("DrainMSec")),
      isJob: one("Job") === "true" || undefined,
      spread: one("Spread"),
      fenceMs: Number(one("FenceMSec")) || undefined,
      ports: all("Port").map((value) => ({ port: Number.parseInt(value, 10), isHttp: value.endsWith("/http") })),
      files: references("File"),
      secrets: references("Secret"),
    });
    return (
      runtime && {
        revision: Number(one("FleetRevision")),
        runtime,
        run: Number(one("Run")) || undefined,
        layer: /^[\w-]+$/.exec(one("Layer") ?? "")?.[0],
        awaitedPorts: all("AwaitedPort").map(Number),
        loopbackPorts: all("LoopbackPort").map(Number),
      }
    );
  });
}
