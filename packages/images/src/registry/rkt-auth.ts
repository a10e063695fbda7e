import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { Reader } from "@keelson/oci";
import type { CredentialStore, Credentials } from "./auth-entry.ts";
import { keysOf, normaliseKey, readLoginFile } from "./credentials-file.ts";

/**
 * Reads a directory with credentials in rkt's format. A file that cannot be used matters when a registry is asked for which no other has a login.
 * rkt Documentation/configuration.md "rktKind: auth, dockerAuth"
 */
export async function readRktDirectory(directory: string): Promise<CredentialStore> {
  const byHost = new Map<string, Credentials>();
  const problems: string[] = [];
  const names = await readdir(directory).catch(() => []);
  for (const name of names.filter((n) => n.endsWith(".json")).sort()) {
    const path = join(directory, name);
    const file = await readLoginFile(path);
    if (typeof file === "string") problems.push(file);
    if (typeof file !== "object") continue;
    try {
      const { hosts, credentials } = readRktFile(new Reader(path, file as never), path);
      for (const host of hosts) {
        const problem = `${host} has credentials in two files of ${directory}`;
        byHost.set(host, byHost.has(host) ? { kind: "unusable", problems: [problem] } : credentials);
      }
    } catch (error) {
      problems.push((error as Error).message);
    }
  }
  return {
    find(registry, repository) {
      const found = keysOf(registry, repository).map((key) => byHost.get(key));
      const unusable: Credentials | undefined = problems.length === 0 ? undefined : { kind: "unusable", problems };
      return found.find((login) => login !== undefined) ?? unusable;
    },
  };
}

/** Reads a file of kind `dockerAuth` for registries, or `auth` for domains, of which only type basic applies to registries. */
function readRktFile(reader: Reader, path: string): { hosts: string[]; credentials: Credentials } {
  const kind = reader.field("rktKind").string(64);
  const version = reader.field("rktVersion").string(16);
  if (version !== "v1") throw reader.field("rktVersion").fail('is not "v1"');
  const isDomains = kind === "auth" && reader.field("type").optionalString(64) === "basic";
  const field = reader.field("credentials");
  if (kind !== "dockerAuth" && !isDomains) return { hosts: [], credentials: { kind: "unusable", problems: [] } };
  return {
    hosts: reader
      .field(isDomains ? "domains" : "registries")
      .strings(1_000, 512)
      .map(normaliseKey),
    credentials: {
      kind: "basic",
      username: field.field("user").string(4096),
      password: field.field("password").string(4096),
      source: `the login in ${path}`,
    },
  };
}
