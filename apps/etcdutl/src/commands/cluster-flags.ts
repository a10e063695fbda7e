import type { NewCluster } from "@keelson/etcd";
import type { Command } from "commander";

const DEFAULT_NAME = "default";
const DEFAULT_PEER_URL = "http://localhost:2380";

/** Flags that describe the new member and its cluster. */
export interface ClusterFlags {
  readonly name?: string;
  readonly initialCluster?: string;
  readonly initialClusterToken: string;
  readonly initialAdvertisePeerUrls?: string;
}

export function addClusterFlags(command: Command): Command {
  return command
    .option("--name <name>", `name of this member (default "${DEFAULT_NAME}")`)
    .option("--initial-cluster <list>", "initial cluster configuration, as NAME=PEER-URL,NAME=PEER-URL")
    .option("--initial-cluster-token <token>", "initial cluster token", "etcd-cluster")
    .option(
      "--initial-advertise-peer-urls <urls>",
      `peer URLs of this member to advertise to the cluster (default "${DEFAULT_PEER_URL}")`,
    );
}

/** A new cluster whose members are in the syntax of the flag. */
export type FlagCluster = NewCluster & { readonly initialCluster: string };

/** Returns the cluster that the flags describe, with the defaults of `etcd`. */
export function clusterOf(flags: ClusterFlags): FlagCluster {
  const name = flags.name ?? DEFAULT_NAME;
  return {
    name,
    initialCluster: flags.initialCluster ?? `${DEFAULT_NAME}=${DEFAULT_PEER_URL}`,
    initialClusterToken: flags.initialClusterToken,
    advertisePeerUrls: (flags.initialAdvertisePeerUrls ?? DEFAULT_PEER_URL).split(","),
  };
}
