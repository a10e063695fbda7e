import type { Config, Resource } from "../schema.ts";
import type { Context } from "./context.ts";
import { parseAddress, sourceProblem } from "./urls.ts";

const HASH_DIGITS: Readonly<Record<string, number>> = { sha256: 64, sha512: 128 };

/** Checks where content comes from, how it is compressed and its hash. */
export function checkResource(resource: Resource, context: Context): void {
  const { source, compression, httpHeaders, verification } = resource;
  const { minor } = context;
  if (compression !== undefined && compression !== "" && compression !== "gzip") {
    context.check(resource, "compression", "invalid compression method");
  }
  if (verification.hash !== undefined) {
    const problem = source === undefined ? "source must be specified if verification is specified" : undefined;
    context.check(verification, "hash", problem ?? hashProblem(verification.hash, minor));
  }
  if (source !== undefined && source !== "") context.check(resource, "source", sourceProblem(source, minor));
  if (httpHeaders.length === 0) return;
  const scheme = parseAddress(source ?? "")?.scheme;
  if (scheme === undefined || source === undefined || source === "")
    context.check(resource, "httpHeaders", "unable to parse url");
  else if (scheme !== "http" && scheme !== "https")
    context.check(resource, "httpHeaders", "cannot use HTTP headers with this source scheme");
  for (const header of httpHeaders) {
    if (header.name === "") context.check(header, "name", "HTTP header name can't be empty");
    if (header.value === "") context.check(header, "value", "unable to parse HTTP header");
  }
}

function hashProblem(hash: string, minor: number): string | undefined {
  const [, algorithm = "", sum] = /^([^-]*)-(.*)$/s.exec(hash) ?? [];
  if (sum === undefined) return "malformed hash specifier";
  const digits = algorithm === "sha256" && minor === 0 ? undefined : HASH_DIGITS[algorithm];
  if (digits === undefined) return "unrecognized hash function";
  return sum.length === digits ? undefined : "incorrect size for hash sum";
}

/** Checks the section `ignition`: other configurations, CAs and proxies. */
export function checkIgnition({ ignition }: Config, context: Context): void {
  const { config, security, proxy } = ignition;
  const required = [...config.merge, ...security.tls.certificateAuthorities];
  for (const resource of required) {
    if ((resource.source ?? "") === "" && context.minor > 0) context.check(resource, undefined, "source is required");
  }
  for (const resource of [...required, config.replace]) checkResource(resource, context);
  for (const name of ["httpProxy", "httpsProxy"] as const) {
    const url = proxy[name];
    if (url === undefined) continue;
    const scheme = parseAddress(url)?.scheme;
    if (scheme === undefined) context.check(proxy, name, "unable to parse url");
    else if (scheme !== "http" && scheme !== "https") context.check(proxy, name, "proxies must be http(s)");
    else if (scheme === "http" && name === "httpsProxy")
      context.warn(proxy, name, "insecure plaintext HTTP proxy specified for HTTPS resources");
  }
}
