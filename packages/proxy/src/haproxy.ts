import { mkdir } from "node:fs/promises";
import { connect, type Socket } from "node:net";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import { replaceFile } from "@keelson/host/files";
import { pathExists, readOptional } from "@keelson/host/optional";
import { listLocalBackends } from "./core/backends.ts";
import { COMMAND_BYTES_MAX, type ConfirmedCommand, diffCertificates } from "./core/certificates.ts";
import { ALERTS, INCIDENTS, ingressPorts, WORKER_SOCKET } from "./core/frontends.ts";
import { type HaproxyState, haproxyCommands, haproxyFiles, haproxyState } from "./core/haproxy-state.ts";
import { MACHINE_SLOTS_FILE } from "./core/machine-checks.ts";
import { REFUSALS_COMMAND } from "./core/overload.ts";
import { PROBE_TABLE } from "./core/probes.ts";
import { hasLocalReplica, PEER_PORT, type ProxyKeys, type RouteId, type Table } from "./core/table.ts";
import { ConfigDirectory } from "./directory.ts";
import { FailureLog } from "./failure-log.ts";
import { parseFailedChecks, parseIncident, parseOutcomes, parseTraffic } from "./haproxy-stats.ts";
import { SCRIPT_FILES } from "./lua/scripts.ts";
import {
  type OutcomesBySlot,
  type Proxy,
  type ProxyChecks,
  ProxyError,
  type ProxyStatus,
  type Traffic,
} from "./port.ts";
import { listeningPorts } from "./proc-net.ts";

export interface HaproxyOptions {
  /** Gets `haproxy.cfg`. The master listens on `master.sock` there. */
  readonly directory: string;
  readonly user?: string;
  /** Starts HAProxy in master-worker mode, unless it runs. */
  readonly start: () => Promise<void>;
  /** /proc/net as HAProxy sees it. */
  readonly procNet?: string;
}

const MASTER_SOCKET = "master.sock";
const ANSWER_MS = 20_000;
const RELOAD_MS = 60_000;
const POLL_MS = 25;
/** The pause after each chunk of incidents. During a flood of them, HAProxy drops what fleetd has no time for. */
const INCIDENTS_REST_MS = 50;
const COMMANDS_PER_LINE = 20;
/** What `set server addr` answers. All other commands answer only with errors. */
const ADDRESS_CHANGED = /^(?:.*changed from|no need to change|nothing changed).*$/gm;

/** Runs HAProxy by its files and its master socket. Changes of replicas and certificates need no reload. */
export class Haproxy implements Proxy {
  readonly checks: ProxyChecks = {
    watch: (fn, signal) => this.#watchAlerts(fn, signal),
    readFailed: async () => {
      const backends = this.#services
        .filter(hasLocalReplica)
        .flatMap(({ name, routes }) => routes.flatMap(({ id }) => (id === "all" ? [] : `at-${name}-${id}`)));
      if (this.#applied === undefined) throw new ProxyError("HAProxy has no current table");
      return parseFailedChecks(await this.#listServers(backends));
    },
  };
  readonly #options: HaproxyOptions;
  readonly #directory: ConfigDirectory;
  #applied: HaproxyState | undefined;
  #services: Table["services"] = [];
  #isWatched = false;
  readonly #failures = new FailureLog();
  /** Up to this time, the incidents have been counted. */
  #countedMs = Date.now();

  constructor(options: HaproxyOptions) {
    this.#options = options;
    this.#directory = new ConfigDirectory(options.directory, 0o700);
  }

  /** Whether the subscription to its alerts is open, which shows that HAProxy is still running. */
  get isWatched(): boolean {
    return this.#isWatched;
  }

  async apply(table: Table, keys: ProxyKeys): Promise<ProxyStatus> {
    const { directory, user, procNet = "/proc/net" } = this.#options;
    const isRunning = (await this.#processes()).workers.length > 0;
    const ports = ingressPorts(table, keys);
    // Also if the master does not answer: it may be reloading or restarting.
    const bound = ((await readOptional(join(directory, "ports"))) ?? "").split(" ").map(Number);
    const added = ports.filter((port) => !bound.includes(port));
    const listening = added.length === 0 ? new Set() : await listeningPorts(procNet);
    const takenPorts = added.filter((port) => listening.has(port));
    const threads = Math.min(8, Math.ceil(availableParallelism() / 4));
    const host = { directory, user, threads, takenPorts, hasIpv6: await pathExists(`${procNet}/tcp6`) };
    const machines = this.#applied?.machines ?? (await readOptional(join(directory, MACHINE_SLOTS_FILE)))?.split("\n");
    const state = haproxyState(table, keys, host, machines);
    this.#services = table.services;
    this.#failures.keep(new Set(table.services.map(({ name }) => name)));
    const commands = this.#applied && haproxyCommands(this.#applied, state);
    const renewals = diffCertificates((this.#applied ?? state).certificates, state.certificates, directory);
    if (commands?.length === 0 && renewals.length === 0 && isRunning) return { peerPort: PEER_PORT, takenPorts };
    this.#applied = undefined;
    await this.#directory.write(new Map([...SCRIPT_FILES, ...haproxyFiles(state)]));
    if (isRunning && commands !== undefined && (await this.#sendCertificates(renewals))) await this.#send(commands);
    else if (!isRunning || (await this.#directory.isPending())) {
      // Recorded first: after a crash of fleetd, a port of this proxy must not count as taken.
      const record = (own: readonly number[]) =>
        replaceFile(join(directory, "ports"), own.join(" "), { durable: false });
      await record(ports.filter((port) => !takenPorts.includes(port)));
      await this.#load(isRunning).catch(async (error: unknown) => {
        await record(isRunning ? bound : []);
        throw error;
      });
    }
    await this.#directory.confirm();
    this.#applied = state;
    return { peerPort: PEER_PORT, takenPorts };
  }

  async sessions(service: string, slot: number, routes: readonly RouteId[]): Promise<number> {
    // Workers from before a reload still have connections.
    const { workers } = await this.#processes(true);
    const commands = workers.flatMap((pid) =>
      routes.flatMap((id) => listLocalBackends(service, id)).map((backend) => `@!${pid} show stat ${backend} 4 -1`),
    );
    const rows = (await this.#ask(commands)).split("\n").map((line) => line.split(","));
    // The columns begin with backend, server, queued, most queued and current sessions.
    return rows.reduce((sum, row) => sum + (row[1] === `r${slot}` ? Number(row[4]) : 0), 0);
  }

  async countUpgraded(service: string, routes: readonly RouteId[]): Promise<number> {
    const { workers } = await this.#processes(true);
    const commands = workers.flatMap((pid) => routes.map((id) => `@!${pid} show table upgraded key ${service}-${id}`));
    return (await this.#ask(commands)).matchAll(/ conn_cur=(\d+)/g).reduce((sum, [, count]) => sum + Number(count), 0);
  }

  async countOutcomes(routes: ReadonlyMap<string, readonly RouteId[]>): Promise<OutcomesBySlot> {
    // The statistics of all backends would be megabytes in a large cluster.
    const backends = [...routes].flatMap(([name, ids]) => ids.flatMap((id) => listLocalBackends(name, id)));
    return parseOutcomes(await this.#listServers(backends), this.#failures);
  }

  async traffic(): Promise<ReadonlyMap<string, Traffic>> {
    const answers = await this.#ask(
      ["show stat -1 2 -1", `show table ${PROBE_TABLE}`, REFUSALS_COMMAND],
      WORKER_SOCKET,
    );
    return parseTraffic(answers, this.#failures);
  }

  #listServers(backends: readonly string[]): Promise<string> {
    return this.#ask(
      backends.map((backend) => `show stat ${backend} 4 -1`),
      WORKER_SOCKET,
    );
  }

  async #watchAlerts(fn: () => void, signal: AbortSignal): Promise<void> {
    const open = (name: string) => connect({ path: join(this.#options.directory, name), signal });
    // After a reload, the old worker would keep its connection open. The master closes its own, and so reveals the reload.
    const [master, worker] = [open(MASTER_SOCKET), open(WORKER_SOCKET)];
    // The answer to the first command confirms the subscription. The second one prints the recent alerts, and then each new one.
    worker.write(`show version; show events ${ALERTS} -w\n`);
    worker.on("data", () => {
      this.#isWatched = true;
      fn();
    });
    const incidents = open(WORKER_SOCKET);
    // The other two sockets notice when the proxy has gone.
    this.#countIncidents(incidents).catch(() => {});
    const sockets = [master.resume(), worker];
    await new Promise((resolve) => sockets.map((socket) => socket.on("error", () => {}).on("close", resolve)));
    for (const socket of [...sockets, incidents]) socket.destroy();
    this.#isWatched = false;
  }

  async #countIncidents(socket: Socket): Promise<void> {
    // HAProxy first repeats what it has noted before this subscription.
    const afterMs = Math.min(this.#countedMs, Date.now());
    let rest = "";
    socket.setEncoding("latin1").write(`show events ${INCIDENTS} -w\n`);
    for await (const chunk of socket) {
      const lines = `${rest}${chunk}`.split("\n");
      rest = lines.pop() ?? "";
      for (const incident of lines.map(parseIncident)) {
        if (incident === undefined || incident.atMs <= afterMs) continue;
        this.#failures.add(incident);
        this.#countedMs = incident.atMs;
      }
      await delay(INCIDENTS_REST_MS);
    }
  }

  async #send(commands: readonly string[]): Promise<void> {
    const errors = (await this.#ask(commands.map((command) => `@1 ${command}`))).replaceAll(ADDRESS_CHANGED, "").trim();
    if (errors !== "") throw new ProxyError(`HAProxy refused a command: ${errors.slice(0, 200)}`);
  }

  /** Reports whether HAProxy has confirmed all commands. Its answers are never logged, because they could quote a key. */
  async #sendCertificates(commands: readonly ConfirmedCommand[]): Promise<boolean> {
    for (const [command, confirmation] of commands) {
      if (command.length > COMMAND_BYTES_MAX) return false;
      if (!(await this.#exchange(`@1 ${command}\nquit\n`)).includes(confirmation)) return false;
    }
    return true;
  }

  /** Starts or reloads HAProxy, and waits for the new worker. */
  async #load(isRunning: boolean): Promise<void> {
    if (!isRunning) {
      await mkdir(join(this.#options.directory, "empty"), { recursive: true });
      await this.#options.start();
    }
    // Also after a start: systemd may have been restarting it with the earlier files.
    const before = await this.#until(({ workers }) => workers.length > 0);
    // The master closes the connection when it executes itself.
    await this.#ask(["reload"]).catch(() => {});
    const after = await this.#until(({ workers, reloads }) => workers.length > 0 && reloads !== before.reloads);
    if (after.workers[0] === before.workers[0])
      throw new ProxyError("HAProxy refused its configuration (see: journalctl -u fleet-proxy)");
  }

  async #until(isDone: (found: Processes) => boolean): Promise<Processes> {
    for (const endMs = performance.now() + RELOAD_MS; performance.now() < endMs; await delay(POLL_MS)) {
      const found = await this.#processes();
      if (isDone(found)) return found;
    }
    throw new ProxyError("HAProxy does not answer (see: journalctl -u fleet-proxy)");
  }

  async #processes(isRequired = false): Promise<Processes> {
    const asked = this.#ask(["show proc"]);
    const list = await (isRequired ? asked : asked.catch(() => ""));
    const workers = [...list.matchAll(/^(\d+) +worker/gm)].map(([, pid = ""]) => pid);
    if (isRequired && workers.length === 0) throw new ProxyError("HAProxy has no worker");
    return { workers, reloads: /^\d+ +master +(\d+)/m.exec(list)?.[1] };
  }

  async #ask(commands: readonly string[], socketName = MASTER_SOCKET): Promise<string> {
    let answers = "";
    for (let i = 0; i < commands.length; i += COMMANDS_PER_LINE)
      answers += await this.#exchange(
        `${[...commands.slice(i, i + COMMANDS_PER_LINE), "quit"].join("; ")}\n`,
        socketName,
      );
    return answers;
  }

  async #exchange(request: string, socketName = MASTER_SOCKET): Promise<string> {
    const socket = connect(join(this.#options.directory, socketName));
    socket.setTimeout(ANSWER_MS, () => socket.destroy(new Error("timeout")));
    socket.write(request);
    return await text(socket).catch((cause: unknown) => {
      throw new ProxyError("HAProxy does not answer", {}, { cause });
    });
  }
}

interface Processes {
  /** Process ids, the current worker first. */
  readonly workers: readonly string[];
  readonly reloads: string | undefined;
}
