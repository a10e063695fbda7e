// Which `Listen=` ports and published ports are open.

import type { Table } from "@keelson/proxy/core";
import { isJob, unqualify } from "../file.ts";
import { type Check, findOnly, hasSucceeded, type Model, type Rest, type Typed } from "../model.ts";
import { isServing, listReplicas, type Observation, type Unit } from "../observation.ts";
import { demand } from "../promises.ts";
import { hasFlag, type Service } from "../script.ts";
import { visit } from "../visitors.ts";

const listWantedPorts = ({ keys }: Service): string[] => [...(keys.listen ?? []), ...(keys.publish ?? [])].sort();

export function listOpenPorts(now: Observation, name: string): string[] {
  const listeners = (now.table?.ingress?.listeners ?? []).filter(({ service }) => unqualify(service) === name);
  const published = listReplicas(now, name).flatMap(({ publishedPorts }) => publishedPorts);
  return [...new Set([...listeners.map(({ port }) => String(port)), ...published])].sort();
}

export class PortCheck implements Check {
  /** The ports that each service had when it last served at a rest, and those that deploys have asked for since. */
  readonly #allowed = new Map<string, Set<string>>();

  /** Each version that has run without a port of its file, such as `web 1 8000`. A rollback may return to that state. */
  readonly #withheld = new Set<string>();
  readonly #model: Model;

  constructor(model: Model) {
    this.#model = model;
  }

  onAccepted({ command, answer }: Typed): void {
    // The next command may replace this one before any rest shows what it has withheld.
    for (const warning of answer.warnings ?? []) {
      const [, port, service] = /^port (\d+) of (\S+) stays closed/.exec(warning) ?? [];
      if (service === undefined) continue;
      const name = unqualify(service);
      for (const { version } of this.#model.listFiles(name)) this.#withheld.add(`${name} ${version} ${port}`);
    }
    for (const service of command.file) {
      const allowed = this.#allowed.getOrInsertComputed(service.name, () => new Set());
      for (const port of listWantedPorts(service)) allowed.add(port);
    }
  }

  onTable(_machineId: string, { ingress }: Table): void {
    for (const { service, port } of ingress?.listeners ?? []) this.#requireAllowed(unqualify(service), String(port));
  }

  onStart({ service, publishedPorts }: Unit): void {
    for (const port of publishedPorts) this.#requireAllowed(service, port);
  }

  verify(rest: Rest): void {
    const { now } = rest;
    const only = findOnly(rest);
    if (only === undefined || now.table === undefined) return;
    this.#verifyKept(only, now);
    if (!hasSucceeded(only, now)) return;
    // A port stays where it is until the service that is to get it runs.
    const unmoved = only.command.file.filter(({ name }) => !isServing(now, name)).flatMap(listWantedPorts);
    for (const service of only.command.file) {
      if (isJob(service) || !isServing(now, service.name)) continue;
      const own = listWantedPorts(service);
      const isJudged = (port: string) => own.includes(port) || !unmoved.includes(port);
      const open = listOpenPorts(now, service.name).filter(isJudged).join();
      const wanted = own.join();
      demand(open === wanted, "exact-access", `${service.name} has the ports [${open}] instead of [${wanted}]`);
    }
  }

  learn({ now }: Rest): void {
    if (now.table === undefined) return;
    const { listeners = [], hosts } = now.table.ingress ?? {};
    const refusals = [...visit(hosts).values()].filter(({ isAdmitted }) => !isAdmitted);
    for (const name of now.services.keys()) {
      if (!isServing(now, name)) continue;
      // A port that is open anyway may return to a service that refuses nobody.
      const isGuarded = refusals.some(({ service }) => service === name);
      // A service may still be waiting for a port of its file.
      const awaited = this.#model.latest.get(name)?.keys.listen ?? [];
      const movable = listeners.filter(({ port }) => !isGuarded || awaited.includes(String(port)));
      this.#noteWithheld(now, name);
      this.#allowed.set(name, new Set([...listOpenPorts(now, name), ...movable.map(({ port }) => String(port))]));
    }
  }

  #noteWithheld(now: Observation, name: string): void {
    const version = listReplicas(now, name)[0]?.version;
    const wanted = this.#model.listFiles(name).flatMap(listWantedPorts);
    const open = listOpenPorts(now, name);
    for (const port of wanted) if (!open.includes(port)) this.#withheld.add(`${name} ${version} ${port}`);
  }

  #verifyKept({ command, before }: Typed, now: Observation): void {
    if (!["deploy", "rollback"].includes(command.verb) || hasFlag(command, "force")) return;
    for (const name of now.services.keys()) {
      if (!isServing(before, name) || !isServing(now, name)) continue;
      const version = listReplicas(now, name)[0]?.version;
      const running = this.#model.listFiles(name).filter((file) => file.version === version);
      const files = [...running, ...command.file.filter((file) => file.name === name)];
      const isWanted = (port: string) =>
        !this.#withheld.has(`${name} ${version} ${port}`) &&
        files.every((file) => listWantedPorts(file).includes(port));
      const open = [...now.services.keys()].flatMap((one) => listOpenPorts(now, one));
      for (const port of listOpenPorts(before, name).filter(isWanted))
        demand(open.includes(port), "port-stays", `${name} has lost port ${port}`);
    }
  }

  #requireAllowed(service: string, port: string): void {
    const isAllowed = this.#allowed.get(service)?.has(port) === true;
    demand(isAllowed, "port-access", `port ${port} was closed, and now leads to ${service}`);
  }
}
