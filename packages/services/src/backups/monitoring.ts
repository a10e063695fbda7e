import { type Fact, gauge } from "@keelson/fleet/internal";
import type { ServiceView } from "@keelson/service-records/core";
import type { Labels } from "@keelson/types/metrics";
import { assessState, assessVolume, type Health, type Outcome } from "./core/health.ts";
import { findSize } from "./core/machines.ts";
import { listKnownVolumes } from "./core/names.ts";
import { measureLag } from "./core/promise.ts";
import { findRecoverableMs } from "./core/recoverable.ts";
import type { Situation } from "./core/transaction.ts";
import { formatName } from "./core/usage.ts";

/** Returns the state of all volumes and backups in the text format of Prometheus. */
export function formatVolumeMetrics(situation: Situation): string {
  const { view } = situation;
  const settings = view.single("backup");
  const labelled = listKnownVolumes(situation)
    .filter(({ isRemoved }) => !isRemoved)
    .map((volume) => ({ volume, labels: { volume: formatName(volume), machine: volume.machineName } }));
  // Prometheus refuses a series that occurs twice, as after a machine has been replaced under its name.
  const volumes = [...new Map(labelled.map((one) => [JSON.stringify(one.labels), one])).values()];
  const scheduled = volumes.filter(({ volume }) => volume.scheduledMs !== undefined);
  return [
    gauge(
      "fleet_volume_size_bytes",
      "Disk usage of a volume.",
      volumes.map(({ volume, labels }) => [labels, findSize(view, volume)]),
    ),
    gauge(
      "fleet_volume_recoverable_timestamp_seconds",
      "Time up to which a recovery would bring back a volume; 0 if it could not.",
      scheduled.map(({ volume, labels }) => [labels, (findRecoverableMs(view, volume) ?? 0) / 1_000]),
    ),
    gauge(
      "fleet_volume_behind",
      "Whether a recovery would lose more of a volume than its schedule or its log promises.",
      scheduled.map(({ volume, labels }) => [labels, measureLag(situation, volume)?.isExcused === false]),
    ),
    formatHealth(
      "fleet_volume",
      scheduled.map(({ volume, labels }) => [labels, assessVolume(situation, volume)]),
    ),
    formatHealth("fleet_state", settings === undefined ? [] : [[{}, assessState(situation, settings)]]),
  ].join("");
}

function formatHealth(prefix: string, subjects: readonly (readonly [Labels, Health])[]): string {
  const steps = subjects.flatMap(([labels, { backup, offSite, test }]) =>
    Object.entries({ backup, off_site: offSite, restore_test: test }).map(
      ([step, outcome]) => [{ ...labels, step }, outcome] as const,
    ),
  );
  const format = (name: string, help: string, read: (outcome: Outcome) => number | boolean) =>
    gauge(
      `${prefix}_${name}`,
      help,
      steps.map(([labels, outcome]) => [labels, outcome && read(outcome)]),
    );
  return [
    format(
      "last_success_timestamp_seconds",
      "Time of the last success; 0 before the first.",
      ({ succeededMs = 0 }) => succeededMs / 1_000,
    ),
    format("failed", "Whether the last attempt has failed.", ({ error }) => error !== undefined),
    format("overdue", "Whether the last success is older than the schedule allows.", ({ isOverdue }) => isOverdue),
  ].join("");
}

/** Returns the ends of operations as events. Routine successes are left out, since they would displace all other events. */
export function* listVolumeFacts(view: ServiceView): Iterable<Fact> {
  const restores = Array.from(view.all("restore").values(), (one) => ({
    ...one,
    subject: one.project,
    request: { isLog: false, isCheck: false, session: undefined },
  }));
  for (const operation of [...view.all("operation").values(), ...restores]) {
    const { id, cause, subject, request, end } = operation;
    const kind = request.session ?? operation.kind;
    if (
      end === undefined ||
      (cause === "schedule" && (request.isLog === true || request.isCheck === true)) ||
      (cause === "schedule" && (end.isSuccess ? kind !== "test" : end.message.startsWith("postponed")))
    )
      continue;
    const reason = `${kind.replace(/^./, (letter) => letter.toUpperCase())}${end.isSuccess ? "Succeeded" : "Failed"}`;
    yield {
      id,
      kind: "volume",
      name: subject,
      reason,
      message: `${kind === "state" ? "backup" : kind} (${cause}): ${end.message}`,
      isWarning: !end.isSuccess,
    };
  }
}
