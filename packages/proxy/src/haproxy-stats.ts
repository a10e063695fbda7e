import {
  type FailedCheck,
  type FailedChecks,
  ProxyError,
  type ResponseCounts,
  type ResponsesBySlot,
  type Traffic,
} from "./port.ts";

/** Sums the statistics of the backends on the callers' side, by service. Source: HAProxy's management guide, "CSV format". */
export function parseTraffic(csv: string): Map<string, Traffic> {
  const [head = [], ...rows] = csv.split("\n").map((line) => line.split(","));
  if (!head.includes("stot")) throw new ProxyError("HAProxy has no statistics");
  const field = (row: readonly string[], name: string) => Number(row[head.indexOf(name)]) || 0;
  const sum = (some: readonly string[][], valueOf: (row: string[]) => number) =>
    some.reduce((total, row) => total + valueOf(row), 0);
  const found = new Map<string, Traffic>();
  for (const [service, own] of Map.groupBy(rows, ([backend = ""]) => /^(?:to|get|here)-(.+)-\w+$/.exec(backend)?.[1])) {
    if (service === undefined) continue;
    const http = own.filter((row) => row[head.indexOf("mode")] === "http");
    const count = sum(http, (row) => field(row, "stot"));
    found.set(service, {
      requests: sum(own, (row) => field(row, "stot")),
      errors: sum(own, (row) => field(row, http.includes(row) ? "hrsp_5xx" : "econ")),
      latencyMs: count === 0 ? undefined : sum(http, (row) => field(row, "rtime") * field(row, "stot")) / count,
    });
  }
  return found;
}

/** Sums the responses in the statistics of the servers that are replicas on this machine. */
export function parseResponses(csv: string): ResponsesBySlot {
  const rows = csv.split("\n").map((line) => line.split(","));
  const first = rows.find((row) => row.includes("hrsp_1xx"))?.indexOf("hrsp_1xx") ?? 0;
  const found = new Map<string, Map<number, ResponseCounts>>();
  for (const row of rows) {
    const [, service, slot] = /^(?:at|open|here)-(.+)-h\d+ r(\d+)$/.exec(`${row[0]} ${row[1]}`) ?? [];
    if (service === undefined) continue;
    // Interim responses are left out, because a final one follows.
    const [ok = 0, redirected = 0, refused = 0, failed = 0] = row.slice(first + 1, first + 5).map(Number);
    const slots = found.getOrInsertComputed(service, () => new Map());
    const { responses = 0, errors = 0 } = slots.get(Number(slot)) ?? {};
    slots.set(Number(slot), { responses: responses + ok + redirected + refused + failed, errors: errors + failed });
  }
  return found;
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
