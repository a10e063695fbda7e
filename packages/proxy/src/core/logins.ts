// Basic authentication at the ingress.
//
// A password hash is slow on purpose, and the proxy serves nobody else while it calculates one. So it remembers the headers that have passed, as
// SHA-256 digests in memory, and limits the number of failed attempts per client.
import type { HostRule } from "./table.ts";

export const LOGIN_SCRIPT = "logins.lua";
export const LOGIN_MAP = "logins.map";
/** A client that has failed this often in ten seconds gets status 429. */
const FAILURES_MAX = 10;

type Logins = NonNullable<HostRule["logins"]>;

/** crypt(3), which HAProxy calls, lacks Apache's own two formats. */
const needsScript = ({ hash }: Logins[number]): boolean => /^(?:\$apr1\$|\{SHA\})/.test(hash);

/** Returns the lines of {@link LOGIN_MAP} for one rule. */
export const formatLoginEntries = (rule: number, logins: Logins): string[] =>
  logins.filter(needsScript).map(({ user, hash }) => `${rule}:${user} ${hash}\n`);

/** Returns the section with the other users of one rule. */
export function formatUserList(rule: number, logins: Logins): string {
  const users = logins
    .filter((login) => !needsScript(login))
    .map(({ user, hash }) => `  user ${user} password ${hash}\n`);
  return `userlist rule-${rule}\n${users.join("")}`;
}

/** The tables of {@link formatLoginRules}. A reload empties them, so a password that was changed stops working at once. */
export const LOGIN_TABLES = `backend known-logins
  stick-table type binary len 32 size 16k expire 1h store gpt0
backend failed-logins
  stick-table type ipv6 size 64k expire 1m store gpc0_rate(10s)
`;

/** Returns the rules that ask for a password if `txn.guard` is one of some rule numbers. */
export function formatLoginRules(rules: readonly number[]): string {
  if (rules.length === 0) return "";
  const verify = (rule: number) =>
    `  http-request set-var(txn.passed) int(1) if is-unknown { var(txn.guard) -m int ${rule} } { http_auth(rule-${rule}) }\n`;
  return `${rules.map((rule) => `  acl needs-login var(txn.guard) -m int ${rule}\n`).join("")}\
  http-request set-var(txn.login) req.fhdr(authorization),concat(:,txn.guard),sha2(256) if needs-login
  http-request set-var(txn.passed) var(txn.login),table_gpt0(known-logins) if needs-login
  http-request set-var(txn.unknown) int(1) if { var(txn.login) -m found } !{ var(txn.passed) -m int 1 }
  acl is-unknown var(txn.unknown) -m found
  acl has-passed var(txn.passed) -m int 1
  http-request track-sc2 var(txn.client),ipmask(32,64) table failed-logins if is-unknown
  http-request return status 429 hdr retry-after 10 if is-unknown { sc2_gpc0_rate ge ${FAILURES_MAX} }
  http-request set-var(txn.passed) int(1) if is-unknown { lua.has_password -m str true }
${rules.map(verify).join("")}\
  http-request sc-inc-gpc0(2) if is-unknown !has-passed
  http-request auth realm Restricted if needs-login !has-passed
  http-request track-sc1 var(txn.login) table known-logins if is-unknown
  http-request sc-set-gpt0(1) 1 if is-unknown
`;
}

/** Returns the script with the fetch `lua.has_password`. `$apr1$` is FreeBSD's MD5-crypt with another prefix. */
export const formatLoginScript = (
  directory: string,
): string => `local hashes = Map.new("${directory}/${LOGIN_MAP}", Map._str)
local DIGITS = "./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"

local function encode(digest)
  local text = ""
  for _, group in ipairs({ { 1, 7, 13 }, { 2, 8, 14 }, { 3, 9, 15 }, { 4, 10, 16 }, { 5, 11, 6 }, { 12 } }) do
    local value = 0
    for _, position in ipairs(group) do value = value << 8 | digest:byte(position) end
    for _ = 0, #group do
      text = text .. DIGITS:sub((value & 63) + 1, (value & 63) + 1)
      value = value >> 6
    end
  end
  return text
end

local function calculate_apr1(txn, password, salt)
  local function md5(text) return txn.c:digest(text, "md5") end
  local text = password .. "$apr1$" .. salt .. md5(password .. salt .. password):rep(#password // 16 + 1):sub(1, #password)
  local length = #password
  while length > 0 do
    text = text .. (length & 1 == 1 and "\\0" or password:sub(1, 1))
    length = length >> 1
  end
  local digest = md5(text)
  for i = 0, 999 do
    local middle = (i % 3 > 0 and salt or "") .. (i % 7 > 0 and password or "")
    digest = md5(i % 2 == 1 and password .. middle .. digest or digest .. middle .. password)
  end
  return "$apr1$" .. salt .. "$" .. encode(digest)
end

core.register_fetches("has_password", function(txn)
  local user, password = txn.f:http_auth_user(), txn.f:http_auth_pass()
  local hash = user and hashes:lookup(txn:get_var("txn.guard") .. ":" .. user)
  if not hash or not password or #password == 0 or #password > 255 then return "false" end
  local salt = hash:match("^%$apr1%$([^$]+)")
  return tostring(hash == (salt and calculate_apr1(txn, password, salt) or "{SHA}" .. txn.c:base64(txn.c:sha1(password))))
end)
`;
