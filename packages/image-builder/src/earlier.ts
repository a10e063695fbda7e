import { join } from "node:path";
import { initRepo, loadCommit, OstreeCorruptError, OstreeNotFoundError, type Repo } from "@keelson/ostree";
import type { Release } from "@keelson/update/release";
import { type Accounts, accountsOf } from "./accounts.ts";
import { extensionsOf } from "./extension.ts";
import { type TrustedKey, trustedKeysOf } from "./keys.ts";

/** What a new version takes over from the published ones. */
export interface Earlier {
  /** Minimum time of the commit, in seconds since 1970. Machines refuse an update to a commit that is not newer than theirs. */
  readonly notBefore: number;
  /** Times of the commits of the published versions. */
  readonly times: readonly number[];
  /** Keys that machines trust with the newest version that has any. */
  readonly keys: readonly TrustedKey[];
  /** System users and groups of the newest version. */
  readonly accounts: Accounts | undefined;
  /** Names of the extensions of the newest version. */
  readonly extensions: readonly string[];
}

export const NOTHING_EARLIER: Earlier = { notBefore: 0, times: [], keys: [], accounts: undefined, extensions: [] };

/** Reads published versions, oldest first. Damaged ones are skipped, so that they do not prevent a new version. */
export async function readEarlier(root: string, releases: readonly Release[]): Promise<Earlier> {
  if (releases.length === 0) return NOTHING_EARLIER;
  await using repo = await initRepo(join(root, "repo"), { mode: "archive" });
  const times: number[] = [];
  for (const { commit } of releases) {
    const found = await unlessDamaged(loadCommit(repo, commit));
    if (found !== undefined) times.push(found.timestamp);
  }
  const newestFirst = releases.toReversed().map(({ commit }) => commit);
  return {
    notBefore: Math.max(0, ...times),
    times,
    keys: (await newest(repo, newestFirst, trustedKeysOf, (keys) => keys.length > 0)) ?? [],
    accounts: await newest(repo, newestFirst, accountsOf, (accounts) => accounts.passwd.size > 0),
    extensions: (await newest(repo, newestFirst, extensionsOf, () => true)) ?? [],
  };
}

async function newest<T>(
  repo: Repo,
  commits: readonly string[],
  read: (repo: Repo, commit: string) => Promise<T>,
  isWanted: (value: T) => boolean,
): Promise<T | undefined> {
  for (const commit of commits) {
    const value = await unlessDamaged(read(repo, commit));
    if (value !== undefined && isWanted(value)) return value;
  }
  return undefined;
}

/** Returns undefined if an object that is read is damaged or missing. */
export async function unlessDamaged<T>(read: Promise<T>): Promise<T | undefined> {
  return await read.catch((error: unknown) => {
    if (error instanceof OstreeCorruptError || error instanceof OstreeNotFoundError) return undefined;
    throw error;
  });
}
