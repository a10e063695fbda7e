import type { MessageInitShape } from "@bufbuild/protobuf";
import type { InternalRaftRequestSchema } from "@keelson/proto";
import type { RawNode } from "@keelson/raft";
import type { LeaseId, Logger } from "@keelson/types";
import type { Lessor } from "../core/lessor.ts";
import type { Proposals } from "./proposals.ts";

/** Maximum number of leases and attached keys in pending revocations: these are applied in about 20 ms. Each tick fills up to it. */
const REVOKING_MAX = 2_000;
const CHECKPOINTS_PER_TICK = 500;

interface Deps {
  readonly node: RawNode;
  readonly proposals: Proposals;
  readonly logger: Logger;
  /** Reads the clock of the leases. */
  readonly nowMs: () => number;
  /** Monotonic time at which the proposals time out. */
  readonly deadlineMs: number;
}

/**
 * Proposes revocations of expired leases, and checkpoints of long ones. Must be called within the Raft loop.
 *
 * Does so only as the leader of the term in which the lessor was promoted, and only in this leader's own log: the entry gets this
 * term or is not appended. It is never forwarded, so a deposed leader cannot expire a lease.
 */
export function expireLeases(lessor: Lessor, appliedTerm: number, deps: Deps): void {
  const { raftState, term } = deps.node.basicStatus();
  if (raftState !== "StateLeader" || !lessor.primary || term !== appliedTerm) return;
  const now = deps.nowMs();
  const expired = lessor.takeExpired(now, REVOKING_MAX);
  if (expired.length > 0) {
    propose(
      expired.map((ID) => ({ leaseRevoke: { ID } })),
      deps,
      (i) => lessor.retry(expired[i] as LeaseId, deps.nowMs()),
    );
  }
  const checkpoints = lessor.takeCheckpoints(now, CHECKPOINTS_PER_TICK);
  if (checkpoints.length === 0) return;
  const list = checkpoints.map((c) => ({ ID: c.id, remainingTTL: BigInt(c.remainingS) }));
  propose([{ leaseCheckpoint: { checkpoints: list } }], deps, () => undefined);
}

/** Proposes all requests in one batch. Calls `lost` with the position of each request that was refused or may be lost. */
function propose(
  requests: readonly MessageInitShape<typeof InternalRaftRequestSchema>[],
  deps: Deps,
  lost: (place: number) => void,
): void {
  const done = deps.proposals.proposeManyNow(requests, deps.deadlineMs, deps.node);
  for (const place of requests.keys()) {
    if (done === undefined) lost(place);
    else {
      done[place]?.then(
        ({ error }) => {
          if (error === undefined) return;
          // While the whole cluster has a CORRUPT alarm, for example.
          deps.logger.debug("internal request refused", { error });
          lost(place);
        },
        () => lost(place),
      );
    }
  }
}
