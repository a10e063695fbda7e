// Basic authentication at the ingress.
//
// A password hash is slow on purpose, and the proxy serves nobody else while it calculates one. So it remembers the headers that have passed, as
// SHA-256 digests in memory, and limits the number of failed attempts per client. The failed attempts of all clients also share one budget of
// CPU time. Correct passwords are not charged, because all clients log in again after a reload.
import type { HostRule } from "./table.ts";

/** The hashes that lua/logins.lua checks. */
export const LOGIN_MAP = "logins.map";
/** A client that has failed this often in ten seconds gets status 429. */
const FAILURES_MAX = 10;
/**
 * No further password is checked while failed attempts have used this many milliseconds more than their share. Clients that have failed in the
 * last minute are stopped first, which leaves room for the others to log in.
 */
const DEBT_MAX_MS = { afterFailure: 400, otherwise: 1_000 } as const;

export type Logins = NonNullable<HostRule["logins"]>;

/** crypt(3), which HAProxy calls, lacks Apache's own two formats. */
const needsScript = ({ hash }: Logins[number]): boolean => /^(?:\$apr1\$|\{SHA\})/.test(hash);

/** Returns the lines of {@link LOGIN_MAP} for one list. */
export const formatLoginEntries = (list: number, logins: Logins): string[] =>
  logins.filter(needsScript).map(({ user, hash }) => `${list}:${user} ${hash}\n`);

/** Returns the section with the other users of one list. */
function formatUserList(logins: Logins, list: number): string {
  const users = logins
    .filter((login) => !needsScript(login))
    .map(({ user, hash }) => `  user ${user} password ${hash}\n`);
  return `userlist list-${list}\n${users.join("")}`;
}

/** The tables of {@link formatLoginRules}. A reload empties them, so a password that was changed stops working at once. */
const LOGIN_TABLES = `backend known-logins
  stick-table type binary len 32 size 16k expire 1h store gpt0
backend failed-logins
  stick-table type ipv6 size 64k expire 1m store gpc0,gpc0_rate(10s)
`;

/** Returns the sections that {@link formatLoginRules} refers to. */
export const formatLoginSections = (lists: readonly Logins[]): string =>
  lists.length === 0 ? "" : LOGIN_TABLES + lists.map(formatUserList).join("");

/** Returns the rules that ask for a password which is in all lists that `txn.logins` names. */
export function formatLoginRules(lists: readonly Logins[]): string {
  if (lists.length === 0) return "";
  const verify = (_: Logins, list: number) =>
    `  http-request set-var(txn.failed) int(1) if is-unknown !has-failed { var(txn.logins) -m sub ,${list}, } !{ lua.has_password(${list}) -m str true } !{ http_auth(list-${list}) }\n`;
  const client = "var(txn.client),ipmask(32,64)";
  const refuse = "http-request return status 429 hdr retry-after 10 if is-unknown";
  return `  acl needs-login var(txn.logins) -m len gt 1
  acl has-login var(txn.login) -m found
  acl is-unknown var(txn.unknown) -m found
  acl has-failed var(txn.failed) -m found
  http-request set-var(txn.login) req.fhdr(authorization),concat(:,txn.logins),sha2(256) if needs-login
  http-request set-var(txn.unknown) int(1) if has-login !{ var(txn.login),table_gpt0(known-logins) -m int 1 }
  ${refuse} { ${client},table_gpc0_rate(failed-logins) ge ${FAILURES_MAX} }
  http-request lua.start-hashing if is-unknown
  ${refuse} !{ var(txn.debt) -m int lt ${DEBT_MAX_MS.otherwise} }
  ${refuse} { var(txn.debt) -m int ge ${DEBT_MAX_MS.afterFailure} } { ${client},table_gpc0(failed-logins) gt 0 }
${lists.map(verify).join("")}\
  http-request lua.charge-hashing if has-failed
  http-request track-sc2 ${client} table failed-logins if has-failed
  http-request sc-inc-gpc0(2) if has-failed
  http-request auth realm Restricted if has-failed || needs-login !has-login
  http-request track-sc2 var(txn.login) table known-logins if has-login
  http-request sc-set-gpt0(2) 1 if is-unknown
`;
}
