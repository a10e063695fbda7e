import { createWriteStream } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { setTimeout } from "node:timers/promises";
import type { Output } from "@keelson/admin-client/calls";
import { EtcdError } from "@keelson/etcd-client";
import { ApiError } from "@keelson/fleet";
import { run } from "@keelson/host/command";
import { replaceFile } from "@keelson/host/files";
import { asRoot } from "@keelson/host/stream-command";
import { readEtcdUnit, SET_DATA_ASIDE } from "../etcd-unit.ts";
import { peerUrl } from "../layout.ts";
import { systemctl } from "../system.ts";
import type { Call, Handlers } from "./call.ts";
import { memberState } from "./inspect.ts";

const POLL_MS = 500;
const START_MS = 150_000;
const RESTORE_MS = 3_600_000;
/** Revisions that a restore skips, so that no client takes the restored keys for those that it knows. */
const REVISIONS = "1000000000";

/** Arguments: the data directory, the snapshot, then the flags of etcdutl. The member keeps its data until the new data is complete. */
const RESTORE = `rm -rf "$1/restored"
(data=$1; shift; etcdutl snapshot restore --data-dir "$data/restored" "$@")
chown -R etcd: "$1/restored"
${SET_DATA_ASIDE}
mv "$1/restored/member" "$1/member"
rm -r "$1/restored"
sync -f "$1"`;

/** The calls with which a cluster comes back after the loss of its quorum. */
export const RECOVER: Handlers<"stand-alone" | "restore"> = {
  async "stand-alone"(call) {
    const { agent, services, reconciler, etcd, layout } = call;
    if (services.start === undefined) throw new ApiError(409, "this machine has no member of etcd");
    const members = await etcd.cluster.memberList().catch((error: unknown) => {
      if (!(error instanceof EtcdError)) throw error;
    });
    // The same call was interrupted, or its answer was lost.
    if (members?.length === 1 && members[0]?.name === agent.machine.state.name) return {};
    if (members !== undefined) {
      throw new ApiError(409, "etcd has a quorum; osctl cluster replace makes a lost machine again");
    }
    const { state, settings } = agent.machine;
    // This comes first, because the controller may delete backups as soon as etcd answers.
    await replaceFile(layout.quorumLoss, "", { mode: 0o600 });
    await reconciler.exclusively(async () => {
      try {
        await services.runMember(state, settings.address.host, true);
        const signal = AbortSignal.timeout(START_MS);
        while ((await memberState({ ...call, signal })) !== "leader") await setTimeout(POLL_MS, undefined, { signal });
      } finally {
        await services.runMember(state, settings.address.host);
      }
    });
    return {};
  },

  async *restore(call): AsyncGenerator<Output> {
    const { etcd, layout, input, reconciler } = call;
    if (call.services.start?.kind !== "first" || (await etcd.cluster.memberList()).length > 1) {
      throw new ApiError(409, "only the first machine of a new cluster takes a snapshot, before others have joined");
    }
    const snapshot = join(layout.trust, "snapshot.db");
    try {
      await pipeline(input, createWriteStream(snapshot, { mode: 0o600 }));
      await reconciler.exclusively(() => restore(call, snapshot));
    } finally {
      await rm(snapshot, { force: true });
    }
    await expireMachines(call);
    yield { exitCode: 0 };
    call.restart("etcd has the data of a snapshot");
  },
};

/** Revokes the leases of the machines in a snapshot. Until they expired, fleet would report those machines and their replicas as running. */
async function expireMachines({ store, fleet, logger }: Call): Promise<void> {
  const signal = AbortSignal.timeout(START_MS);
  for (; ; await setTimeout(POLL_MS)) {
    try {
      const { entries } = await store.read([{ prefix: `${fleet.registry.keys.prefix}machines/` }], signal);
      for (const { lease } of entries) if (lease !== 0n) await store.revoke(lease, signal);
      return;
    } catch (error) {
      if (signal.aborted)
        return logger.warn("machines of the snapshot stay listed until their leases expire", { error });
    }
  }
}

async function restore({ agent, who }: Call, snapshot: string): Promise<void> {
  const { state, settings } = agent.machine;
  const { dataDirectory } = await readEtcdUnit();
  const url = peerUrl(settings.address.host);
  const flags = [
    `--name=${state.name}`,
    `--initial-cluster=${state.name}=${url}`,
    `--initial-advertise-peer-urls=${url}`,
  ];
  const more = [
    `--initial-cluster-token=${state.id}-${Date.now()}`,
    `--bump-revision=${REVISIONS}`,
    "--mark-compacted",
  ];
  try {
    await run(
      asRoot("restore a snapshot of etcd", ["sh", "-ec", RESTORE, "sh", dataDirectory, snapshot, ...flags, ...more]),
      { timeoutMs: RESTORE_MS },
    );
    if (who !== undefined) await agent.dispatch({ type: "restored", firstAdmin: { id: who.key, name: who.name } });
  } finally {
    await systemctl("start", "etcd");
  }
}
