import { userInfo } from "node:os";
import type { CredentialStore } from "./auth-entry.ts";
import { defaultCertificateDirectories } from "./certificates.ts";
import { RegistryClient } from "./client.ts";
import { type CredentialPaths, defaultCredentialPaths, loadCredentials } from "./credentials.ts";
import { REGISTRY_CONFIG_DIRECTORIES, RegistryConfig } from "./mirrors.ts";
import { defaultRegistriesConfPaths } from "./registries-conf-files.ts";
import type { RetryPolicy } from "./session.ts";

/** Replacements for the registry settings of this machine. */
export interface MachineClientOptions {
  /** Home directory with credentials and registries.conf. Default: `HOME`, or that of /etc/passwd, since system services have no `HOME`. */
  readonly home?: string;
  /** Environment, which can name files with credentials and registries. Default: that of the process. */
  readonly environment?: NodeJS.ProcessEnv;
  /** Default: {@link defaultCredentialPaths}. */
  readonly credentials?: CredentialPaths;
  /** Credentials that count before those of the machine's files. */
  readonly extraCredentials?: CredentialStore;
  /** Default: {@link REGISTRY_CONFIG_DIRECTORIES} and registries.conf, which is not read if this is set. */
  readonly registryDirectories?: readonly string[];
  readonly retry?: RetryPolicy;
}

/** Returns a client with the credentials, mirrors and certificates of this machine. */
export async function openMachineClient(options: MachineClientOptions): Promise<RegistryClient> {
  const {
    environment = process.env,
    home = findHome(environment),
    credentials,
    extraCredentials,
    registryDirectories,
    retry,
  } = options;
  const config = await RegistryConfig.loadForPulls(
    registryDirectories ?? REGISTRY_CONFIG_DIRECTORIES,
    registryDirectories === undefined ? defaultRegistriesConfPaths(home, environment) : undefined,
  );
  const { credentialHelpers } = config;
  const stored = await loadCredentials({
    ...(credentials ?? defaultCredentialPaths(home, environment)),
    ...(credentialHelpers === undefined ? {} : { credentialHelpers }),
  });
  return new RegistryClient({
    credentials: {
      find: async (...wanted) => (await extraCredentials?.find(...wanted)) ?? (await stored.find(...wanted)),
    },
    config,
    certificateDirectories: defaultCertificateDirectories(home),
    retry,
  });
}

/** Returns the home directory of the user, if there is one. */
export function findHome(environment: NodeJS.ProcessEnv): string | undefined {
  const { HOME } = environment;
  if (HOME !== undefined && HOME !== "") return HOME;
  try {
    return userInfo().homedir;
  } catch {
    return undefined; // the user is not in /etc/passwd
  }
}
