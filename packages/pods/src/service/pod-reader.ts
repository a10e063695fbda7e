import { join } from "node:path";
import { listOptional } from "@keelson/host/optional";
import { readBootId } from "@keelson/host/proc";
import { addressesOf } from "../core/cni.ts";
import { type HealthReport, parseHealthReport } from "../core/health-file.ts";
import type { PodPlan } from "../core/plan.ts";
import {
  type AppStatus,
  appStatuses,
  type EndRecord,
  type PodFacts,
  type PodState,
  podState,
  type RunRecord,
  type ServiceFacts,
} from "../core/state.ts";
import { containerId } from "../core/unit-names.ts";
import { PodError } from "../errors.ts";
import { modifiedAtMs, readText } from "./files.ts";
import type { PodPlace, PodStore } from "./pod-store.ts";
import { isAlive } from "./process.ts";
import type { ServiceManager } from "./systemd.ts";

/** A pod as shown by `rkt list` and `rkt status`. */
export interface PodStatus {
  readonly uuid: string;
  readonly state: PodState;
  readonly name?: string;
  readonly apps: readonly (AppStatus & {
    readonly imageName: string;
    readonly imageId: string;
    readonly health?: HealthReport;
  })[];
  readonly createdAtMs: number;
  readonly startedAtMs?: number;
  /** Networks with their addresses, such as `default:ip4=172.16.28.2`. */
  readonly networks: readonly { readonly name: string; readonly ips: readonly string[] }[];
  readonly run?: RunRecord;
  /** Why the plan is invalid. Such a pod has no apps. */
  readonly problem?: string;
}

/** Reads the state of the pods of this machine from their files and from systemd. */
export class PodReader {
  readonly #pods: PodStore;
  readonly #services: ServiceManager;
  readonly #runDirectory: string;

  /** @param runDirectory directory of files that end with the boot */
  constructor(pods: PodStore, services: ServiceManager, runDirectory: string) {
    this.#pods = pods;
    this.#services = services;
    this.#runDirectory = runDirectory;
  }

  /** Returns all pods, including damaged ones. */
  async list(): Promise<PodStatus[]> {
    const places = await this.#pods.list();
    const found = await Promise.all(places.map(async (place) => await this.#load(place)));
    const loaded = found.filter((pod) => pod !== undefined);
    const names = new Set(loaded.flatMap(({ run: record }) => Object.values(record?.services ?? {})));
    const services = await this.#services.show([...names]);
    const pods = await Promise.all(loaded.map(async (pod) => await this.#status(pod, services)));
    return pods.toSorted((a, b) => a.createdAtMs - b.createdAtMs || (a.uuid < b.uuid ? -1 : 1));
  }

  /** Returns a pod. @throws PodError when it does not exist */
  async status(text: string): Promise<PodStatus> {
    const place = await this.#pods.resolve(text);
    const pod = await this.#load(place);
    if (pod === undefined) throw new PodError(`pod ${place.uuid} was removed just now`);
    return await this.#status(pod, await this.#services.show(Object.values(pod.run?.services ?? {})));
  }

  /** Reports whether a pod has claimed its ports since it was started last, and still runs. */
  async holdsPorts(place: PodPlace): Promise<boolean> {
    const pod = await this.#load(place);
    if (pod === undefined) return false;
    const record = pod.run;
    const services = await this.#services.show(Object.values(record?.services ?? {}));
    const { state, networks } = await this.#status(pod, services);
    if (state !== "running" || record?.mode !== "unit" || networks.length > 0) return state === "running";
    // A service that starts counts as running before its pod is prepared.
    return [...services.values()].some(({ invocationId }) => invocationId === record.preparedBy);
  }

  /** Reads a pod's files. Returns undefined when the pod was removed meanwhile. */
  async #load(place: PodPlace): Promise<LoadedPod | undefined> {
    const record = await this.#pods.runRecord(place);
    const isBeingPrepared = place.phase === "prepare" && (await this.#pods.isBeingPrepared(place));
    let plan: PodPlan | undefined;
    let problem: string | undefined;
    try {
      if (place.phase !== "embryo" && place.phase !== "prepare") plan = await this.#pods.plan(place);
    } catch (error) {
      problem = error instanceof Error ? error.message : String(error);
    }
    const networks = await this.#networks(place.uuid);
    const createdAtMs = await modifiedAtMs(join(place.directory, "plan.json"));
    // Files that are missing because the pod was moved must not look like those of a damaged pod.
    const now = await this.#pods.find(place.uuid);
    if (now === undefined) return undefined;
    if (now.phase !== place.phase) return await this.#load(now);
    return {
      place,
      createdAtMs,
      plan,
      problem,
      run: record,
      isBeingPrepared,
      networks,
    };
  }

  async #networks(uuid: string): Promise<PodStatus["networks"]> {
    const directory = join(this.#runDirectory, "net", uuid);
    const found = (await listOptional(directory)).map(async (name) => {
      const result = (await readText(join(directory, name)).catch(() => undefined)) ?? "";
      return { name: name.replace(/^\d+-/, ""), ips: addressesOf(result) };
    });
    return await Promise.all(found);
  }

  async #status(pod: LoadedPod, services: ReadonlyMap<string, ServiceFacts>): Promise<PodStatus> {
    // Read after systemd's answer: a service that systemd has forgotten has recorded its end before.
    const ends = new Map<string, EndRecord>();
    for (const { name } of pod.plan?.apps ?? []) {
      const end = await this.#pods.end(pod.place, name);
      if (end !== undefined) ends.set(name, end);
    }
    const facts: PodFacts = {
      phase: pod.place.phase,
      isBeingPrepared: pod.isBeingPrepared,
      run: pod.run,
      bootId: readBootId(),
      isProcessAlive: pod.run?.process !== undefined && isAlive(pod.run.process),
      services,
      ends,
    };
    const reports = new Map<string, HealthReport>();
    for (const { name, health } of pod.plan?.apps ?? []) {
      const path = join(this.#runDirectory, "health", containerId(pod.place.uuid, name));
      const report = health === undefined ? undefined : parseHealthReport((await readText(path)) ?? "");
      if (report !== undefined) reports.set(name, report);
    }
    const apps = appStatuses(
      (pod.plan?.apps ?? []).map(({ name }) => name),
      facts,
    ).map((app) => {
      const image = pod.plan?.apps.find(({ name }) => name === app.name)?.image;
      const health = app.isRunning ? reports.get(app.name) : undefined;
      return {
        ...app,
        imageName: image?.name ?? "",
        imageId: image?.id ?? "",
        ...(health === undefined ? {} : { health }),
      };
    });
    const startedAtMs =
      pod.run === undefined || pod.place.phase === "prepared" ? undefined : startOf(pod.run, services);
    return {
      uuid: pod.place.uuid,
      state: podState(facts),
      ...(pod.plan?.name === undefined ? {} : { name: pod.plan.name }),
      apps,
      createdAtMs: pod.createdAtMs ?? Math.floor(pod.place.sinceMs),
      ...(startedAtMs === undefined ? {} : { startedAtMs }),
      networks: pod.networks,
      run: pod.run,
      problem: pod.problem,
    };
  }
}

interface LoadedPod {
  readonly place: PodPlace;
  readonly plan: PodPlan | undefined;
  readonly problem?: string;
  readonly run?: RunRecord;
  readonly isBeingPrepared: boolean;
  readonly networks: PodStatus["networks"];
  readonly createdAtMs?: number;
}

/** Returns the time of a pod's last start. That of a unit's pod is known to systemd, since the unit starts the same pod each time. */
function startOf(record: RunRecord, services: ReadonlyMap<string, ServiceFacts>): number | undefined {
  if (record.mode !== "unit") return record.startedAtMs;
  const times = Object.values(record.services).map((name) => services.get(name)?.startedAtMs);
  return times.find((time) => time !== undefined);
}
