import type { ServiceRecord } from "@keelson/service-records/schemas";
import { hasData } from "../../../core/progress.ts";
import { isProven, type Observation, type Replica } from "../rollout/model.ts";
import { describeExcess, findExcess, isMostlyFailing, sumCounts } from "./compare.ts";
import { isSameReplica, type PublishedReport } from "./reports.ts";

/** Compares the responses of the revision that is being deployed with the responses of the good one. */
export function compareRevisions(
  record: ServiceRecord,
  replicas: readonly Replica[],
  reports: readonly PublishedReport[] = [],
): Observation["errorRate"] {
  const { wanted, good } = record;
  if (good === undefined || good.revision === wanted.revision || wanted.settings.checkErrorRate === false)
    return undefined;
  const running = reports.filter((one) => replicas.some((replica) => isSameReplica(replica, one)));
  const suspects = running.filter(({ revision }) => revision === wanted.revision);
  const peers = reports.filter(({ revision }) => revision === good.revision);
  const witnesses = peers.filter((one) => running.includes(one));
  // A canary without a surge replica can only be compared with the past. After that, an outage of the database must not revert a proven revision.
  if (witnesses.length === 0 && isProven(record)) return undefined;
  // Other replicas that have stopped may have done so minutes ago, perhaps because they were broken. Their last responses say nothing about now.
  const replaced = peers.filter(({ unit }) => suspects.some((one) => one.unit === unit));
  const excess = findExcess(suspects, peers, witnesses.length > 0 ? witnesses : replaced);
  const [worst] = suspects.toSorted((a, b) => b.errors - a.errors);
  if (excess === undefined || worst === undefined) return undefined;
  const company = suspects.length > 1 ? "and the other new replicas " : "";
  const reason = `${company}${describeExcess(excess, `revision ${good.revision}`)}; if that is intended, set CheckErrorRate=false`;
  const data = hasData(wanted) ? "changed" : undefined;
  return { failure: { unit: worst.unit, machineId: worst.machineId, reason, data }, isOngoing: excess.isOngoing };
}

/** Reports whether the canary has failed most of its requests so far or keeps them waiting, and the good revision does not. */
export function isCanaryDoubtful(record: ServiceRecord, reports: readonly PublishedReport[] = []): boolean {
  const { wanted, good } = record;
  if (good === undefined || isProven(record) || wanted.settings.checkErrorRate === false) return false;
  const isFailing = (number: number) => {
    const own = reports.filter(({ revision }) => revision === number);
    return isMostlyFailing(sumCounts(own)) || own.some(({ isStalled }) => isStalled);
  };
  return isFailing(wanted.revision) && !isFailing(good.revision);
}
