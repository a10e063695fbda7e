// Takes all projects of one server through the steps together, so that they share its boot and its reboot.
import { scaled } from "@keelson/testkit";
import { applyIntent, compare, type Difference, type Fact, maySettle } from "./comparison.ts";
import { formatRound } from "./file-scripts.ts";
import { formatFirewall } from "./firewall.ts";
import type { Project, Server } from "./model.ts";
import { observeFiles } from "./observe-files.ts";
import { listPublishedPorts, observePorts, type PublishedPort } from "./observe-ports.ts";
import { formatFirstUse, formatIsUp, formatStart } from "./project-scripts.ts";
import { HOSTS, type Site } from "./site.ts";
import { STEPS, type Step } from "./steps.ts";
import { Verdict } from "./verdict.ts";

/** How many projects are worked on at once. */
const WORKERS = 3;
const SETTLE_MS = 10_000;
const SETTLE_AFTER_BOOT_MS = 90_000;

async function forEachInParallel<T>(items: readonly T[], work: (item: T) => Promise<unknown>): Promise<void> {
  const queue = items.values();
  const workOff = async () => {
    for (const item of queue) await work(item);
  };
  await Promise.all(Array.from({ length: WORKERS }, workOff));
}

export class Trial {
  readonly #site: Site;
  readonly #server: Server;
  readonly #ports: PublishedPort[] = [];
  /** What the projects have shown under Docker. */
  #reference: readonly Fact[] = [];
  #round = 0;

  constructor(site: Site, server: Server) {
    this.#site = site;
    this.#server = server;
  }

  async run(): Promise<Verdict[]> {
    const verdicts = this.#server.projects.map((project) => new Verdict(project));
    await this.#timed("the start under Docker", () => this.#startUnderDocker());
    let remaining = verdicts;
    for (const step of STEPS) {
      if (step.removesDocker) remaining = remaining.filter(({ refusal }) => refusal === undefined);
      await this.#timed(step.name, () => this.#takeStep(step, remaining));
      remaining = remaining.filter(({ hasFailed }) => !hasFailed);
    }
    return verdicts;
  }

  async #timed(name: string, work: () => Promise<void>): Promise<void> {
    const startedMs = performance.now();
    await work();
    const seconds = Math.round((performance.now() - startedMs) / 1000);
    process.stdout.write(`${this.#server.name}: ${name} took ${seconds} s\n`);
  }

  async #startUnderDocker(): Promise<void> {
    const site = this.#site;
    const { projects } = this.#server;
    await site.install(this.#server);
    await forEachInParallel(projects, async (project) => {
      await site.run(formatStart(project));
      await site.servers.eventuallyOn(HOSTS.server, formatIsUp(project), 60_000);
      this.#ports.push(...(await listPublishedPorts(site, project)));
      await site.run(formatFirstUse(project));
    });
    await site.run(formatFirewall(this.#server));
    await this.#writeRound(projects);
    this.#reference = await this.#observe(projects);
  }

  async #takeStep(step: Step, verdicts: readonly Verdict[]): Promise<void> {
    await step.prepare?.(this.#site);
    const accepted = verdicts.filter(({ refusal }) => refusal === undefined);
    await forEachInParallel(accepted, (verdict) => this.#runCommand(step, verdict));
    const running = verdicts.filter(({ hasFailed }) => !hasFailed);
    await this.#judge(step, running, `after ${step.name}`, step.removesDocker ? SETTLE_AFTER_BOOT_MS : SETTLE_MS);
    await this.#writeRound(running.map(({ project }) => project));
    await this.#judge(step, running, `after ${step.name} and further writes`, SETTLE_MS);
  }

  async #runCommand(step: Step, verdict: Verdict): Promise<void> {
    if (step.command === undefined) return;
    const { project } = verdict;
    const before = step.mayRefuse ? await this.#describeContainers(project) : undefined;
    const script = `exec 2>&1; cd ${project.directory}\n${step.command(project)}`;
    const { exitCode, stdout } = await this.#site.servers.machine(HOSTS.server).attempt(script, scaled(600_000));
    if (exitCode === 0) return;
    const isUntouched = before !== undefined && before === (await this.#describeContainers(project));
    if (isUntouched) verdict.refusal = stdout;
    else verdict.addFailure(step.name, stdout);
  }

  /** Returns a text that changes if a container of the project is stopped, restarted, replaced or disabled. */
  async #describeContainers({ name }: Project): Promise<string> {
    const format = "{{.Id}} {{.State.Status}} {{.State.StartedAt}} {{.HostConfig.RestartPolicy.Name}}";
    return await this.#site.run(`docker ps -aq --filter label=com.docker.compose.project=${name} |
      sort | xargs -r docker inspect -f '${format}'`);
  }

  /** Observes the projects until all that should answer do so, or the time is up, and records the differences. */
  async #judge(step: Step, verdicts: readonly Verdict[], moment: string, patienceMs: number): Promise<void> {
    const deadlineMs = performance.now() + scaled(patienceMs);
    let unsettled = verdicts;
    while (unsettled.length > 0) {
      const mayWait = performance.now() < deadlineMs;
      const facts = await this.#observe(unsettled.map(({ project }) => project));
      const waiting: Verdict[] = [];
      for (const verdict of unsettled) {
        const differences = this.#compare(step, verdict, facts);
        const isStarting = differences.some((difference) => verdict.isNew(difference) && maySettle(difference));
        if (mayWait && isStarting) waiting.push(verdict);
        else verdict.addDifferences(moment, differences);
      }
      unsettled = waiting;
    }
  }

  #compare(step: Step, { project, refusal }: Verdict, facts: readonly Fact[]): Difference[] {
    const isOwn = (fact: Fact) => fact.project === project.name;
    const reference = this.#reference.filter(isOwn);
    const expected = refusal === undefined ? applyIntent(reference, step) : reference;
    return compare(expected, facts.filter(isOwn));
  }

  async #writeRound(projects: readonly Project[]): Promise<void> {
    this.#round++;
    await forEachInParallel(projects, (project) => this.#site.run(formatRound(project, this.#round)));
  }

  async #observe(projects: readonly Project[]): Promise<Fact[]> {
    const ports = this.#ports.filter((port) => projects.some(({ name }) => name === port.project));
    const facts = await observePorts(this.#site, ports, this.#server.hasIpv6);
    await forEachInParallel(projects, async (project) => {
      facts.push(...(await observeFiles(this.#site, project, this.#round)));
    });
    return facts;
  }
}
