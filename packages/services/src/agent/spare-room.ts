import type { ServicesContext } from "@keelson/fleet/internal";
import { reconcileLoop } from "@keelson/service-records";
import type { ServiceView } from "@keelson/service-records/core";
import type { ServiceRecord } from "@keelson/service-records/schemas";
import { NotYetError, parseReplicaUnit } from "@keelson/service-records/schemas";
import type { UnitName } from "@keelson/types";
import type { UnitStatus } from "@keelson/unit";
import { type Footprint, findReportedBytes, hasRoomForSpare, type Tenant } from "../replicas/core/rollout/room.ts";
import { isSpare, mayGetSpares } from "../replicas/core/rollout/spares.ts";
import type { Installed, ReplicaHost } from "./host.ts";

interface Options extends Pick<ServicesContext, "agent" | "loops" | "machineId" | "registry"> {
  readonly view: ServiceView;
  readonly host: Pick<ReplicaHost, "state" | "readFootprint" | "readMemory">;
}

/** Only the replicas up to this number report their memory, because every machine receives each report. */
const REPORTERS_MAX = 3;

/** Reports what the old replicas on this machine use when a deploy begins, and admits a spare only if the machine has the memory for it. */
export class SpareRoom {
  readonly #options: Options;
  readonly #pids = new WeakMap<Installed, number | undefined>();
  /** `revision` is the one whose deploy has caused the measurement. */
  readonly #reports = new WeakMap<Installed, { readonly revision: number; readonly bytes: number }>();
  /** The spares that may start. They need their memory before they are installed. */
  readonly #admitted = new Set<UnitName>();

  constructor(options: Options) {
    this.#options = options;
  }

  noteStatus(replica: Installed, { mainPid }: UnitStatus): void {
    this.#pids.set(replica, mainPid);
  }

  noteRemoval(name: UnitName): void {
    this.#admitted.delete(name);
  }

  /** See `HealthReport.memoryBytes`. */
  readReport(replica: Installed): number | undefined {
    return this.#reports.get(replica)?.bytes;
  }

  run(signal: AbortSignal): Promise<void> {
    return reconcileLoop(this.#options, "measurement of old replicas", signal, async () => {
      for (const [name, replica] of Object.entries(this.#options.host.state.replicas)) this.#report(name, replica);
      return 60_000;
    });
  }

  /** Returns if a replica is not a spare, or has room. @throws NotYetError */
  admit(name: UnitName, revision: number | undefined): void {
    const { host } = this.#options;
    const record = this.#findService(name);
    const index = parseReplicaUnit(name)?.index;
    if (record === undefined || index === undefined || revision === undefined) return;
    if (!isSpare(record, { index, revision })) return;
    if (record.phase !== "deploying") throw new NotYetError("the deploy has been interrupted");
    if (!hasRoomForSpare(this.#describe(name, record), this.#listOthers(name), host.readMemory()))
      throw new NotYetError("its machine has too little free memory, so the deploy continues without it");
    this.#admitted.add(name);
  }

  #report(name: UnitName, replica: Installed): void {
    const record = this.#findService(name);
    if (record === undefined || !mayGetSpares(record)) return;
    const { revision } = record.wanted;
    if (replica.revision === revision || this.#reports.get(replica)?.revision === revision) return;
    if ((parseReplicaUnit(name)?.index ?? 0) > REPORTERS_MAX || !replica.readiness.isUp) return;
    const footprint = this.#measure(name);
    if (footprint === undefined) return;
    this.#reports.set(replica, { revision, bytes: footprint.peakBytes });
    this.#options.agent.republish(name);
  }

  /** Returns the other replicas that deploys have put on this machine or may replace, without the spares that still wait for room. */
  #listOthers(own: UnitName): Tenant[] {
    const { view, host, machineId } = this.#options;
    const tenants: Tenant[] = [];
    for (const { name } of view.fleet.unitsFor(machineId)) {
      const record = this.#findService(name);
      if (name === own || record?.phase !== "deploying") continue;
      const isExtra = (parseReplicaUnit(name)?.index ?? 0) > record.wanted.settings.replicas;
      const isWaiting = isExtra && !this.#admitted.has(name) && host.state.replicas[name] === undefined;
      if (!isWaiting) tenants.push(this.#describe(name, record));
    }
    return tenants;
  }

  #describe(name: UnitName, { name: service, wanted }: ServiceRecord): Tenant {
    const reportedBytes = findReportedBytes(this.#options.view, service) ?? 0;
    const expectedBytes = Math.max(reportedBytes, wanted.reserve?.memoryBytes ?? 0);
    return { service, footprint: this.#measure(name), expectedBytes };
  }

  #measure(name: UnitName): Footprint | undefined {
    const { host } = this.#options;
    const replica = host.state.replicas[name];
    const pid = replica && this.#pids.get(replica);
    return pid === undefined ? undefined : host.readFootprint(name, pid);
  }

  #findService(name: UnitName): ServiceRecord | undefined {
    const service = parseReplicaUnit(name)?.service;
    return service === undefined ? undefined : this.#options.view.get("service", service);
  }
}
