// Turns the settings of services into the rules of the ingress.
import type { HostRule } from "@keelson/proxy/core";
import { routesOf } from "./names.ts";
import { LOGINS_MAX, SETTING_KEYS, type ServiceRecord, type Settings, type Spec } from "./schemas.ts";

type Scope = Settings["hosts"][number];

/** The settings that can be limited to one `Host=`. */
const SCOPED_FIELDS = ["redirects", "stripPrefixes", "logins", "allowedClients"] as const;
/** Maximum number of entries of such a setting, if each counts once for every host to which it applies. */
const ENTRIES_MAX = 1_000;

const isSame = (a: Scope, b: Scope): boolean => a.host === b.host && a.prefix === b.prefix;

/** Returns the entries of a setting that apply to one host, or undefined if there are none. */
function selectFor<Entry extends { scope?: Scope }>(host: Scope, entries: readonly Entry[] = []): Entry[] | undefined {
  const found = entries.filter(({ scope = host }) => isSame(scope, host));
  return found.length === 0 ? undefined : found;
}

function buildRule(service: string, host: Scope, settings: Settings): HostRule {
  const [redirect] = selectFor(host, settings.redirects) ?? [];
  return {
    ...host,
    service,
    allowedClients: selectFor(host, settings.allowedClients)?.map(({ network }) => network),
    logins: selectFor(host, settings.logins)?.map(({ user, hash }) => ({ user, hash })),
    redirect: redirect && { to: redirect.to, status: redirect.status },
    stripPrefixes: selectFor(host, settings.stripPrefixes)?.map(({ prefix }) => prefix),
  };
}

/**
 * Returns the rules of all services. While a deploy is under way, both revisions get requests. So a new restriction applies from its start, and one
 * that it removes stays until its end. A host that moves to another service also stays with the first one until then.
 */
export function listHostRules(records: readonly ServiceRecord[]): HostRule[] {
  const rules = new Map<string, HostRule>();
  for (const which of ["good", "wanted"] as const)
    for (const { name, [which]: spec } of records)
      for (const rule of spec?.settings.hosts.map((host) => buildRule(name, host, spec.settings)) ?? []) {
        const old = rules.get(rule.host + rule.prefix) ?? rule;
        const kept = { allowedClients: rule.allowedClients ?? old.allowedClients, logins: rule.logins ?? old.logins };
        if (old.service === name) rules.set(rule.host + rule.prefix, { ...rule, ...kept });
      }
  return [...rules.values()];
}

/** Returns a key whose rule could not take effect, and the reason. */
export function findIngressProblem({ settings, runtime }: Spec): [key: string, reason: string] | undefined {
  const { hosts, isGrpc, isSticky } = settings;
  for (const field of SCOPED_FIELDS) {
    const [key, entries] = [`${SETTING_KEYS[field]}=`, settings[field] ?? []];
    const stray = entries.find(({ scope }) => !hosts.some((host) => isSame(scope ?? host, host)));
    if (stray?.scope !== undefined) return [key, `needs Host=${stray.scope.host}${stray.scope.prefix}`];
    if (stray !== undefined) return [key, "needs Host=, because it applies only to requests through the ingress"];
    const count = entries.reduce((sum, { scope }) => sum + (scope === undefined ? hosts.length : 1), 0);
    const max = field === "logins" ? LOGINS_MAX : ENTRIES_MAX;
    if (count > max) return [key, `has ${count} entries for all hosts together, but at most ${max} are possible`];
  }
  const hasHttp = routesOf(runtime).some(({ id }) => id === "h0");
  if (!hasHttp && (isGrpc || isSticky))
    return [isGrpc ? "GRPC=" : "Sticky=", "needs an HTTP port, such as Port=8080/http"];
  if (isGrpc && runtime.healthPath !== undefined)
    return ["HealthPath=", "cannot be used with GRPC=true: use HealthCmd= with a program such as grpc_health_probe"];
  return undefined;
}
