import { readFile } from "node:fs/promises";
import { createServer, type Server } from "node:net";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { FakeUnitManager } from "@keelson/fleet/testing";
import type { Clock, UnitName } from "@keelson/types";
import type { JobOptions, JobResult } from "@keelson/unit";

const START_MS = 2_000;

/** A unit manager whose units are listening sockets, which open two seconds after their start. */
export class ListeningManager extends FakeUnitManager {
  /** The number of health checks that the units have received. */
  checks = 0;
  readonly #directory: string;
  readonly #servers = new Map<UnitName, Server>();

  constructor(clock: Clock, runtimeDirectory: string) {
    super(clock);
    this.#directory = runtimeDirectory;
  }

  override async start(name: UnitName, options?: JobOptions): Promise<JobResult> {
    const variables = await readFile(join(this.#directory, "fleet/files", name, "variables"), "utf8");
    if (!this.#servers.has(name)) void this.#listen(name, Number(/^PORT=(\d+)/m.exec(variables)?.[1]));
    return await super.start(name, options);
  }

  override stop(name: UnitName): Promise<JobResult> {
    this.#servers.get(name)?.close();
    this.#servers.delete(name);
    return super.stop(name);
  }

  async #listen(name: UnitName, port: number): Promise<void> {
    const server = createServer((socket) => {
      this.checks++;
      socket.on("error", () => {}).resume();
    });
    this.#servers.set(name, server);
    await delay(START_MS);
    // All machines share one loopback interface, so two of them can choose the same port.
    if (this.#servers.get(name) === server) server.listen({ port, host: "127.0.0.1", reusePort: true });
  }
}
