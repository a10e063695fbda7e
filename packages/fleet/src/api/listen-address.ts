import { ConfigError } from "../errors.ts";

/** Where a socket listens: the options of Node's `listen`. */
export type Place =
  { readonly path: string } | { readonly host: string; readonly port: number } | { readonly fd: number };

/** An address of the API: `unix:///path`, `http://host:port`, `https://host:port`, or `fd:3` for a socket that systemd passed. */
export interface ListenAddress {
  readonly url: string;
  readonly place: Place;
  readonly isSecure: boolean;
}

/** @throws ConfigError */
export function parseListenAddress(text: string): ListenAddress {
  const fd = /^fd:(\d+)$/.exec(text);
  if (fd !== null) return { url: text, place: { fd: Number(fd[1]) }, isSecure: false };
  const bad = (why: string) => new ConfigError(`cannot listen on ${JSON.stringify(text)}: ${why}`, { url: text });
  const url = URL.parse(text);
  if (url === null) throw bad("expected unix:///path, http://host:port or https://host:port");
  if (url.protocol === "unix:") {
    if (url.host !== "" || url.pathname.length < 2) throw bad("a socket is written unix:///path");
    return { url: text, place: { path: decodeURIComponent(url.pathname) }, isSecure: false };
  }
  const isSecure = url.protocol === "https:";
  if (!isSecure && url.protocol !== "http:") throw bad("only unix, http and https are supported");
  if (url.pathname !== "/") throw bad("an address has no path");
  const host = url.hostname.replace(/^\[|\]$/g, "");
  return { url: text, place: { host, port: Number(url.port || (isSecure ? 443 : 80)) }, isSecure };
}
