import { ETCD_EXIT as Exit, ExitError } from "@keelson/cli";
import type { UpstreamMember } from "@keelson/etcd-stock";
import { type ClusterFlags, clusterOf, type FlagCluster } from "./cluster-flags.ts";

/** The new cluster of a migration, and the members of the source that it lacks. */
export interface MigratedCluster {
  readonly cluster: FlagCluster;
  readonly leftOut: readonly UpstreamMember[];
}

/**
 * Returns the cluster that a migration creates. Unless `--initial-cluster` replaces them, the members keep their names, addresses and roles.
 *
 * @param isExact whether a member without a name has never started. In a snapshot of etcd 3.5, the name of a running member may be missing
 * @throws ExitError if the flags do not select one of several members
 */
export function migratedCluster(
  all: readonly UpstreamMember[],
  isExact: boolean,
  path: string,
  flags: ClusterFlags,
): MigratedCluster {
  if (flags.initialCluster !== undefined || all.length === 0) return { cluster: clusterOf(flags), leftOut: [] };
  const started = all.filter((member) => member.name !== "");
  const members = isExact && started.length > 0 ? started : all;
  const leftOut = all.filter((member) => !members.includes(member));
  const [only] = members;
  if (members.length === 1 && only !== undefined) {
    const name = flags.name ?? (only.name || "default");
    const urls = flags.initialAdvertisePeerUrls ?? only.peerUrls.join(",");
    const initialCluster = describeMember({ ...only, name, peerUrls: urls.split(",") });
    return { cluster: clusterOf({ ...flags, name, initialAdvertisePeerUrls: urls, initialCluster }), leftOut };
  }
  const source = `the source was a cluster of ${members.length} (${members.map(describeMember).join(", ")})`;
  if (members.some((member) => member.name === "")) {
    throw new ExitError(
      Exit.BAD_ARGS,
      `${source}, and lacks the names of some. Migrate from a data directory, which has them, or pass --name, --initial-cluster and --initial-advertise-peer-urls`,
    );
  }
  const own = members.find((member) => member.name === flags.name);
  if (own === undefined) {
    throw new ExitError(
      Exit.BAD_ARGS,
      `${source}: copy ${path} to each machine, since all members need the same source, and run this command there with --name and the name of the member; for other members add --initial-cluster and --initial-advertise-peer-urls`,
    );
  }
  const initialAdvertisePeerUrls = flags.initialAdvertisePeerUrls ?? own.peerUrls.join(",");
  const initialCluster = members.map(describeMember).join(",");
  const learners = members.filter((member) => member.isLearner).map((member) => member.name);
  return { cluster: { ...clusterOf({ ...flags, initialAdvertisePeerUrls, initialCluster }), learners }, leftOut };
}

/** Returns a member as in `--initial-cluster`, with its id in place of a missing name. */
export function describeMember(member: UpstreamMember): string {
  const name = member.name || member.id.toString(16);
  return member.peerUrls.map((url) => `${name}=${url}`).join(",");
}
