import { isRegistryHost } from "@keelson/oci";
import { parse } from "smol-toml";
import * as z from "zod";
import { RegistryConfigError } from "./errors.ts";

const location = z
  .string()
  .max(512)
  .refine((text) => !/^https?:\/\//.test(text), "must not be a URL: leave out http:// or https://")
  .transform((text) => text.replace(/\/+$/, ""));
const endpoint = z.object({ location: location.default(""), insecure: z.boolean().default(false) });
const mirror = endpoint.extend({ "pull-from-mirror": z.enum(["all", "digest-only", "tag-only", ""]).default("") });
const registry = endpoint.extend({
  prefix: location.default(""),
  blocked: z.boolean().default(false),
  mirror: z.array(mirror).default([]),
  "mirror-by-digest-only": z.boolean().default(false),
});
const hosts = z.array(location.refine(isRegistryHost, "must be host[:port]"));
const oldList = z.object({ registries: z.array(location).default([]) }).optional();
const fileSchema = z.object({
  registry: z.array(registry).default([]),
  "unqualified-search-registries": hosts.optional(),
  "credential-helpers": z.array(z.string()).optional(),
  "short-name-mode": z.enum(["enforcing", "permissive", "disabled", ""]).default(""),
  aliases: z.record(z.string(), z.string()).default({}),
  /** Version 1 of the format. */
  registries: z.object({ search: oldList, insecure: oldList, block: oldList }).optional(),
});

/** A `[[registry]]` table. */
export type ConfRegistry = z.infer<typeof registry>;

/** Settings of registries.conf and its drop-in files. */
export interface RegistriesConf {
  /** Settings of registries, by prefix. */
  readonly registries: ReadonlyMap<string, ConfRegistry>;
  /** Undefined if no file has the setting. */
  readonly search: readonly string[] | undefined;
  readonly isEnforcing: boolean | undefined;
  /** Names of credential helpers; `containers-auth.json` stands for the files with credentials. */
  readonly credentialHelpers: readonly string[] | undefined;
  /** Full names by short name. */
  readonly aliases: ReadonlyMap<string, string>;
}

export const EMPTY_REGISTRIES_CONF: RegistriesConf = {
  registries: new Map(),
  search: undefined,
  isEnforcing: undefined,
  credentialHelpers: undefined,
  aliases: new Map(),
};

/**
 * Parses a file. Unknown settings are ignored. containers-registries.conf(5)
 *
 * @throws RegistryConfigError with the name of the file
 */
export function parseRegistriesConf(text: string, path: string): RegistriesConf {
  const fail = (why: string) => new RegistryConfigError(`${path}: ${why}`, { path });
  let value: unknown;
  try {
    value = parse(text);
  } catch (error) {
    const { line, message } = error as Error & { line?: number };
    const [why = ""] = message.replace(/^Invalid TOML document: /, "").split("\n", 1);
    throw fail(`line ${line}: ${why}`);
  }
  const result = fileSchema.safeParse(value);
  if (!result.success) throw fail(z.prettifyError(result.error));
  const { registry: list, aliases, registries: old, "short-name-mode": mode } = result.data;
  const search = result.data["unqualified-search-registries"];
  if (old !== undefined && (list.length > 0 || search !== undefined)) throw fail("mixes version 1 and 2 of the format");
  const registries = new Map<string, ConfRegistry>();
  for (const one of [...list, ...fromVersion1(old)]) {
    const prefix = one.prefix || one.location;
    const problem = problemOf({ ...one, prefix });
    if (problem !== undefined) throw fail(problem);
    // As in podman, the first of two tables with one prefix counts, and they must agree on the security.
    const first = registries.get(prefix);
    if (first !== undefined && (first.blocked !== one.blocked || first.insecure !== one.insecure)) {
      throw fail(`${JSON.stringify(prefix)} has two tables that differ in "blocked" or "insecure"`);
    }
    if (first === undefined) registries.set(prefix, { ...one, prefix });
  }
  for (const [name, full] of Object.entries(aliases)) {
    // Both without a tag or digest, which an alias gets from the name that the user writes.
    if (!isAlias(name, full)) throw fail(`the alias ${JSON.stringify(name)} must be a short name for a full one`);
  }
  return {
    registries,
    search: search ?? old?.search?.registries,
    isEnforcing: mode === "" ? undefined : mode === "enforcing",
    credentialHelpers: result.data["credential-helpers"],
    aliases: new Map(Object.entries(aliases)),
  };
}

/** Reports whether a name has no registry. `docker://` names are always on Docker Hub. */
export function isShort(text: string): boolean {
  if (text.startsWith("docker://")) return false;
  const slash = text.indexOf("/");
  return slash < 0 || !/[.:]|^localhost$/i.test(text.slice(0, slash));
}

function isAlias(name: string, full: string): boolean {
  const [host = "", ...path] = full.split("/");
  const isFull = path.length > 0 && !isShort(full) && isRegistryHost(host) && !/[:@]/.test(path.join("/"));
  return isShort(name) && !/[:@]/.test(name) && (full === "" || isFull);
}

function fromVersion1(old: z.infer<typeof fileSchema>["registries"]): ConfRegistry[] {
  const [insecure, block] = [old?.insecure?.registries ?? [], old?.block?.registries ?? []];
  return [...new Set([...block, ...insecure])].map((name) =>
    registry.parse({ location: name, insecure: insecure.includes(name), blocked: block.includes(name) }),
  );
}

function problemOf({ prefix, location: place, mirror: mirrors, ...one }: ConfRegistry): string | undefined {
  const name = JSON.stringify(prefix);
  if (prefix === "") return "a [[registry]] has neither prefix nor location";
  if (prefix.startsWith("*.")) {
    if (/[/@:]/.test(prefix)) return `${name}: a prefix with a wildcard has the form *.example.com`;
  } else if (place === "") return `${name} has no location`;
  for (const text of [prefix.replace(/^\*\./, ""), place, ...mirrors.map((m) => m.location)]) {
    const isEmptyMirror = text === "" && text !== place;
    const host = text.split("/", 1)[0] ?? "";
    if (isEmptyMirror || (text !== "" && !isRegistryHost(host) && !isRegistryHost(host.replace(/[:@].*$/, "")))) {
      return `${name}: ${JSON.stringify(text)} does not begin with a host`;
    }
  }
  if (one["mirror-by-digest-only"] && mirrors.some((m) => m["pull-from-mirror"] !== "")) {
    return `${name} sets both mirror-by-digest-only and pull-from-mirror`;
  }
  return undefined;
}

/** Adds the settings of a drop-in file: they replace those of the same name, prefix or alias. An empty alias removes one. */
export function mergeRegistriesConf(base: RegistriesConf, added: RegistriesConf): RegistriesConf {
  const aliases = new Map([...base.aliases, ...added.aliases]);
  for (const [name, full] of added.aliases) if (full === "") aliases.delete(name);
  return {
    registries: new Map([...base.registries, ...added.registries]),
    search: added.search ?? base.search,
    isEnforcing: added.isEnforcing ?? base.isEnforcing,
    credentialHelpers: added.credentialHelpers ?? base.credentialHelpers,
    aliases,
  };
}
