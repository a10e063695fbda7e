import { randomBytes } from "node:crypto";
import { mkdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { type Machine } from "@keelson/cluster";
import { type RunResult, runProcess, type TempDir, tempDir } from "@keelson/testkit";
import { ClusterFixture } from "./fixture.ts";
import type { Hypervisor } from "./hypervisors.ts";
import { blockWith } from "./manual.ts";
import { FETCH_BUSYBOX, writeBusybox } from "./registry.ts";
import { ROOT } from "./tools.ts";
import { waitFor } from "./wait.ts";

/** The pages have the addresses of libvirt's network. */
const PAGE_NETWORK = /192\.168\.122\./g;
const COMMAND_MS = 1_200_000;

/** An operator's computer with the files of a cluster with mTLS, and the machines that boot from them. */
export class MtlsSite extends ClusterFixture {
  readonly hypervisor: Hypervisor;
  readonly work: TempDir;
  /** Further variables of each shell. */
  variables: Readonly<Record<string, string>> = {};

  private constructor(hypervisor: Hypervisor, work: TempDir) {
    const parts = new AsyncDisposableStack();
    super({ parts });
    this.work = parts.use(work);
    this.hypervisor = parts.use(hypervisor);
    parts.defer(async () => {
      await Promise.all(this.machines.map((machine) => machine.kill()));
    });
  }

  static async create(hypervisor: Hypervisor): Promise<MtlsSite> {
    return new MtlsSite(hypervisor, await tempDir("site"));
  }

  /** Returns the environment of a person's shell. */
  envOf(user = "operator"): Record<string, string | undefined> {
    const home = this.work.join("home", user);
    return {
      ...process.env,
      PATH: `${join(ROOT, "bin")}:${process.env["PATH"]}`,
      KEELSON_HOME: home,
      KEELSON_PROFILE: "prod",
      SUDO_USER: user,
      ...this.variables,
    };
  }

  /** Returns the files of a person's profile. */
  filesOf(user = "operator"): { caFile: string; certFile: string; keyFile: string } {
    const at = (name: string) => this.work.join("home", user, "prod", name);
    return { caFile: at("ca.crt"), certFile: at("client.crt"), keyFile: at("client.key") };
  }

  /** Returns a text of a page with the addresses of these machines. */
  withOwnNetwork(text: string): string {
    return text.replace(PAGE_NETWORK, this.hypervisor.addressOf("m1").replace(/\d+$/, ""));
  }

  /** Runs commands as a person types them. */
  async try(script: string, user?: string): Promise<RunResult> {
    return await runProcess("sh", ["-euc", this.withOwnNetwork(script)], {
      cwd: this.work.path,
      env: this.envOf(user),
      timeoutMs: COMMAND_MS,
    });
  }

  /** Runs commands that must succeed, and returns their output. */
  async sh(script: string, user?: string): Promise<string> {
    const { code, stdout, stderr } = await this.try(script, user);
    if (code !== 0) throw new Error(`${script}\nexit code ${code}\n${stdout}${stderr}`);
    const line = script.trim().split("\n").join("; ");
    this.timeline.add(user ?? "operator", line.length > 100 ? `${line.slice(0, 100)}…` : line);
    if (process.env["KEELSON_KEEP"] === "1") process.stdout.write(stderr + stdout);
    return stdout;
  }

  /** Repeats commands until they succeed. */
  async eventually(script: string, user?: string): Promise<string> {
    const options = { timeoutMs: this.hypervisor.patienceMs, everyMs: 500 };
    return (await waitFor(script, async () => ({ stdout: await this.sh(script, user) }), options)).stdout;
  }

  /** Boots a machine with a new disk. Its configuration is that of the site, unless one is given. */
  async boot(name: string, config?: string): Promise<Machine> {
    await this.byName.get(name)?.kill();
    const directory = this.work.join("machines", `${name}-${randomBytes(2).toString("hex")}`);
    await mkdir(directory, { recursive: true });
    const text = config ?? (await readFile(this.work.join("prod/secrets", `${name}.ign`), "utf8"));
    const machine = await this.hypervisor.prepare(name, directory, text);
    this.byName.set(name, machine);
    this.timeline.add(name, "power-on with a new disk");
    await machine.restart();
    return machine;
  }

  /** Adds a machine that the caller has made, in place of an earlier one of that name. */
  adopt(name: string, machine: Machine): void {
    this.byName.set(name, machine);
  }

  /** Runs the container of the start page, returns what it answers, and removes it. */
  async tryFirstContainer(): Promise<string> {
    await writeBusybox(this.work.join("busybox.tar"));
    for (const name of this.byName.keys()) await this.sh(`osctl exec -i -n ${name} -- ${FETCH_BUSYBOX} - <busybox.tar`);
    const address = /^web\.service\s.*\/([\d.]+)/m.exec(await this.sh(blockWith("web.container")))?.[1];
    if (address === undefined) throw new Error("fleetctl lists no web.service");
    const answer = await this.eventually(`curl -sf --noproxy '*' http://${address}:8080/hostname`);
    await this.sh("fleetctl destroy web.service");
    return answer;
  }
}
