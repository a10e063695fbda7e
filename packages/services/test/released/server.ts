import type { IncomingMessage } from "node:http";
import { type AgeKey, Contents, Keyring, type Parts } from "@keelson/service-records";
import {
  type CallInput,
  type CallResponse,
  type Handlers,
  parseRequest,
  parseResponse,
} from "../../src/api/validation.ts";
import { isOpen } from "../../src/core/catalog.ts";
import { confineHandlers } from "../../src/credentials/api.ts";
import { createDeployHandlers } from "../../src/handlers/deploys.ts";
import { createVolumeHandlers } from "../../src/handlers/volumes.ts";
import type { SimVolumes } from "../../src/testing/sim-volumes.ts";

type Call = keyof ReturnType<typeof createDeployHandlers> | keyof ReturnType<typeof createVolumeHandlers>;

/** The file `cluster.json`: what a cluster has on its disks after all machines have lost their power. */
export interface StoredCluster {
  readonly wallMs: number;
  /** The private key of the server m1. */
  readonly identity: string;
  /** The keys of etcd that have no lease. */
  readonly entries: readonly { key: string; value: string; createRevision: number; modRevision: number }[];
  /** See `SimDisks` for these two. */
  readonly directories: Readonly<Record<string, number>>;
  readonly repositories: Readonly<Record<string, readonly string[]>>;
}

/** The API of the server m1 in a simulated cluster. Unlike `SimOperator`, it really encrypts. */
export class Server {
  readonly parts: Parts;
  readonly #sim: SimVolumes;

  constructor(sim: SimVolumes, identity: AgeKey) {
    this.#sim = sim;
    const { fleet, view, membership } = sim;
    const { registry, writer, random } = fleet;
    const clock = sim.skewClock(fleet.clock, () => Math.max(0, ...sim.skewsMs.values()));
    const common = { view, writer, machineId: "m1", identity, membership };
    const keyring = new Keyring({ ...common, isHolder: true, saveIdentity: async () => {} });
    const contents = new Contents({ ...common, store: registry.store, keyring });
    this.parts = { ...common, registry, clock, random, keyring, contents, isEmbedded: false } as unknown as Parts;
  }

  /** Makes a call as an admin, or with the credential of a project. */
  async call<C extends Call>(call: C, input: CallInput<C>, name = "", project?: string): Promise<CallResponse<C>> {
    const all: Pick<Handlers, Call> = { ...createDeployHandlers(this.parts), ...createVolumeHandlers(this.parts) };
    const confined = project === undefined ? {} : confineHandlers(this.parts, all as Handlers, project);
    const handlers: Pick<Handlers, Call> = { ...all, ...confined };
    const request = parseRequest(call, JSON.parse(JSON.stringify(input)));
    const handle = async () => await handlers[call](request, name, { raw: {} as IncomingMessage });
    return parseResponse(call, await this.#sim.fleet.drive(handle()));
  }

  /** Waits until the project's deploys and restores, and all operations on volumes, have ended. */
  async settle(project: string): Promise<void> {
    const { fleet, view } = this.#sim;
    const isCalm = () => {
      const restore = view.get("restore", project);
      if (restore !== undefined && restore.end === undefined) return false;
      const deployments = [...view.all("deployment").values()].filter((one) => one.project === project);
      const services = view.listedServices().filter(({ wanted }) => wanted.runtime.project === project);
      return (
        !deployments.some(isOpen) &&
        services.every(({ phase }) => !["deploying", "reverting", "destroying"].includes(phase))
      );
    };
    await fleet.until(`all changes of ${project} have ended`, isCalm, 1_500_000);
    await this.#sim.settle();
  }
}
