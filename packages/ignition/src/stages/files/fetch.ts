import { formatConfig, readConfig } from "../../core/config.ts";
import { merge } from "../../core/merge.ts";
import { formatFinding } from "../../core/report.ts";
import { CONFIG, type Config, type Resource } from "../../core/schema.ts";
import { complete } from "../../core/shape.ts";
import { LATEST_MINOR } from "../../core/source.ts";
import { ContentError, nameOf } from "./content.ts";
import { type ApplyOptions, openContents } from "./files.ts";

/** Configurations that lead to others: more are a circle. */
const DEPTH_MAX = 16;

interface FetchOptions extends Pick<ApplyOptions, "signal" | "log"> {
  /** If set, it is called for each configuration that is not embedded, which then counts as empty. */
  readonly skipDownload?: () => void;
}

/** Returns the configuration with everything that it merges or that replaces it. */
export async function fetchConfig(config: Config, options: FetchOptions): Promise<Config> {
  const whole = await follow(config, config.ignition, options, 0);
  return whole === config ? config : checked(whole);
}

/**
 * Follows the references of a configuration.
 *
 * @param settings proxies, CAs and timeouts for them. A configuration that is merged extends those of its parent.
 */
async function follow(
  config: Config,
  settings: Config["ignition"],
  options: FetchOptions,
  depth: number,
): Promise<Config> {
  const { replace, merge: children } = config.ignition.config;
  const hasReplacement = (replace.source ?? "") !== "";
  if (!hasReplacement && children.length === 0) return config;
  if (depth === DEPTH_MAX) throw new ContentError(`more than ${DEPTH_MAX} configurations lead to each other`);
  const read = async (resource: Resource, ignition: Config["ignition"]): Promise<Config> => {
    if (options.skipDownload !== undefined && !resource.source?.startsWith("data:")) {
      options.skipDownload();
      return complete(CONFIG);
    }
    using contents = await openContents({ ...config, ignition }, options);
    const name = nameOf(resource.source ?? "");
    options.log(`reading the configuration from ${name}`);
    const result = readConfig((await contents.read(resource)).toString());
    if (result.config !== undefined) return result.config;
    throw new ContentError(result.findings.map((finding) => formatFinding(finding, name)).join("\n"));
  };
  if (hasReplacement) {
    const next = await read(replace, settings);
    return await follow(next, next.ignition, options, depth + 1);
  }
  const { ignition } = config;
  let result: Config = { ...config, ignition: { ...ignition, config: { ...ignition.config, merge: [] } } };
  let shared = settings;
  for (const resource of children) {
    const child = await read(resource, shared);
    shared = merge(CONFIG.fields.ignition, shared, child.ignition);
    result = merge(CONFIG, result, await follow(child, shared, options, depth + 1));
  }
  return result;
}

/**
 * Returns a configuration that others are merged into, with the latest version, whose fields it may have.
 *
 * @throws ContentError they contradict each other
 */
function checked(merged: Config): Config {
  const config = { ...merged, ignition: { ...merged.ignition, version: `3.${LATEST_MINOR}.0` } };
  const text = formatConfig(config);
  const errors = readConfig(text).findings.filter(({ level }) => level === "error");
  if (errors.length === 0) return config;
  const messages = errors.map(({ message, place }) => `${message} (${subjectAt(text, place?.path ?? "")})`);
  throw new ContentError(`the merged configurations contradict each other: ${messages.join(", ")}`);
}

/** Returns the path or the name of what a configuration has at some keys, such as `storage.files.0`. */
function subjectAt(text: string, keys: string): string {
  let subject = keys;
  let at = JSON.parse(text) as Readonly<Record<string, unknown>> | undefined;
  for (const key of keys.split(".")) {
    at = at?.[key] as typeof at;
    const name = at?.["path"] ?? at?.["name"] ?? at?.["device"];
    if (typeof name === "string") subject = name;
  }
  return subject;
}
