import { TrustError } from "./errors.ts";
import { isKeyId, type KeyId } from "./ids.ts";

/** Port of fleetd, which issues certificates. */
export const TRUST_PORT = 49153;
/** Id of the token with which the first machine and the operator recognize each other. */
export const FIRST_TOKEN = "first";

/** A host with a port, to which `node:net` can connect. */
export interface Address {
  readonly host: string;
  readonly port: number;
}

/** A line for the settings of a machine that joins. It admits a limited number of machines. */
export interface Token {
  readonly id: string;
  /** 16 random bytes in base64url. */
  readonly secret: string;
  /** The cluster's CA. The secret is sent only to a server whose certificate this key has signed. */
  readonly ca: KeyId;
  /** Machines that issue certificates. Empty for the first machine. */
  readonly servers: readonly Address[];
}

const VARIABLE = /^(?:export\s+)?KEELSON_JOIN\s*=\s*/;
const SECRET = /^[\w-]{22}$/;

/** Returns the text of a token: `keelson1.ID.SECRET.CA@10.0.0.11,10.0.0.12`. */
export function formatToken({ id, secret, ca, servers }: Token): string {
  const hosts = servers.map(formatAddress).join(",");
  return `keelson1.${id}.${secret}.${ca}${hosts === "" ? "" : `@${hosts}`}`;
}

/** Parses a token as people paste it: also with the name of its variable, quotes or a line break around it. @throws TrustError */
export function parseToken(text: string): Token {
  const bare = text
    .trim()
    .replace(VARIABLE, "")
    .replace(/^(["'])(.*)\1$/, "$2")
    .trim();
  const at = bare.indexOf("@");
  const [version = "", id = "", secret = "", ca = "", ...more] = (at < 0 ? bare : bare.slice(0, at)).split(".");
  // The messages never contain the text, which has the secret.
  if (!/^keelson\d+$/.test(version)) throw bad("it must begin with keelson1.; osctl token prints one");
  if (version !== "keelson1") throw bad(`it is of a newer version (${version}); update this machine first`);
  if (!/^(?:first|[0-9a-f]{8})$/.test(id) || !SECRET.test(secret) || !isKeyId(ca) || more.length > 0) {
    throw bad("a part of it is missing or damaged; copy the whole line that osctl token has printed");
  }
  return { id, secret, ca, servers: at < 0 ? [] : parseAddresses(bare.slice(at + 1)) };
}

/** Parses the token in a text that has other lines, too, such as the saved output of osctl. @throws TrustError */
export function findToken(text: string): Token {
  const [found = text, ...others] = new Set(
    text.replace(/^\s*#.*$/gm, "").match(/\bkeelson\d+\.(?:first|[0-9a-f]{8})\.[^\s"']*/g),
  );
  if (others.length > 0) throw bad("the file has several tokens; keep one");
  return parseToken(found);
}

/** Parses addresses with commas between them. The port may be missing. @throws TrustError */
export function parseAddresses(text: string): Address[] {
  return text
    .split(",")
    .map((one) => one.trim())
    .filter((one) => one !== "")
    .map(parseAddress);
}

export function formatAddress({ host, port }: Address): string {
  const name = host.includes(":") ? `[${host}]` : host;
  return port === TRUST_PORT ? name : `${name}:${port}`;
}

function parseAddress(text: string, index: number): Address {
  const [, v6, host, digits] = /^(?:\[([0-9a-f:.]+)\]|([\w.-]+))(?::(\d{1,5}))?$/i.exec(text) ?? [];
  // An IPv6 address without brackets has no port.
  const bare = /^[0-9a-f:.]*:[0-9a-f:.]*:[0-9a-f:.]*$/i.test(text) ? text : undefined;
  const name = bare ?? v6 ?? host;
  const port = digits === undefined ? TRUST_PORT : Number(digits);
  if (name === undefined || port < 1 || port > 65_535) {
    throw bad(`address ${index + 1} after the @ is damaged; write 10.0.0.11, [fd00::11]:${TRUST_PORT} or a name`);
  }
  return { host: name, port };
}

function bad(why: string): TrustError {
  return new TrustError("ERR_TOKEN", `this is not a usable token: ${why}`);
}
