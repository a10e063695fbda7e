// A user of a simulated cluster. Its commands go through the real handlers of the API, and only the encryption is left out.

import type { IncomingMessage } from "node:http";
import type { Write } from "@keelson/coordination";
import type { Parts } from "@keelson/service-records";
import type { Definition, ServiceRecord, Spec } from "@keelson/service-records/schemas";
import { crc32, VERSION } from "@keelson/types";
import { type CallInput, type CallResponse, type Handlers, parseRequest, parseResponse } from "../api/validation.ts";
import { isOpen } from "../core/catalog.ts";
import { confineHandlers } from "../credentials/api.ts";
import { createDeployHandlers } from "../handlers/deploys.ts";
import { createVolumeHandlers } from "../handlers/volumes.ts";
import { adoptRecords, suspendIfOutdated } from "../restores/recover.ts";
import { proposalOf, type SimService, type SimServices } from "./sim-services.ts";
import { makeContentId, makeRecipient } from "./test-cluster.ts";
import { writeService } from "./write-service.ts";

export const PROJECT = "shop";

/** A container in the project's file. Its name is without the project. */
export interface FileService extends SimService {
  readonly name: string;
  readonly secrets?: readonly string[];
}

type Call = keyof ReturnType<typeof createDeployHandlers> | keyof ReturnType<typeof createVolumeHandlers>;
type DeployOptions = Omit<CallInput<"deploy">, "services">;

const qualify = (name: string): string => `${PROJECT}-${name}`;

/** Returns what fleetctl sends for a service. Without `replicas`, the service keeps its number. */
export function defineService({ secrets = [], after = [], ...service }: FileService): Definition {
  const { runtime, settings, options, image, imageConfig } = proposalOf({ declared: [], ...service });
  return {
    name: qualify(service.name),
    options: [...options],
    image,
    imageConfig,
    runtime: { ...runtime, project: PROJECT, files: [], secrets: [...secrets] },
    settings: { ...settings, replicas: service.replicas },
    after: after.map(qualify),
    places: {},
  };
}

export class SimOperator {
  readonly #sim: SimServices;
  readonly #parts: Parts;
  readonly #handlers: Pick<Handlers, Call>;

  constructor(sim: SimServices) {
    const { fleet, view } = sim;
    this.#sim = sim;
    const draft = async (content: unknown) => {
      const bytes = content instanceof Uint8Array ? content : Buffer.from(JSON.stringify(content));
      const id = makeContentId(crc32(0, bytes));
      return { id, save: () => this.#write([view.put("content", id, {})]) };
    };
    const { registry, writer, random } = fleet;
    const clock = sim.skewClock(fleet.clock, () => Math.max(0, ...sim.skewsMs.values()));
    const real = {
      view,
      registry,
      writer,
      clock,
      random,
      membership: sim.membership,
      machineId: fleet.machines[0]?.id,
    };
    const crypto = { keyring: { require: async () => [] }, contents: { draft } };
    this.#parts = { ...real, ...crypto, isEmbedded: false } as unknown as Parts;
    this.#handlers = { ...createDeployHandlers(this.#parts), ...createVolumeHandlers(this.#parts) };
  }

  /** Gives the cluster a key and a first service. The very first deploy of a cluster would look at the routes of this host. */
  static async open(sim: SimServices): Promise<SimOperator> {
    const { fleet, view } = sim;
    const operator = new SimOperator(sim);
    await fleet.until("all machines are registered", () => view.fleet.machines().length === fleet.machines.length);
    const keys = [{ id: makeContentId(0).slice(0, 8), isExposed: false }];
    const keyring = {
      keys,
      holders: [...(view.single("keyring")?.holders ?? []), makeRecipient("m1")],
      recovery: [makeRecipient("ca")],
      file: "",
    };
    const network = { blocksMetadata: true, blocksRouting: true };
    await fleet.drive(
      operator.#write([
        view.putSingle("keyring", keyring),
        view.putSingle("network", network),
        ...[...view.all("holder")].flatMap(([id, holder]) =>
          id === "m1" ? [] : view.put("holder", id, { ...holder, version: VERSION }),
        ),
        view.put("holder", "m1", { recipient: makeRecipient("m1"), version: VERSION }),
      ]),
    );
    await fleet.drive(sim.deploy([{ name: "other", version: 0, replicas: 0 }]));
    return operator;
  }

  /** Makes a call, and returns when the API has answered. The cluster carries the command out afterwards. With `project`, it uses that project's credential. */
  async call<C extends Call>(call: C, input: CallInput<C>, name = "", project?: string): Promise<CallResponse<C>> {
    const confined = project === undefined ? {} : confineHandlers(this.#parts, this.#handlers as Handlers, project);
    const handlers: Pick<Handlers, Call> = { ...this.#handlers, ...confined };
    const request = parseRequest(call, JSON.parse(JSON.stringify(input)));
    const handle = async () => await handlers[call](request, name, { raw: {} as IncomingMessage });
    return parseResponse(call, await this.#sim.fleet.drive(handle()));
  }

  /** Deploys a file, in which the project's other services are orphans. */
  deploy(file: readonly FileService[], options: DeployOptions = {}): Promise<CallResponse<"deploy">> {
    const services = file.map(defineService);
    const orphans = this.listServices().flatMap(({ name }) => (services.some((one) => one.name === name) ? [] : name));
    return this.call("deploy", { services, orphans, ...options });
  }

  /** The step of `--from-backup` that follows the restore of etcd. */
  adoptRecords(adoption: Parameters<typeof adoptRecords>[1]): Promise<void> {
    return this.#sim.fleet.drive(adoptRecords(this.#parts, adoption));
  }

  /** The first step of a newly elected controller. */
  suspendIfOutdated(quorumLossFile: string): Promise<void> {
    return this.#sim.fleet.drive(suspendIfOutdated(this.#parts, quorumLossFile));
  }

  setSecret(name: string, value: string): Promise<CallResponse<"setSecret">> {
    return this.call("setSecret", { value: btoa(value) }, name);
  }

  /** Returns the services of the project, without one-off commands. */
  listServices(): ServiceRecord[] {
    return this.#sim.view
      .listedServices()
      .filter(({ wanted, isOneOff }) => wanted.runtime.project === PROJECT && !isOneOff);
  }

  /** Returns the versions of a service that run on the machines, such as `v2`. */
  async listRunning(name: string): Promise<string[]> {
    const versions = new Set<string>();
    for (const { manager } of this.#sim.fleet.machines)
      for (const unit of manager.running().filter((one) => one.startsWith(`${qualify(name)}@`)))
        versions.add(/^ExecStart=\w+ (v\d+)/m.exec((await manager.content(unit)) ?? "")?.[1] ?? "");
    return [...versions].sort();
  }

  /** Waits until no deployment or rollout is under way, and no removed replica runs. */
  async settle(): Promise<void> {
    const { fleet, view } = this.#sim;
    const isCalm = () =>
      !view.all("deployment").values().some(isOpen) &&
      view.listedServices().every(({ phase }) => !["deploying", "reverting", "destroying"].includes(phase)) &&
      fleet.machines.every(({ manager }) => manager.running().every((unit) => view.fleet.unit(unit) !== undefined));
    await fleet.until("all deploys have ended", isCalm, 600_000);
  }

  /** Turns the project's records into those that Keelson 0.5.0 would have written for the same commands. */
  async forgetReleases(): Promise<void> {
    const { fleet, view } = this.#sim;
    const strip = (spec: Spec) => ({ ...spec, release: undefined, published: undefined });
    const writes = this.listServices().map((record) => {
      const history = record.history.map((entry) => ({ ...entry, origin: undefined, code: undefined }));
      const { wanted, good } = record;
      return writeService(view, { ...record, history, wanted: strip(wanted), good: good && strip(good) });
    });
    for (const kind of ["release", "delta", "baseline", "deployment"] as const)
      writes.push(...[...view.all(kind).keys()].map((name) => view.put(kind, name, undefined)));
    for (const { key, value } of fleet.etcd.read([{ prefix: view.keys.data("revisions/") }]).entries)
      writes.push({ type: "put", key, value: JSON.stringify({ ...JSON.parse(value), settings: undefined }) });
    await fleet.drive(this.#write(writes));
  }

  #write(writes: Write[]): Promise<undefined> {
    return this.#sim.fleet.writer.attempt(() => ({ conditions: [], writes, then: undefined }));
  }
}
