import { ProxyError, type Traffic } from "./port.ts";

/** Sums the statistics of the backends on the callers' side, by service. Source: HAProxy's management guide, "CSV format". */
export function parseTraffic(csv: string): Map<string, Traffic> {
  const [head = [], ...rows] = csv.split("\n").map((line) => line.split(","));
  if (!head.includes("stot")) throw new ProxyError("HAProxy has no statistics");
  const field = (row: readonly string[], name: string) => Number(row[head.indexOf(name)]) || 0;
  const sum = (some: readonly string[][], valueOf: (row: string[]) => number) =>
    some.reduce((total, row) => total + valueOf(row), 0);
  const found = new Map<string, Traffic>();
  for (const [service, own] of Map.groupBy(rows, ([backend = ""]) => /^(?:to|get)-(.+)-\w+$/.exec(backend)?.[1])) {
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
