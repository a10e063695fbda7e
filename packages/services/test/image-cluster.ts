import { once } from "node:events";
import { mkdir } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { ClusterImages } from "@keelson/cluster-images";
import { listHolders, listImageServers, listRetainedImages } from "@keelson/cluster-images/core";
import type { ApiError } from "@keelson/fleet";
import { Loops } from "@keelson/fleet/internal";
import { listOptional } from "@keelson/host/optional";
import { openMachineImages } from "@keelson/images";
import { SystemClock } from "@keelson/log";
import type { Parts } from "@keelson/service-records";
import type { TempDir } from "@keelson/testkit";
import { silentLogger } from "@keelson/types";
import { propose, TestCluster } from "../src/testing/test-cluster.ts";

/** Its time advances only by hand, while the loops that sleep on it keep running. */
class ManualClock extends SystemClock {
  nowMs = 0;
  override monotonicMs = () => this.nowMs;
  override after = (_: number, fn: () => void) => super.after(25, fn);
}

/** The real image stores of several machines on loopback, around records that the test writes. */
export class ImageCluster implements AsyncDisposable {
  readonly records = new TestCluster();
  readonly clock = new ManualClock();
  /** The machine from which requests seem to come, or a user's role. */
  caller = "admin";
  /** The content of the secret registry-auth. */
  auth = "";
  /** The commands of every revision. */
  command = "";
  writes = 0;
  readonly #work: TempDir;
  readonly #machines = new Map<string, { images: ClusterImages; stop: () => Promise<void> }>();
  #serial = 0;

  constructor(work: TempDir) {
    this.#work = work;
  }

  /** Starts a machine. m4 is a worker. */
  async start(machineId: string): Promise<void> {
    const { records, clock } = this;
    const [stopping, hasEngine] = [new AbortController(), machineId !== "m4"];
    const { signal } = stopping;
    const count = () => ++this.#serial;
    // The same value passes for a revision and for a saved service. Revision 0 exists only after a takeover.
    const read = async ([{ key }]: [{ key: string }]) => {
      const options = [{ section: "Service", name: "ExecStartPre", value: this.command }];
      return { entries: key.endsWith("/0") ? [] : [{ value: JSON.stringify({ ...propose(), options }) }] };
    };
    const registry = {
      get revision() {
        return count();
      },
      subscribe: () => new DisposableStack(),
      store: { read },
    } as unknown as Parts["registry"];
    const publishState = (part: string, value: string) => {
      this.writes++;
      records.set(records.keys.state(part, machineId), value);
    };
    await mkdir(this.#work.join(machineId), { recursive: true });
    const images = new ClusterImages({
      view: records.view,
      registry,
      machineId,
      clock,
      signal,
      hasEngine,
      logger: silentLogger,
      loops: new Loops(clock, silentLogger),
      agent: { isReady: true, publishState },
      contents: { read: async () => Buffer.from(this.auth) },
      tls: undefined,
      directory: this.#work.join(machineId, "images"),
      sourcesFile: this.#work.join(machineId, "sources.json"),
    });
    const server = createServer((raw, response) => {
      const rights = () => (this.caller === "admin" ? undefined : "forbidden");
      const callerMachineId = this.caller.startsWith("m") ? this.caller : undefined;
      images
        .serve({ method: "GET", query: new URLSearchParams(), raw, response, signal, rights, callerMachineId })
        .catch((error: ApiError) => response.writeHead(error.status).end());
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    records.setMachine(machineId, { apiUrl: `http://127.0.0.1:${(server.address() as AddressInfo).port}` });
    if (hasEngine) records.set(records.keys.engineElection + machineId, JSON.stringify({ MachineID: machineId }));
    const running = images.run(signal);
    const stop = async () => {
      stopping.abort();
      server.close().closeAllConnections();
      await running;
    };
    this.#machines.set(machineId, { images, stop });
  }

  async lose(machineId: string): Promise<void> {
    await this.#machines.get(machineId)?.stop();
    this.#machines.delete(machineId);
    this.records.loseMachine(machineId).put("images", machineId, undefined);
  }

  /** Deploys a service whose replicas run on one machine. */
  deploy(image: string, name = "web", machineId = "m4"): void {
    this.records.run({ ...propose({ name, version: ++this.#serial }), image }, machineId);
    const history = this.records.read(name).history.map((entry) => ({ ...entry, createdMs: entry.revision }));
    this.records.update({ history }, name);
  }

  /** Pulls an image as rkt does on m4, by default into an empty store. Returns its id. */
  async pull(image: string, { architecture = "amd64", store = `rkt-${++this.#serial}` } = {}): Promise<string> {
    await this.#machines.get("m4")?.images.publishSources();
    using machine = await openMachineImages({
      root: this.#work.join(store),
      home: this.#work.path,
      clusterSourcesFile: this.#work.join("m4/sources.json"),
      retry: { retries: 0 },
    });
    return (await machine.store.pull(image, { platform: { os: "linux", architecture } })).id;
  }

  listHolders(image: string): string[] {
    const { view } = this.records;
    const id = listRetainedImages(view).get(image)?.id ?? "";
    return listHolders(listImageServers(view), id).map(({ machineId }) => machineId);
  }

  /** Lets a server read the configuration of an image from its registry. */
  async readConfig(machineId: string, image: string) {
    return await this.#machines.get(machineId)?.images.readConfig(image);
  }

  async listBlobs(machineId: string): Promise<string[]> {
    return (await listOptional(this.#work.join(machineId, "images/blobs"))).map((name) => name.replace("-", ":"));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { stop } of this.#machines.values()) await stop();
  }
}
