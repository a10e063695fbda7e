import { type Outcomes, sumOutcomes } from "./core/outcomes.ts";
import { parseRefusals } from "./core/overload.ts";
import { parseProbes } from "./core/probes.ts";
import type { FailureLog, Incident } from "./failure-log.ts";
import { type FailedCheck, type FailedChecks, type OutcomesBySlot, ProxyError, type Traffic } from "./port.ts";

/** The backends through which requests enter the cluster, and those that contain the replicas on this machine. */
const [ENTRY, LOCAL] = [/^(?:to|get|here)-(.+)-\w+$/, /^(?:at|open|here)-(.+)-\w+$/];

interface Row {
  readonly backend: string;
  readonly server: string;
  readonly isHttp: boolean;
  readonly count: (column: string) => number;
}

/** Source: HAProxy's management guide, "CSV format". The answers to several commands repeat the header. */
function parseRows(csv: string): Row[] {
  const rows = csv.split("\n").map((line) => line.split(","));
  const head = rows.find((row) => row.includes("stot")) ?? [];
  const columns = new Map(head.map((name, i) => [name, i]));
  return rows.map((row) => ({
    backend: row[0] ?? "",
    server: row[1] ?? "",
    isHttp: row[columns.get("mode") ?? -1] === "http",
    count: (column) => Number(row[columns.get(column) ?? -1]) || 0,
  }));
}

function readOutcomes({ server, isHttp, count }: Row): Partial<Outcomes> {
  const common = { requests: count("stot"), open: count("scur"), bytes: count("bout") };
  // The kernel also accepts connections for a replica that hangs.
  if (!isHttp && server !== "BACKEND") return common;
  if (!isHttp) return { ...common, answered: count("stot") - count("econ"), failed: count("econ") };
  // A backend counts a request whose client has left as one with status 400, while a server counts only what it has received.
  // `cli_abrt` also includes the responses that a client has cut short, so a backend may have answered more than this.
  const refused = Math.max(0, count("hrsp_4xx") - (server === "BACKEND" ? count("cli_abrt") : 0));
  // Interim responses are left out, because a final one follows.
  return { ...common, answered: count("hrsp_2xx") + count("hrsp_3xx") + refused, failed: count("hrsp_5xx") };
}

/**
 * Sums the statistics of the backends on the callers' side, by service. The table of probes and the refusals follow
 * them.
 */
export function parseTraffic(csv: string, log: FailureLog): Map<string, Traffic> {
  if (!csv.includes(",stot,")) throw new ProxyError("HAProxy has no statistics");
  const found = new Map<string, Traffic>();
  const probes = parseProbes(csv);
  const refusals = parseRefusals(csv);
  for (const [service, own] of Map.groupBy(parseRows(csv), ({ backend }) => ENTRY.exec(backend)?.[1])) {
    if (service === undefined) continue;
    const http = own.filter(({ isHttp }) => isHttp);
    const requests = http.reduce((sum, { count }) => sum + count("stot"), 0);
    const totalMs = http.reduce((sum, { count }) => sum + count("rtime") * count("stot"), 0);
    const latencyMs = requests === 0 ? undefined : totalMs / requests;
    const outcomes = sumOutcomes(own.map(readOutcomes));
    const refused = own.reduce((sum, { backend }) => sum + (refusals.get(backend) ?? 0), 0);
    found.set(service, { ...outcomes, ...log.read(service), latencyMs, refused, probes: probes.get(service) });
  }
  return found;
}

/** Sums the statistics of the servers that are replicas on this machine. */
export function parseOutcomes(csv: string, log: FailureLog): OutcomesBySlot {
  const found = new Map<string, Map<number, Outcomes>>();
  for (const row of parseRows(csv)) {
    const [service, slot] = [LOCAL.exec(row.backend)?.[1], parseSlot(row.server)];
    if (service === undefined || slot === undefined) continue;
    const slots = found.getOrInsertComputed(service, () => new Map());
    slots.set(
      slot,
      sumOutcomes([slots.get(slot) ?? { abandoned: log.countAbandoned(service, slot) }, readOutcomes(row)]),
    );
  }
  return found;
}

const parseSlot = (server: string): number | undefined => (/^r\d+$/.test(server) ? Number(server.slice(1)) : undefined);

/** Parses a line with `INCIDENT_FORMAT`. HAProxy also logs a request that it has retried with success, for which this returns undefined. */
export function parseIncident(line: string): Incident | undefined {
  const fields = /\[incident (\S+(?: \S+){9})\]/.exec(line)?.[1]?.split(" ") ?? [];
  const [atMs, backend = "", server = "", state = "", status, tookMs, peer = "", client, target, queuedMs] = fields.map(
    (field) => (field === "-" ? undefined : field),
  );
  const [entered, reached] = [ENTRY.exec(backend)?.[1], LOCAL.exec(backend)?.[1]];
  const service = entered ?? reached;
  // The first letter of the state says who has ended the request, and the second one in which phase.
  const hasLeft = state.startsWith("C") && tookMs !== undefined && (status ?? "400") === "400";
  const hasFailed = tookMs === undefined ? /^[Ss]C/.test(state) : Number(status) >= 500;
  if (service === undefined || !(hasLeft || hasFailed)) return undefined;
  return {
    atMs: Number(atMs),
    service,
    isEntry: entered !== undefined,
    slot: reached === undefined ? undefined : parseSlot(server),
    client: client ?? peer,
    target,
    waitedMs: hasLeft ? Number(tookMs) : undefined,
    queuedMs: Math.max(0, Number(queuedMs)),
  };
}

/** Returns the replicas on this machine that are down in the statistics of their servers. */
export function parseFailedChecks(csv: string): FailedChecks {
  const rows = csv.split("\n").map((line) => line.split(","));
  const head = rows.find((row) => row.includes("check_status"));
  if (head === undefined && csv.trim() !== "") throw new ProxyError("HAProxy has no statistics");
  const found = new Map<string, Map<number, FailedCheck>>();
  for (const row of rows) {
    const [, service, slot] = /^at-(.+)-\w+ r(\d+)$/.exec(`${row[0]} ${row[1]}`) ?? [];
    const read = (name: string) => row[head?.indexOf(name) ?? -1] ?? "";
    if (service === undefined || !read("status").startsWith("DOWN")) continue;
    const result = read("check_status");
    const kind = result.endsWith("TOUT") ? "timeout" : /L4CON|HANA/.test(result) ? "refused" : "error";
    found.getOrInsertComputed(service, () => new Map()).set(Number(slot), kind);
  }
  return found;
}
