import type { State } from "./core/state.ts";
import { offered, reconcile, unpromoted } from "./core/streams.ts";
import { readState, readStreams } from "./directory.ts";

/** Number of the newest versions that the status has. */
const VERSIONS_MAX = 10;

/** Output of `osctl release status -o json`. Times are in seconds since 1970. */
export interface ReleaseStatus
  extends Pick<State, "ranAt" | "lookedAt" | "step" | "stops" | "notices" | "holds" | "held" | "batch"> {
  /** Expiry of the metadata of `stable`. */
  readonly expires: number | undefined;
  readonly canaries: readonly string[];
  /** Oldest first. */
  readonly versions: readonly {
    readonly version: string;
    readonly publishedAt: number;
    readonly state: "testing" | "stable" | "skipped" | "withdrawn";
    readonly fixes: readonly string[];
    /** Time for which the canaries have been healthy on it, while it is in `testing`. */
    readonly soakSeconds: number | undefined;
    /** Why it is withdrawn. */
    readonly reason: string | undefined;
  }[];
}

/** Reads what the builder has done. It changes nothing, and asks nobody. */
export async function releaseStatus(root: string): Promise<ReleaseStatus> {
  const [streams, saved] = [await readStreams(root), await readState(root)];
  const { ranAt, lookedAt, step, stops, notices, holds, held, batch } = saved;
  const testing = reconcile("testing", streams, saved);
  const states = [
    ["stable", offered(streams.stable)],
    ["testing", unpromoted({ ...streams, testing })],
  ] as const;
  const versions = [...Map.groupBy(testing.releases, ({ version }) => version)]
    .slice(-VERSIONS_MAX)
    .map(([version, flavors]) => {
      const publishedAt = Math.min(...flavors.map(({ timestamp }) => timestamp));
      const fixes = [...new Set(flavors.flatMap((release) => release.fixes ?? []))];
      const own = states.find(([, releases]) => releases.some((each) => each.version === version))?.[0] ?? "skipped";
      const state = offered(testing).some((each) => each.version === version) ? own : "withdrawn";
      return {
        version,
        publishedAt,
        state,
        fixes,
        soakSeconds: state === "testing" ? saved.soak[version]?.seconds : undefined,
        reason: saved.withdrawn[version],
      } as const;
    });
  const canaries = Object.keys(saved.streams).filter((name) => saved.streams[name] === "testing");
  return {
    ranAt,
    lookedAt,
    step,
    stops,
    notices,
    holds,
    held,
    batch,
    expires: streams.stable.expires,
    canaries,
    versions,
  };
}
