import type { ServiceView } from "@keelson/service-records/core";
import { specsOf } from "@keelson/service-records/schemas";
import { listHostRules } from "./host-rules.ts";

/** Returns `Certificate=` by host: a secret, `none`, or undefined for ACME. Services may share a host, and a secret of one counts for all. */
function sourcesOf(view: ServiceView): Map<string, string | undefined> {
  const sources = new Map<string, string | undefined>();
  for (const record of view.all("service", (name) => view.listedService(name)).values()) {
    for (const { settings } of specsOf(record).toReversed())
      for (const { host } of settings.hosts) sources.set(host, sources.get(host) ?? settings.certificate);
  }
  return sources;
}

/** Returns the contents with the certificates of the ingress, by host. */
export function certificateContents(view: ServiceView): Map<string, string> {
  const pairs = [...sourcesOf(view)].flatMap(([host, source]) => {
    const content =
      source === undefined ? view.get("certificate", host)?.issued?.content : view.get("secret", source)?.content;
    return content === undefined || source === "none" ? [] : [[host, content] as const];
  });
  return new Map(pairs.sort(([a], [b]) => (a < b ? -1 : 1)));
}

/** Returns the hosts that need a certificate by ACME. HTTP-01 proves no wildcard, address or local name. */
export function acmeHosts(view: ServiceView): string[] {
  const sources = sourcesOf(view);
  // The first host may wait for its deploy, and port 80 is closed until then.
  if (sources.size === 0 || listHostRules(view.listedServices()).length === 0) return [];
  return [...sources].flatMap(([host, source]) =>
    source === undefined && /^[^*]+\.(?!localhost$|\d+$)[^.]+$/.test(host) ? host : [],
  );
}
