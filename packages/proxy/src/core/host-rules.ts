// What the ingress does with a request before it passes it on: allow lists, redirects, passwords, maintenance pages and prefixes, in this order.
//
// rules.map gives a request the number of its rule, in `txn.rule`. The restrictions that apply are those of the rule in `txn.guard`. That is
// usually the same rule. But an application may read `/ADMIN`, `//admin` or `/%61dmin` as `/admin`, so these paths get the restrictions of `/admin`.
// All files of this module are read only at a reload. A request therefore never meets a mixture of old and new rules.
import {
  formatLoginEntries,
  formatLoginRules,
  formatLoginScript,
  formatUserList,
  LOGIN_MAP,
  LOGIN_SCRIPT,
  LOGIN_TABLES,
} from "./logins.ts";
import { type HostRule, hasActions, type Ingress } from "./table.ts";

/** A rule with its number, and with the number of the first rule that has the same service and host. */
interface NumberedRule extends HostRule {
  readonly number: number;
  readonly site: number;
}

const isRestricted = ({ allowedClients, logins }: HostRule): boolean => (allowedClients ?? logins) !== undefined;
const namePage = (service: string): string => `maintenance-${service}.html`;
/** Keeps HAProxy from reading a percent sign as the start of a variable. */
const escapeFormat = (text: string): string => text.replaceAll("%", "%%");

/** Returns no rules if none has actions, so that new hosts need no reload then. */
function numberRules({ hosts = [] }: Partial<Ingress> = {}): NumberedRule[] {
  const sites = new Map<string, number>();
  return (hosts.some(hasActions) ? hosts : []).map((rule, number) => ({
    ...rule,
    number,
    site: sites.getOrInsert(`${rule.service} ${rule.host}`, number),
  }));
}

/** Returns the files that the rules read, by name. */
export function listRuleFiles(ingress: Ingress | undefined, directory: string): Record<string, string> {
  const rules = numberRules(ingress);
  const pages = Object.entries(ingress?.maintenance ?? {}).map(([service, { page }]) => [namePage(service), page]);
  return {
    "rules.map": rules
      .map(({ host, prefix, number, site }) => `${host}${prefix}/ ${number}:${site}:${prefix.length}\n`)
      .join(""),
    [LOGIN_MAP]: rules.flatMap(({ number, logins = [] }) => formatLoginEntries(number, logins)).join(""),
    [LOGIN_SCRIPT]: formatLoginScript(directory),
    ...Object.fromEntries(pages),
  };
}

/** Returns the sections that the rules refer to. */
export function formatRuleSections(ingress: Ingress | undefined): string {
  const lists = numberRules(ingress).flatMap(({ number, logins }) =>
    logins === undefined ? [] : formatUserList(number, logins),
  );
  return lists.length === 0 ? "" : LOGIN_TABLES + lists.join("");
}

/** Returns the rules for the frontend. It must have set `txn.host`, `txn.wildcard`, `txn.path`, `txn.route` and `txn.client`. */
export function formatHostRules(ingress: Ingress | undefined, directory: string): string {
  const rules = numberRules(ingress);
  const lookUp = (name: string) =>
    `  http-request set-var(txn.entry) var(${name}),concat(,txn.path,/),map_beg(${directory}/rules.map)\n`;
  const numbering = `${lookUp("txn.wildcard")}${lookUp("txn.host")}\
  http-request set-var(txn.rule) var(txn.entry),field(1,:),add(0)
  http-request set-var(txn.guard) var(txn.rule)
`;
  return [
    rules.length === 0 ? "" : numbering,
    formatSpellingRules(rules),
    ...rules.map(formatAllowList),
    ...rules.map(formatRedirect),
    formatLoginRules(rules.flatMap(({ number, logins }) => (logins === undefined ? [] : number))),
    formatMaintenance(ingress, directory),
    ...rules.map(formatStripping),
  ].join("");
}

/** Chooses `txn.guard` on sites with several rules. A path with `..` could lead from one rule into another, and no browser sends one. */
function formatSpellingRules(rules: readonly NumberedRule[]): string {
  const sites = Map.groupBy(rules, ({ site }) => site)
    .values()
    .filter((same) => same.length > 1);
  const restricted = [...sites]
    .flat()
    .filter(isRestricted)
    .sort((a, b) => a.prefix.length - b.prefix.length);
  if (restricted.length === 0) return "";
  const isOnSite = (site: number) => `var(txn.entry),field(2,:) -m str ${site}`;
  const marks = [...new Set(restricted.map(({ site }) => `  acl is-divided ${isOnSite(site)}\n`))];
  const guards = restricted
    .filter(({ prefix }) => prefix !== "")
    .map(
      ({ number, site, prefix }) =>
        `  http-request set-var(txn.guard) int(${number}) if { ${isOnSite(site)} } { var(txn.entry),field(3,:) -m int lt ${prefix.length} } { var(txn.plain) -m beg ${spellPlainly(prefix)} }\n`,
    );
  return String.raw`${marks.join("")}  http-request set-var(txn.plain) "path,url_dec,regsub(';[^/]*','',g),regsub('[/\\x5c]+',/,g),lower" if is-divided
  http-request deny status 400 if is-divided !{ var(txn.plain) -m found } || is-divided { path -m sub %00 }
  http-request deny status 400 if { var(txn.plain) -m reg '/[.][.]?(/|$)' }
${guards.join("")}`;
}

/** Returns a prefix as `txn.plain` would have it, with every escaped byte in HAProxy's own notation. */
const spellPlainly = (prefix: string): string =>
  prefix
    .replaceAll(/%([46][1-9a-f]|[57][0-9a])/gi, (_, hex: string) => String.fromCodePoint(Number.parseInt(hex, 16)))
    .toLowerCase()
    .replaceAll(/%(?!00)([0-9a-f]{2})/g, String.raw`\x$1`);

const formatNetworks = (acl: string, networks: readonly string[]): string =>
  [`  acl ${acl} always_false\n`, ...networks.map((network) => `  acl ${acl} var(txn.client) -m ip ${network}\n`)].join(
    "",
  );

function formatAllowList({ number, allowedClients }: NumberedRule): string {
  if (allowedClients === undefined) return "";
  return `${formatNetworks(`allowed-${number}`, allowedClients)}  http-request deny status 403 if { var(txn.guard) -m int ${number} } !allowed-${number}\n`;
}

function formatRedirect({ number, prefix, redirect }: NumberedRule): string {
  if (redirect === undefined) return "";
  const location = `${escapeFormat(redirect.to)}%[pathq,bytes(${prefix.length})]`;
  return `  http-request redirect location ${location} code ${redirect.status} if { var(txn.rule) -m int ${number} }\n`;
}

function formatMaintenance(ingress: Ingress | undefined, directory: string): string {
  const rules = Object.entries(ingress?.maintenance ?? {}).map(([service, { exempt }]) => {
    const condition = `if { var(txn.route) -m str ${service}-h0 } !exempt-${service}`;
    const response = `status 503 content-type 'text/html; charset=utf-8' file ${directory}/${namePage(service)} hdr retry-after 60 hdr cache-control no-store`;
    return `${formatNetworks(`exempt-${service}`, exempt)}  http-request return ${response} ${condition}\n`;
  });
  return rules.join("");
}

/** Each rule starts from the original path, so the longest prefix, which comes last, decides. */
function formatStripping({ number, stripPrefixes = [] }: NumberedRule): string {
  const rules = stripPrefixes
    .filter((prefix) => prefix !== "")
    .sort((a, b) => a.length - b.length)
    .map((prefix) => {
      const condition = `if { var(txn.rule) -m int ${number} } { var(txn.path),concat(/) -m beg ${prefix}/ }`;
      return `  http-request set-header x-forwarded-prefix ${escapeFormat(prefix)} ${condition}
  http-request set-path /%[var(txn.path),bytes(${prefix.length + 1})] ${condition}
`;
    });
  return rules.join("");
}
