// Types the commands of a script on real servers, as the judge's operator does in the simulator.
import { rm, writeFile } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";
import type { ServiceEntity } from "@keelson/services/client";
import {
  type Command,
  formatCommand,
  hasFlag,
  parseDuration,
  readFlag,
  readWord,
  type Verb,
} from "@keelson/services/testing";
import { assert } from "@keelson/types";
import { waitFor } from "../harness/wait.ts";
import type { Client } from "./client.ts";
import type { Monitor } from "./monitor.ts";
import { FIRST_SECRET, formatComposeFile, nameVolume, PROJECT, SECRET, SLOW_SWITCH } from "./project.ts";
import type { Site } from "./site.ts";

const POLL_MS = 2_000;
/** Time after which work that has a reason to wait counts as blocked. */
const PATIENCE_MS = 90_000;
const IDLE_MS = 120_000;
/** What fleetctl prints if the test has mistyped a command, which must not count as a refusal. */
const USAGE_ERROR = /unknown (?:option|command)|too many arguments|missing required argument/;

type Handlers<T> = Readonly<Partial<Record<Verb, (command: Command) => Promise<T>>>>;

const listFlags = (command: Command): string[] => (hasFlag(command, "no-block") ? ["--no-block"] : []);
const readSubject = ({ words: [volume] }: Command): string => (volume === undefined ? PROJECT : nameVolume(volume));

export class Operator {
  /** The time that each restore has asked for, by the id of its operation. */
  readonly wantedMs = new Map<string, number>();
  /** The values that `secret set` has accepted, the oldest first. */
  readonly secrets = [{ value: FIRST_SECRET, setMs: 0 }];
  /** Number of requests that the S3 server has received in two minutes without commits. */
  idleRequests: number | undefined;
  readonly #site: Site;
  readonly #client: Client;
  readonly #monitor: Monitor;
  readonly #deadlineMs: number;
  readonly #marks: number[] = [];

  /** The commands that need no fleetctl. */
  readonly #actions: Handlers<void> = {
    wait: ({ words: [duration] }) => (duration === undefined ? this.#awaitRest() : this.#wait(parseDuration(duration))),
    mark: () => this.#mark(),
    offsite: (command) => this.#setOffSite(readWord(command, 0)),
    disks: (command) => this.#setDisks(readWord(command, 0)),
    crash: (command) => this.#interrupt(command, "fleetd"),
    reboot: (command) => this.#interrupt(command, "power"),
  };

  /** The commands that the cluster may refuse. */
  readonly #requests: Handlers<boolean> = {
    deploy: (command) => this.#deploy(command),
    backup: (command) => this.#fleetctl(["backup", "run", ...listFlags(command), ...command.words.map(nameVolume)]),
    restore: (command) => this.#restore(command),
    undo: (command) => this.#replace(["volume", "undo", readSubject(command)]),
    rollback: () => this.#fleetctl(["rollback", PROJECT]),
    restart: (command) => this.#fleetctl(["restart", `${PROJECT}-${readWord(command, 0)}`]),
    secret: (command) => this.#setSecret(readWord(command, 1)),
  };

  /** At `deadlineMs` the operator stops waiting, even in the middle of a command. */
  constructor(site: Site, client: Client, monitor: Monitor, deadlineMs: number) {
    this.#site = site;
    this.#client = client;
    this.#monitor = monitor;
    this.#deadlineMs = deadlineMs;
  }

  get leftMs(): number {
    return Math.max(0, this.#deadlineMs - Date.now());
  }

  /** Returns false if the cluster has refused the command, or if it has failed. */
  async type(command: Command): Promise<boolean> {
    this.#site.note("script", formatCommand(command));
    const act = this.#actions[command.verb];
    if (act !== undefined) {
      await act(command);
      return true;
    }
    const request = this.#requests[command.verb];
    assert(request !== undefined, `real servers can follow "${formatCommand(command)}"`);
    const isAccepted = await request(command);
    if (isAccepted && !hasFlag(command, "no-block")) await this.#awaitRest();
    return isAccepted;
  }

  async #interrupt(command: Command, what: "fleetd" | "power"): Promise<void> {
    const forMs = parseDuration(readFlag(command, "for") ?? "2s");
    await this.#site.interrupt(readWord(command, 0), what, forMs);
  }

  async #setDisks(state: string): Promise<void> {
    const path = this.#site.servers.disk.join(`switches/${SLOW_SWITCH}`);
    if (state === "slow") await writeFile(path, "");
    else await rm(path, { force: true });
  }

  async #setOffSite(state: string): Promise<void> {
    if (state === "up") await this.#site.offSite.switchOn();
    else await this.#site.offSite.switchOff();
  }

  async #deploy(command: Command): Promise<boolean> {
    await writeFile(this.#site.servers.disk.join("compose.yaml"), formatComposeFile(command.file));
    return await this.#fleetctl(["deploy", ...listFlags(command), "/disk/compose.yaml"]);
  }

  async #fleetctl(words: readonly string[], input = ""): Promise<boolean> {
    const { entry, servers } = this.#site;
    // SIGKILL leaves the operation running in the cluster, which Ctrl-C would cancel.
    const timeout = `timeout --foreground --signal=KILL ${Math.ceil(this.leftMs / 1_000) + 5}`;
    const script = `printf '${input}' | ${timeout} fleetctl ${words.join(" ")} 2>&1`;
    const { exitCode, stdout } = await servers.machine(entry).attempt(script, Infinity);
    const output = stdout.trimEnd().replaceAll(/^/gm, " ".repeat(35));
    this.#site.note(entry, `fleetctl ${words.join(" ")}: exit code ${exitCode}\n${output}`);
    assert(!USAGE_ERROR.test(stdout), "fleetctl understands the command");
    return exitCode === 0;
  }

  /** Notes the next full second, when it has come. */
  async #mark(): Promise<void> {
    const markMs = Math.ceil(Date.now() / 1_000) * 1_000;
    await delay(markMs - Date.now());
    this.#marks.push(markMs);
  }

  /** `--mark=N` asks for the Nth newest mark. A number that is too large wraps around. */
  async #restore(command: Command): Promise<boolean> {
    const position = Number(readFlag(command, "mark"));
    const wantedMs = this.#marks.at(-1 - ((position - 1) % this.#marks.length));
    if (wantedMs === undefined) return false;
    const time = new Date(wantedMs).toISOString().replace(".000", "");
    return await this.#replace(
      ["backup", "restore", ...listFlags(command), readSubject(command), "--at", time],
      wantedMs,
    );
  }

  /** Types a restore or an undo, and looks up its operation, which may exist even if the command has failed. */
  async #replace(words: readonly string[], wantedMs?: number): Promise<boolean> {
    const typedMs = Date.now();
    const isAccepted = await this.#fleetctl(words);
    await waitFor("a list of operations", () => this.#monitor.listOperations(), { timeoutMs: 120_000 });
    const created = [...this.#monitor.replacements.values()].filter(({ createdMs }) => createdMs >= typedMs);
    // The restore of a project also has an operation for each of its services.
    const operation = created.find(({ subject }) => subject === PROJECT) ?? created[0];
    if (operation !== undefined && wantedMs !== undefined) this.wantedMs.set(operation.id, wantedMs);
    return isAccepted;
  }

  /** Stores the value in the database first, as ALTER USER would. */
  async #setSecret(value: string): Promise<boolean> {
    const rows = await this.#site.query("SELECT value FROM secret").catch(() => undefined);
    const previous = rows?.[0];
    if (previous === undefined) {
      this.#site.note("operator", "leaves the secret alone, because the database is down");
      return false;
    }
    await this.#storeSecret(value);
    const isAccepted = await this.#fleetctl(["secret", "set", "--no-block", SECRET], value);
    if (isAccepted) this.secrets.push({ value, setMs: Date.now() });
    else await this.#storeSecret(previous);
    return isAccepted;
  }

  async #storeSecret(value: string): Promise<void> {
    const update = () => this.#site.query(`UPDATE secret SET value = '${value}'`);
    await waitFor("a change of the secret in the database", update, { timeoutMs: 300_000, everyMs: POLL_MS });
  }

  /** Lets time pass. The first long wait in a calm cluster becomes the stretch without commits. */
  async #wait(ms: number): Promise<void> {
    const endMs = Date.now() + ms;
    const fits = ms > IDLE_MS && this.leftMs > 3 * IDLE_MS;
    const isDue = fits && this.idleRequests === undefined && this.#site.offSite.isUp;
    if (isDue && (await this.#findWork()) === undefined) await this.#countIdleRequests();
    await delay(Math.max(0, Math.min(endMs - Date.now(), this.leftMs)));
  }

  async #countIdleRequests(): Promise<void> {
    const { offSite } = this.#site;
    await this.#client.stop();
    const stoppedMs = Date.now();
    this.#site.note("client", "stops committing");
    const isShipped = async () => {
      const sample = await this.#monitor.sample().catch(() => undefined);
      return sample?.recoverableMs !== undefined && sample.recoverableMs > stoppedMs;
    };
    if (await this.#poll(isShipped, IDLE_MS)) {
      const before = offSite.requests;
      await delay(IDLE_MS);
      this.idleRequests = offSite.requests - before;
      this.#site.note("offsite", `has received ${this.idleRequests} requests in two minutes without commits`);
    }
    this.#client.start();
  }

  /** Waits until all commands have ended, and the client has seen their result. */
  async #awaitRest(): Promise<void> {
    const startMs = Date.now();
    let wasCalm = false;
    const isOver = async () => {
      const work = await this.#findWork();
      // One step of a controller may follow from another, so a single calm moment proves nothing.
      if (work === undefined && wasCalm) return true;
      wasCalm = work === undefined;
      if (work?.mayBeBlocked !== true || Date.now() - startMs < PATIENCE_MS) return false;
      this.#site.note("operator", `stops waiting: ${work.text}`);
      return true;
    };
    await this.#poll(isOver, Infinity);
    const restMs = Date.now();
    const hasCommitted = () => (this.#client.ledger.last?.sentMs ?? 0) > restMs;
    await this.#poll(hasCommitted, PATIENCE_MS);
  }

  /** Returns something that is under way. It may be blocked if it waits for the operator or for the storage. */
  async #findWork(): Promise<{ text: string; mayBeBlocked: boolean } | undefined> {
    if (this.#site.hasOutage) return { text: "a machine is down", mayBeBlocked: false };
    const operations = await this.#monitor.listOperations().catch(() => undefined);
    const services = await this.#site.list<ServiceEntity>("list-services").catch(() => undefined);
    if (operations === undefined || services === undefined) return { text: "no answer", mayBeBlocked: false };
    const isPaused = services.some(({ phase }) => phase === "paused");
    const hasFailed = this.#monitor.replacements.values().some(({ end }) => end?.isSuccess === false);
    const mayBeBlocked = isPaused || hasFailed || !this.#site.offSite.isUp;
    const service = services.find(({ isUnderway, stopping }) => isUnderway === true || stopping.length > 0);
    if (service !== undefined) return { text: `${service.name} is ${service.phase}`, mayBeBlocked };
    const operation = operations.find(({ end }) => end === undefined);
    if (operation === undefined) return undefined;
    return { text: `the ${operation.kind} of ${operation.subject} is ${operation.activity}`, mayBeBlocked };
  }

  /** Returns false if a condition is not met within `ms`, or by the deadline. */
  async #poll(isMet: () => Promise<boolean> | boolean, ms: number): Promise<boolean> {
    const endMs = Math.min(Date.now() + ms, this.#deadlineMs);
    while (!(await isMet())) {
      if (Date.now() >= endMs) return false;
      await delay(POLL_MS);
    }
    return true;
  }
}
