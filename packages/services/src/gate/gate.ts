// The gate compares the whole cluster before and after a change. It is the only source of a transaction that writes the
// record of a service, so no command and no controller can forget a promise.
import type { Condition, Write } from "@keelson/coordination";
import type { AdmittedService, ServiceView } from "@keelson/service-records/core";
import type { ServiceRecord } from "@keelson/service-records/schemas";
import { addOlderFields } from "../core/older-versions.ts";
import { keepAccessRestricted } from "./access.ts";
import { keepDataSafe } from "./data.ts";
import { changesExposure, rememberExposure } from "./exposure.ts";
import { keepCodeOnItsData } from "./fit.ts";
import { NextState } from "./next-state.ts";
import { keepOneOwner } from "./owners.ts";

interface Rule {
  readonly promise: string;
  /** Amends a state that would break the promise, or refuses it with a `ServiceError` that names the remedy. */
  readonly enforce: (next: NextState) => void;
}

/** What no change may do. Each rule sees the amendments of those before it. */
const RULES: readonly Rule[] = [
  {
    // A rollback must not start a version whose migration has failed, or has been undone by a restore.
    promise: "Code starts only on data that it fits. Otherwise the user has to confirm it.",
    enforce: keepCodeOnItsData,
  },
  {
    // A rollback must not drop a volume, or bring back a database while its successor still writes to the volume.
    promise: "No data is left behind, or gets a second writer.",
    enforce: keepDataSafe,
  },
  {
    // A rollback must not take what another service has now. A revert takes back what it had before the failed deploy.
    promise: "A host name and a port have one owner.",
    enforce: keepOneOwner,
  },
  {
    // A rollback, a revert or a restore must not readmit a user, drop a password that a path inherits, or reopen a port.
    promise: "Only a deploy widens access, through any host, path or port.",
    enforce: keepAccessRestricted,
  },
];

export interface Admitted {
  readonly conditions: Condition[];
  readonly writes: Write[];
}

/** Applies the rules to a state, and returns the transaction that leads to it. @throws ServiceError */
export function admit(next: NextState): Admitted {
  const { view } = next;
  for (const { enforce } of RULES) enforce(next);
  rememberExposure(next);

  const { conditions, writes } = next.readEffects();
  for (const { name, after } of next.listDifferences()) {
    const record = after && addOlderFields(after);
    conditions.push(view.unchanged("service", name));
    writes.push(view.putService({ name, record } as AdmittedService));
  }
  // The verdict may depend on any service. Transactions that could change it take turns, by rewriting one key.
  if (next.author !== "controller" || next.listDifferences().some(changesExposure)) {
    conditions.push(view.unchanged("cluster", "serial"));
    if (writes.length > 0) writes.push(view.putSingle("serial", {}));
  }
  // A transaction can write each key only once.
  const byKey = new Map(writes.map((write) => ["key" in write ? write.key : write.prefix, write]));
  return { conditions, writes: [...byKey.values()] };
}

/** Returns the transaction of a controller that changes only the record of one service. */
export function admitStep(view: ServiceView, record: ServiceRecord): Admitted {
  const next = new NextState(view, "controller");
  next.put(record);
  return admit(next);
}
