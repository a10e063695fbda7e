import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { listOptional } from "@keelson/host/optional";
import { formatReference, type ImageReference, isRegistryHost } from "@keelson/oci";
import * as z from "zod";
import { confEndpoints, matchRegistry } from "./conf-endpoints.ts";
import { type Endpoint, endpoint } from "./endpoint.ts";
import { RegistryConfigError } from "./errors.ts";
import { EMPTY_REGISTRIES_CONF, type RegistriesConf } from "./registries-conf.ts";
import { loadRegistriesConf, type RegistriesConfPaths } from "./registries-conf-files.ts";
import { localNames, pullReferences } from "./short-names.ts";

export type { Endpoint, TlsMode } from "./endpoint.ts";

const tls = z.enum(["verify", "skip-verify", "off"]);
const location = z.string().min(1).max(255);
const fileSchema = z.strictObject({
  registries: z
    .array(
      z.strictObject({
        /** Prefix of image names, such as `docker.io`, `docker.io/library` or `quay.io/team/app`. */
        prefix: location,
        /** Actual location of these images. Default: the prefix. */
        location: location.optional(),
        tls: tls.optional(),
        blocked: z.boolean().optional(),
        mirrors: z
          .array(z.strictObject({ location, tls: tls.optional() }))
          .max(16)
          .default([]),
      }),
    )
    .max(1_000),
});

type RegistryRule = z.infer<typeof fileSchema>["registries"][number];

/** Directories with registry settings. A file in a later directory replaces one of the same name. */
export const REGISTRY_CONFIG_DIRECTORIES: readonly string[] = [
  "/usr/lib/keelson/registries.d",
  "/etc/keelson/registries.d",
  "/run/keelson/registries.d",
];

/**
 * Maps image names to hosts, by `*.json` files with `{"registries":[{"prefix","location","tls","blocked","mirrors"}]}` and by registries.conf.
 * The longest prefix counts; of two equal ones that of the JSON file. What either of them blocks stays blocked.
 */
export class RegistryConfig {
  readonly #rules: readonly RegistryRule[];
  readonly #conf: RegistriesConf;
  #problem: RegistryConfigError | undefined;

  /** @throws RegistryConfigError */
  constructor(
    rules: unknown = { registries: [] },
    where = "the registries' configuration",
    conf: RegistriesConf = EMPTY_REGISTRIES_CONF,
  ) {
    this.#conf = conf;
    const result = fileSchema.safeParse(rules);
    if (!result.success) throw new RegistryConfigError(`${where}: ${z.prettifyError(result.error)}`, { where });
    for (const rule of result.data.registries) checkRule(rule, where);
    this.#rules = result.data.registries;
  }

  /**
   * Reads the settings. The last file that has a prefix defines it.
   *
   * @throws RegistryConfigError with the name of the file
   */
  static async load(directories: readonly string[], conf?: RegistriesConfPaths): Promise<RegistryConfig> {
    const files = new Map<string, string>();
    for (const directory of directories) {
      const names = await listOptional(directory);
      for (const name of names.filter((n) => n.endsWith(".json"))) files.set(name, join(directory, name));
    }
    const rules = new Map<string, RegistryRule>();
    for (const name of [...files.keys()].sort()) {
      const path = files.get(name) ?? "";
      const config = new RegistryConfig(await readConfig(path), path);
      for (const rule of config.#rules) rules.set(rule.prefix, rule);
    }
    const loaded = conf === undefined ? EMPTY_REGISTRIES_CONF : await loadRegistriesConf(conf);
    return new RegistryConfig({ registries: [...rules.values()] }, undefined, loaded);
  }

  /** Like {@link load}, but a file that cannot be used is an error only when an image is to be pulled. */
  static async loadForPulls(directories: readonly string[], conf?: RegistriesConfPaths): Promise<RegistryConfig> {
    try {
      return await RegistryConfig.load(directories, conf);
    } catch (error) {
      if (!(error instanceof RegistryConfigError)) throw error;
      const result = new RegistryConfig();
      result.#problem = error;
      return result;
    }
  }

  /** Helpers of registries.conf that are asked for every login. */
  get credentialHelpers(): readonly string[] | undefined {
    return this.#conf.credentialHelpers;
  }

  /** Returns the images that a name may mean, in the order in which to pull them. @throws ImageReferenceError, RegistryConfigError */
  references(name: string): ImageReference[] {
    if (this.#problem !== undefined) throw this.#problem;
    return pullReferences(name, this.#conf);
  }

  /** Returns the names that an image may have in the store, in the order of precedence. */
  localNames(name: string): string[] {
    return localNames(name, this.#conf);
  }

  /** Returns the mirrors of an image, then its registry. @throws RegistryConfigError when the registry is blocked */
  endpoints(reference: ImageReference): Endpoint[] {
    if (this.#problem !== undefined) throw this.#problem;
    const name = `${reference.registry}/${reference.repository}`;
    const rule = this.#rules
      .filter((r) => name === r.prefix || name.startsWith(`${r.prefix}/`))
      .sort((a, b) => b.prefix.length - a.prefix.length)[0];
    const match = matchRegistry(this.#conf, reference);
    const blocked = rule?.blocked === true ? rule : match?.registry.blocked === true ? match.registry : undefined;
    if (blocked !== undefined) {
      throw new RegistryConfigError(`${formatReference(reference)}: the configuration blocks ${blocked.prefix}`);
    }
    if (match !== undefined && match.registry.prefix.length > (rule?.prefix.length ?? 0)) {
      return confEndpoints(match, reference);
    }
    const rest = rule === undefined ? "" : name.slice(rule.prefix.length);
    const mirrors = (rule?.mirrors ?? []).map((m) => endpoint(m.location + rest, m.tls, true));
    return [...mirrors, endpoint(rule === undefined ? name : (rule.location ?? rule.prefix) + rest, rule?.tls, false)];
  }
}

function checkRule(rule: RegistryRule, where: string): void {
  for (const place of [rule.prefix, rule.location ?? rule.prefix, ...rule.mirrors.map((m) => m.location)]) {
    const [host = "", ...path] = place.split("/");
    const isPathGood = path.every((part) => /^[a-z0-9]+(?:[._-]+[a-z0-9]+)*$/.test(part));
    if (!isRegistryHost(host) || !isPathGood) {
      throw new RegistryConfigError(`${where}: ${JSON.stringify(place)} is not host[:port][/path]`, { where });
    }
  }
}

async function readConfig(path: string): Promise<unknown> {
  try {
    // Without a byte order mark, which the parser refuses.
    return JSON.parse(new TextDecoder("utf-8", { fatal: true }).decode(await readFile(path)));
  } catch (cause) {
    throw new RegistryConfigError(`cannot read ${path}`, { path }, { cause });
  }
}
