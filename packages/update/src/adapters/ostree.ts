import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { listOptional } from "@keelson/host/optional";
import type { Sysroot, SysrootPullOptions } from "@keelson/ostree";
import { parsePublicKey } from "@keelson/ostree/internal/keys";
import type { Target } from "../core/choose.ts";
import { withoutCredentials } from "../core/public-url.ts";
import { PullError, UpdatePortError } from "../errors.ts";
import type { BootPort, Deployer, Puller } from "../ports.ts";

const KEYS_MAX = 64;
/** Errors that a retry cannot fix: the commit must be published again, or the trusted keys changed. */
const FINAL = new Set(["ERR_OSTREE_BAD_SIGNATURE", "ERR_OSTREE_BAD_REF", "ERR_OSTREE_DOWNGRADE"]);

/** Options of {@link ostreePorts}. */
export interface OstreePortsOptions {
  readonly sysroot: () => Promise<Sysroot>;
  readonly boot: Pick<BootPort, "facts" | "listLagging">;
  /** URL of the archive repository, such as `http://updates.example/repo`. */
  readonly url: string;
  /** Directories with public keys `*.pub`, in base64 or PEM, one key per file. */
  readonly keyDirectories: readonly string[];
  /** Additional public keys in base64. */
  readonly trustedKeys?: readonly string[];
  /** Whether to accept commits that are not newer than the booted one. */
  readonly allowDowngrade: boolean;
  /** How much of a deployed tree is read back and compared with its commit. Default `full`. */
  readonly verify?: "full" | "sample";
  /** Options of the pull. */
  readonly pull?: Pick<SysrootPullOptions, "retries" | "parallel">;
}

/** Implements the agent's puller and deployer on `@keelson/ostree`. */
export function ostreePorts(options: OstreePortsOptions): { puller: Puller; deployer: Deployer } {
  const { sysroot, boot, url } = options;
  /** Returns the deployments of the boot entries, which a pull must keep. */
  const inUse = async (): Promise<string[]> => {
    const { booted, previous, armed } = await boot.facts();
    const lagging = (await boot.listLagging?.()) ?? [];
    return [booted.deployment, previous?.deployment, armed?.commit, ...lagging].filter((id) => id !== undefined);
  };
  const puller: Puller = {
    pull: async (target, { signal, onProgress }) => {
      const opened = await sysroot();
      const booted = opened.booted();
      try {
        const result = await opened.pull({
          ...options.pull,
          url,
          commit: target.commit,
          // The server could forge the order of releases, but not the time in a signed commit.
          ...(!options.allowDowngrade &&
            booted !== undefined && { notBeforeCommit: booted.checksum, mustBeNewer: true }),
          publicKeys: await readKeys(options.keyDirectories, options.trustedKeys),
          keep: [...(await inUse()), target.commit],
          signal,
          onProgress: ({ objects, objectsKnown, bytes }) =>
            onProgress({ objectsDone: objects, objectsTotal: objectsKnown, bytesReceived: bytes }),
        });
        checkVersion(target, result.version);
      } catch (error) {
        throw toPullError(error);
      }
    },
  };
  const stage = async (commit: string, signal?: AbortSignal): Promise<string> => {
    const opened = await sysroot();
    const origin = { url: withoutCredentials(url) };
    const kargs = opened.booted()?.kernelArgs ?? [];
    const { verify = "full" } = options;
    const staged = await opened.stage(commit, { origin, kargs, verify, signal });
    // Here it is refused before the machine is drained for it.
    await (await import("@keelson/boot")).checkDiskLayers(staged);
    return staged.id;
  };
  const deployer: Deployer = {
    stage: async (target, signal) => await stage(target.commit, signal),
    finalize: async (id) => {
      const opened = await sysroot();
      const found = opened.deployments().find((d) => d.id === id);
      if (found === undefined) throw new UpdatePortError(`there is no deployment ${id}`);
      // A deployment that was finished earlier has the /etc of that time, so it is deployed again.
      const ready = found.staged ? id : await stage(found.checksum);
      return (await opened.finalize(ready)).id;
    },
    cleanUp: async () => {
      await (await sysroot()).cleanup({ keep: await inUse() });
    },
  };
  return { puller, deployer };
}

/** Checks the version in the signed commit, since a server could offer an old commit under a new version. */
function checkVersion(target: Target, version: string | undefined): void {
  if (version === target.version) return;
  const is = version === undefined ? "names no version" : `is version ${version}`;
  throw new PullError(`refused commit ${target.commit}: it ${is}, but the server calls it ${target.version}`, true);
}

function toPullError(error: unknown): PullError {
  if (error instanceof PullError) return error;
  const code = (error as { code?: unknown } | null)?.code;
  const isFinal = typeof code === "string" && FINAL.has(code);
  return new PullError("the commit was not pulled", isFinal, { cause: error });
}

/** Returns the trusted keys, those of `*.pub` files included. @throws UpdatePortError without a key, and for a file that has none */
export async function readKeys(directories: readonly string[], trusted: readonly string[] = []): Promise<string[]> {
  const keys = [...trusted];
  for (const directory of directories) {
    const names = await listOptional(directory);
    for (const name of names.filter((n) => n.endsWith(".pub")).toSorted()) {
      const path = join(directory, name);
      try {
        const key = (await readFile(path, "utf8")).trim();
        parsePublicKey(key);
        keys.push(key);
      } catch (cause) {
        throw new UpdatePortError(`cannot use the key ${path}; replace or remove it`, { path }, { cause });
      }
    }
  }
  if (keys.length === 0)
    throw new UpdatePortError(`no public key (*.pub) in ${directories.join(" or ")}, nor in keys.trusted`);
  return keys.slice(0, KEYS_MAX);
}
