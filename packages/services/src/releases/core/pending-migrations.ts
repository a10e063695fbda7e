// What a command does to a migration whose deploy has not ended, and to the services that wait for it.
import type { ServiceRecord } from "@keelson/service-records/schemas";
import { isMigration } from "../../core/revisions.ts";
import type { NextState } from "../../gate/next-state.ts";
import { advance } from "../../replicas/core/rollout/states.ts";

/** Fails the rollouts that wait for a migration which a command takes away. They must not start without it. */
export function failWaiting(next: NextState, name: string, verb: "destroyed" | "rolled back"): void {
  const migration = next.view.get("service", name);
  if (migration === undefined || !isMigration(migration.wanted) || migration.phase === "deployed") return;
  for (const service of next.list())
    if (service.phase === "deploying" && service.after.includes(name))
      next.put(advance(service, "fail", { reason: `${name} was ${verb} before it had run` }));
}

export const isPending = ({ phase, wanted, good }: ServiceRecord): boolean =>
  isMigration(wanted) && phase === "deploying" && wanted.revision !== good?.revision;

const hasBegun = ({ runs = [], wanted }: ServiceRecord): boolean =>
  runs.some(({ revision }) => revision === wanted.revision);

/** Cancels a pending migration unless it has begun, and returns a message for the user. */
export function cancelMigration(next: NextState, migration: ServiceRecord): string {
  const { name } = migration;
  if (hasBegun(migration)) return `${name} has already begun, and runs to its end`;
  next.put(advance({ ...migration, backup: undefined }, "fail", { reason: "a rollback has cancelled it" }));
  failWaiting(next, name, "rolled back");
  return `${name} had not begun yet, and is cancelled`;
}
