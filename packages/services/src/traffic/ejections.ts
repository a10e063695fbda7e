import { runDuties, type ServicesContext } from "@keelson/fleet/internal";
import type { Term } from "@keelson/service-records";
import { reconcileLoop } from "@keelson/service-records";
import type { ServiceView } from "@keelson/service-records/core";
import { OutlierDetector } from "../replicas/core/error-rates/ejections.ts";
import { readReports } from "../replicas/core/error-rates/reports.ts";
import { observe } from "../replicas/core/rollout/observe.ts";

/** Ejects the replicas whose error rate stands out, and lets them return, during one term. */
export function ejectOutliers(context: ServicesContext, view: ServiceView, term: Term): Promise<void> {
  const detectors = new Map<string, OutlierDetector>();
  return reconcileLoop(context, "outlier detection", term.signal, async () => {
    for (const name of detectors.keys()) if (view.get("service", name) === undefined) detectors.delete(name);
    const reports = readReports(view);
    const watched = new Set([...reports.keys(), ...view.all("ejection").keys()]);
    await runDuties(watched, async (name) => {
      const [record, stored] = [view.get("service", name), view.get("ejection", name)?.replicas ?? []];
      const detector = detectors.getOrInsertComputed(name, () => new OutlierDetector());
      // A controller of 0.4.0 would never end an ejection.
      const replicas =
        record === undefined || !view.fleet.supports("ejections")
          ? []
          : detector.step(observe(view, record), reports.get(name) ?? [], stored, context.clock.monotonicMs());
      if (replicas.length === stored.length && replicas.every((one) => stored.includes(one))) return;
      const write = view.put("ejection", name, replicas.length === 0 ? undefined : { replicas });
      await term.commit([view.unchanged("ejection", name)], [write]);
    });
    return watched.size > 0 ? 1_000 : 60_000;
  });
}
