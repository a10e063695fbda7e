// Load balancers and uptime monitors poll a health path, often more frequently than visitors ask for pages. The proxy
// counts these probes for each service, so that their answers cannot hide that the pages fail.
import type { ProxiedService } from "./table.ts";

/** The requests for a service's health paths, and those of them that got a status below 500. Both are totals. */
export interface Probes {
  readonly requests: number;
  readonly answered: number;
}

export const PROBE_TABLE = "probes";
export const PROBE_SECTION = `backend ${PROBE_TABLE}
  stick-table type string len 128 size 64k store gpc0,http_req_cnt
`;

/** A service whose health check is a command has no `HealthPath=`, but is usually polled at one of these paths. */
const USUAL_PATHS = ["/health", "/healthz", "/healthcheck", "/livez", "/readyz", "/ping", "/up"];

/**
 * Returns the settings with which a backend counts probes. The front page is left out even if it is the health path,
 * because visitors ask for it too. A WebSocket needs the same counter slot for the table `upgraded`.
 */
export function listProbeSettings({ name, healthPath }: Pick<ProxiedService, "name" | "healthPath">): string[] {
  const paths = new Set(USUAL_PATHS);
  const own = healthPath?.split("?")[0];
  if (own !== undefined && own !== "/") paths.add(own);
  const isProbe = `{ path ${[...paths].join(" ")} } !{ req.hdr(upgrade) -m found }`;
  return [
    `http-request track-sc1 str(${name}) table ${PROBE_TABLE} if ${isProbe}`,
    "http-response sc-inc-gpc0(1) if { status lt 500 }",
  ];
}

/** Returns the probes by service, from a text that contains the output of `show table`. */
export function parseProbes(text: string): Map<string, Probes> {
  const found = new Map<string, Probes>();
  for (const [, service, answered, requests] of text.matchAll(/^\S+: key=(\S+) .* gpc0=(\d+) http_req_cnt=(\d+)/gm))
    if (service !== undefined) found.set(service, { requests: Number(requests), answered: Number(answered) });
  return found;
}
