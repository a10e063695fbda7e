import { AlarmType } from "@keelson/proto";
import { ITSELF } from "../auth/caller.ts";
import {
  AdaptiveSchedule,
  type CompactionSchedule,
  PeriodicSchedule,
  RevisionSchedule,
  type SpaceUsage,
} from "../core/compaction-schedule.ts";
import { EtcdError } from "../core/errors.ts";
import { databaseBytes, quotaBytes } from "../core/quota.ts";
import type { Member } from "../member/member.ts";

/** Share of the quota above which space counts as short. */
const SHORT_SHARE = 0.8;

/** Compacts old revisions as configured by `--auto-compaction-mode` and `-retention`. */
export function startAutoCompaction(member: Member): Disposable | undefined {
  const schedule = createSchedule(member);
  return schedule && member.clock.every(schedule.everyMs, () => void compact(member, schedule));
}

function createSchedule(member: Member): CompactionSchedule | undefined {
  const { autoCompaction, quotaBackendBytes } = member.config;
  if (autoCompaction === undefined) return undefined;
  if ("periodMs" in autoCompaction) return new PeriodicSchedule(autoCompaction.periodMs, member.nowMs());
  if ("revisions" in autoCompaction) return new RevisionSchedule(autoCompaction.revisions);
  const historyBytes = Math.min(autoCompaction.historyBytes, quotaBytes(quotaBackendBytes) / 4);
  return new AdaptiveSchedule(historyBytes, () => measureSpace(member));
}

function measureSpace({ view, config }: Member): SpaceUsage {
  const usedBytes = databaseBytes(view);
  const isFull = view.alarms.list(AlarmType.NOSPACE).length > 0;
  return { usedBytes, isShort: isFull || usedBytes >= SHORT_SHARE * quotaBytes(config.quotaBackendBytes) };
}

async function compact(member: Member, schedule: CompactionSchedule): Promise<void> {
  // Called on followers, too, since the schedule records revisions.
  const revision = schedule.next(member.nowMs(), member.view.mvcc.revision);
  if (revision === undefined) return;
  // The leader may run an earlier release, which does not compact. One upgraded member is then enough to make a full cluster writable.
  if (!member.isLeader && !(schedule instanceof AdaptiveSchedule && measureSpace(member).isShort)) return;
  const fields = { revision, ...member.config.autoCompaction };
  member.logger.info("starting auto compaction", fields);
  try {
    await member.propose({ compaction: { revision: BigInt(revision) } }, ITSELF);
    member.logger.info("completed auto compaction", fields);
  } catch (error) {
    // ERR_COMPACTED: a client has compacted a later revision already.
    if (!(error instanceof EtcdError) || error.code !== "ERR_COMPACTED") {
      return member.logger.warn("failed auto compaction; retrying", { ...fields, error });
    }
  }
  schedule.done(member.nowMs(), revision);
}
