import { type CredentialStore, decodeEntry, fieldsOf, textOf } from "./auth-entry.ts";
import { askHelper } from "./credential-helper.ts";
import { hostOf, keysOf, normaliseKey, readLoginFile } from "./credentials-file.ts";

/**
 * Reads a file of `podman login`, `skopeo login` or `docker login`. An entry is decoded when its registry is asked, so that a broken one
 * disturbs no other. containers-auth.json(5)
 */
export async function readAuthFile(path: string, env: NodeJS.ProcessEnv): Promise<CredentialStore> {
  const file = await readLoginFile(path);
  const isMissing = file === undefined && env["REGISTRY_AUTH_FILE"] === path;
  const problem = isMissing ? `${path}, which REGISTRY_AUTH_FILE names, is missing or empty` : file;
  if (typeof problem === "string") return { find: () => ({ kind: "unusable", problems: [problem] }) };
  return decodeAuthFile(file, path, env);
}

/** Returns the credentials in the parsed content of such a file. `path` names it in messages. */
export function decodeAuthFile(file: unknown, path: string, env: NodeJS.ProcessEnv): CredentialStore {
  // Docker's old format has the entries at the top.
  const isLegacy = path.endsWith(".dockercfg");
  const top = fieldsOf(file);
  const auths = new Auths((isLegacy ? file : top?.["auths"]) ?? {}, path);
  const helpers = new Map(
    Object.entries(top?.["credhelpers"] ?? {}).map(([key, name]) => [normaliseKey(key), textOf(name)]),
  );
  const common = isLegacy ? "" : textOf(top?.["credsstore"]);
  return {
    async find(registry, repository, signal) {
      const ask = (name: string) => askHelper(name, registry, { env, signal, path });
      const own = helpers.get(registry) ?? "";
      if (own !== "") return await ask(own);
      const found = auths.find(registry, repository);
      if (common === "" || (found !== undefined && found.kind !== "unusable")) return found;
      return (await ask(common)) ?? found;
    },
  };
}

/** The entries of `auths`. */
class Auths {
  readonly #path: string;
  readonly #byKey = new Map<string, [key: string, entry: unknown]>();
  /** Entries whose key is a URL with a path: podman uses them for the whole host. */
  readonly #byHost = new Map<string, [key: string, entry: unknown]>();

  constructor(auths: unknown, path: string) {
    this.#path = path;
    for (const [key, entry] of Object.entries(auths ?? {})) {
      const normal = normaliseKey(key);
      // A key that is written as the registry's name is preferred to a URL.
      if (!this.#byKey.has(normal) || !key.includes("://")) this.#byKey.set(normal, [key, entry]);
      const host = hostOf(key);
      if (host !== undefined && !this.#byHost.has(host)) this.#byHost.set(host, [key, entry]);
    }
  }

  find(registry: string, repository: string): ReturnType<typeof decodeEntry> {
    const keys = keysOf(registry, repository);
    const found = keys.map((key) => this.#byKey.get(key)).find((entry) => entry !== undefined);
    const [key, entry] = found ?? this.#byHost.get(registry) ?? [];
    return key === undefined ? undefined : decodeEntry(entry, `the login for ${key} in ${this.#path}`);
  }
}
