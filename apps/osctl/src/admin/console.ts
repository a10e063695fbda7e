import { randomBytes, X509Certificate } from "node:crypto";
import { once } from "node:events";
import type { AdminClient, KnownMachine } from "@keelson/admin-client";
import { formatBytes } from "@keelson/cli";
import {
  type ClusterState,
  ConsoleServer,
  type ConsoleSource,
  type MachineState,
  type UnitAction,
  type UnitState,
} from "@keelson/console";
import { moveUnit, restartUnit } from "@keelson/fleet/client";
import { SystemClock } from "@keelson/log/system";
import { ServiceWatch } from "@keelson/services/watch";
import { identityOf, whyForbidden } from "@keelson/trust";
import type { Io } from "../io.ts";
import { type Answer, askAll, openClient } from "./common.ts";
import { fleetOf } from "./fleet.ts";
import { memoryOf, problemOf, releaseAge, statusOf, type TimedStatus } from "./inspect.ts";
import { formatLine } from "./logs.ts";

const EVERY_MS = 2_000;
const LINES = 1_000;
/** Time for the status of a machine, after which the page shows it as lost. */
const STATUS_MS = 5_000;
const CONTROL_MS = 600_000;
const LOGS = ["etcd", "fleetd", "updated", "kernel"];

/** `osctl console`: serves the cluster's page on this computer until Ctrl-C. It asks the machines with the user's certificate, so they apply the role. */
export async function serveConsole(io: Io, port: number): Promise<void> {
  const source = new AdminSource(await openClient(io), io.signal);
  await using server = await ConsoleServer.start({
    source,
    port,
    token: randomBytes(16).toString("hex"),
    clock: new SystemClock(),
    everyMs: EVERY_MS,
  });
  io.out(`${server.url}\n`);
  if (!io.signal.aborted) await once(io.signal, "abort");
}

class AdminSource implements ConsoleSource {
  readonly #client: AdminClient;
  readonly #signal: AbortSignal;
  /** Since when machines have not answered. */
  readonly #lost = new Map<string, number>();
  readonly services = new ServiceWatch(() => fleetOf(this.#client));
  readonly control?: (action: UnitAction, unit: string, machine: string) => Promise<void>;

  constructor(client: AdminClient, signal: AbortSignal) {
    this.#client = client;
    this.#signal = signal;
    const who = identityOf(new X509Certificate(client.profile.certificate));
    if (who !== undefined && whyForbidden(who, "unit-run") === undefined)
      this.control = (...order) => this.#control(...order);
  }

  async look(): Promise<ClusterState> {
    const client = this.#client;
    const info = await client.cluster().catch(() => undefined);
    const fleet = fleetOf(client);
    const answering = askAll(client, client.machines, (_, machine) =>
      statusOf(client.to(machine, AbortSignal.timeout(STATUS_MS))),
    );
    const [answers, units, states] = await Promise.all([answering, fleet.units(), fleet.states()]);
    const placed = Map.groupBy(states, ({ name }) => name);
    const placesOf = ({ name: unit, desiredState: desired, machineID }: (typeof units)[number]): UnitState[] =>
      placed.get(unit)?.map((one) => {
        const { systemdActiveState: active, systemdSubState: sub, problem, health } = one;
        return { unit, desired, machine: this.#nameOf(one.machineID), active, sub, problem, health };
      }) ?? [{ unit, desired, machine: machineID && this.#nameOf(machineID) }];
    return {
      name: client.profile.known.name,
      machines: answers.map((answer) => this.#stateOf(answer)),
      units: units.flatMap(placesOf),
      hasQuorum: info !== undefined,
      sides: [],
      lockHolders: info?.lockHolders.map((id) => this.#nameOf(id)),
    };
  }

  async machineLog(name: string, unit: string): Promise<string> {
    const lines = this.#client.to(this.#machine(name)).stream("logs", { unit, lines: LINES, follow: false });
    return (await Array.fromAsync(lines, formatLine)).join("\n");
  }

  async unitLog(unit: string, machine: string | undefined): Promise<string> {
    const machineID = machine && this.#machine(machine).machineId;
    return (
      await Array.fromAsync(fleetOf(this.#client).journal(unit, { lines: LINES, ...(machineID ? { machineID } : {}) }))
    ).join("\n");
  }

  async why(unit: string): Promise<string> {
    const { desiredState, reason, machines = [] } = (await fleetOf(this.#client).why(unit)) ?? {};
    const lines = machines.map(
      ({ id, isHere, refusal, problem }) =>
        `${this.#nameOf(id)}: ${problem ?? refusal ?? (isHere ? "it is here" : "could run it")}`,
    );
    return [`Wanted: ${desiredState ?? "no more"}${reason === undefined ? "" : `; ${reason}`}`, ...lines].join("\n");
  }

  async #control(action: UnitAction, unit: string, machine: string): Promise<void> {
    const fleet = fleetOf(this.#client);
    const signal = AbortSignal.any([this.#signal, AbortSignal.timeout(CONTROL_MS)]);
    if (action === "move") await moveUnit(fleet, unit, this.#machine(machine).machineId ?? "", signal);
    else if (action === "restart") await restartUnit(fleet, unit, signal);
    else await fleet.setDesiredState(unit, action === "start" ? "launched" : "loaded");
  }

  /** A machine stays on the page until it is removed from the cluster. */
  #stateOf({ machine: { name, role, address }, ...answer }: Answer<TimedStatus>): MachineState {
    const facts = [role, ...(address === undefined ? [] : [address.host])];
    const isWorker = role !== "server";
    if ("error" in answer)
      return { name, isWorker, state: "lost", sinceMs: this.#lost.getOrInsert(name, Date.now()), facts, logs: [] };
    this.#lost.delete(name);
    const { value: status } = answer;
    const more = [...releaseFacts(status), `load ${status.load.toFixed(2)}`, `memory ${memoryOf(status)}`];
    if (status.disk !== undefined)
      more.push(`disk ${formatBytes(status.disk.usedBytes)} of ${formatBytes(status.disk.totalBytes)}`);
    return {
      name,
      state: "running",
      isWorker,
      etcd: status.etcd,
      cordon: status.cordon,
      problem: problemOf(status),
      facts: [...facts, ...more],
      logs: LOGS.filter((log) => log !== "etcd" || role === "server"),
    };
  }

  #nameOf(id: string): string {
    return this.#client.machines.find(({ machineId }) => machineId === id)?.name ?? id;
  }

  #machine(name: string): KnownMachine {
    const found = this.#client.machines.find((one) => one.name === name);
    if (found === undefined) throw new Error(`there is no machine ${name}`);
    return found;
  }
}

function releaseFacts(status: TimedStatus): string[] {
  const { stream, openCves = 0 } = status.release ?? {};
  const age = releaseAge(status);
  const version = [status.build ?? status.version, stream, age && `${age} old`].filter(Boolean).join(", ");
  return [version, ...(openCves === 0 ? [] : [`${openCves} open ${openCves === 1 ? "CVE" : "CVEs"}`])];
}
