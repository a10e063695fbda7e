import { dirname } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { FleetdOptions } from "@keelson/fleet";
import { FakeUnitManager, Fleetd, MemoryAgentMemory, MemoryEtcd, MemoryStore } from "@keelson/fleet/testing";
import { SystemClock } from "@keelson/log/system";
// Otherwise a test loads them, with the globals of zod.
import "@keelson/deploy/container-units";
import "@keelson/services/definition";
import { ApiError, type ServiceCall } from "@keelson/fleet/client";
import { type OperationEntity, ServicesClient, type VolumeEntity } from "@keelson/services/client";
import { eventually } from "@keelson/testkit";
import { silentLogger } from "@keelson/types";
import { afterAll, beforeAll, beforeEach, onTestFinished, vi } from "vitest";
import type { Io } from "./io.ts";
import { runProgram } from "./program.ts";

export const IDS = ["113f16a7aaaaaaaaaaaaaaaaaaaaaaaa", "2222222222222222aaaaaaaaaaaaaaaa"];
/** Number of times that fleetctl's pauses are shorter here. */
const SPEED = 25;
export const HELLO = "[Unit]\nDescription=Hello\n\n[Service]\nExecStart=/bin/hello\n";

/** Two machines for the tests of a file, and fleetctl with files in memory. */
export class TestFleet {
  files: Record<string, string> = {};
  fleets: Fleetd[] = [];
  managers: FakeUnitManager[] = [];
  readonly #options: Partial<Pick<FleetdOptions, "listen" | "tls">>;

  /**
   * Registers the hooks that start and stop the machines, and remove all units before each test.
   * @param options of the first machine
   */
  constructor(options: Partial<Pick<FleetdOptions, "listen" | "tls">> = {}) {
    this.#options = options;
    beforeAll(() => this.#start());
    afterAll(async () => {
      for (const fleet of this.fleets) await fleet.stop({ drain: true });
    });
    beforeEach(async () => {
      this.files = {};
      const { stdout } = await this.fleetctl("list-unit-files --no-legend --fields unit");
      const units = stdout.split("\n").filter(Boolean);
      if (units.length > 0) await this.fleetctl(`destroy ${units.join(" ")}`);
    });
  }

  async #start(): Promise<void> {
    const clock = new SystemClock();
    const etcd = new MemoryEtcd(clock);
    this.managers = IDS.map(() => new FakeUnitManager(clock));
    this.fleets = await Promise.all(
      IDS.map((id, i) =>
        Fleetd.start({
          store: new MemoryStore(etcd),
          manager: this.managers[i] ?? new FakeUnitManager(clock),
          memory: new MemoryAgentMemory(id),
          clock,
          logger: silentLogger,
          machine: { id, ...(i === 0 ? { publicIp: "172.17.8.103", metadata: { disk: "ssd", az: "1" } } : {}) },
          listen: ["http://127.0.0.1:0"],
          ...(i === 0 ? this.#options : {}),
        }),
      ),
    );
    await eventually(() => this.fleets.every((fleet) => fleet.registry.view.machines().length === 2));
  }

  async fleetctl(line: string, env: Record<string, string> = {}, io: Partial<Io> = {}) {
    const [out, err]: [string[], string[]] = [[], []];
    const argv = line === "" ? [] : line.split(" ");
    // Only pauses take time: a process that stands still for a while, as on a busy machine, must not use up fleetctl's timeouts.
    let nowMs = 0;
    const exitCode = await runProgram(
      argv,
      { FLEETCTL_ENDPOINT: this.fleets[0]?.urls[0] ?? "", ...env },
      {
        out: (text) => void out.push(text),
        err: (text) => void err.push(`${text}\n`),
        isWatched: false,
        readFile: (path) => Promise.resolve(this.files[path]),
        quadletFiles: (directory) =>
          Promise.resolve(
            Object.entries(this.files).flatMap(([path, text]) => (dirname(path) === directory ? [{ path, text }] : [])),
          ),
        async sleep(ms) {
          const endMs = nowMs + ms;
          await sleep(ms / SPEED);
          nowMs = Math.max(nowMs, endMs);
        },
        nowMs: () => nowMs,
        signal: new AbortController().signal,
        ...io,
      },
    );
    return { exitCode, stdout: out.join(""), stderr: err.join("") };
  }
}

export const ok = (stdout: string, stderr = "") => ({ exitCode: 0, stdout, stderr });

/** Answers calls of the services API until the test ends; other calls get status 404. Returns the answered requests. */
export function answerCalls(answers: Partial<Record<ServiceCall, () => unknown>>): [ServiceCall, unknown][] {
  const requests: [ServiceCall, unknown][] = [];
  const spy = vi.spyOn(ServicesClient.prototype, "call").mockImplementation(async (call, input) => {
    const answer = answers[call];
    if (answer === undefined) throw new ApiError(404, "not found");
    requests.push([call, input]);
    return (await answer()) as never;
  });
  onTestFinished(() => spy.mockRestore());
  return requests;
}

export const RUNNING: OperationEntity = {
  id: "7",
  kind: "move",
  cause: "user",
  subject: "db",
  createdMs: 0,
  activity: "copying",
  canCancel: true,
};
export const SUCCEEDED: OperationEntity = { ...RUNNING, end: { atMs: 1, isSuccess: true, message: "done" } };
export const FAILED: OperationEntity = { ...RUNNING, end: { atMs: 1, isSuccess: false, message: "the disk is full" } };
export const VOLUME: VolumeEntity = {
  id: "v1",
  name: "db",
  path: "/var/lib/rkt/volumes/db",
  machineId: IDS[0] ?? "",
  machine: "m1",
  state: "in-use",
  usedBy: ["db@1.service"],
  backup: {},
  test: {},
  oldCopies: [],
  problems: [],
};
