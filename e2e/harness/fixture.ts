import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type Machine } from "@keelson/cluster";
import { scaled } from "@keelson/testkit";
import { Timeline } from "./timeline.ts";
import { ROOT } from "./tools.ts";
import { waitFor } from "./wait.ts";

/** Maximum length of each output stream in the error of a failed script. */
const OUTPUT_MAX = 8_000;

export interface FixtureOptions {
  /** What ends with the cluster, such as its machines, network and directories. */
  readonly parts: AsyncDisposableStack;
  readonly timeline?: Timeline;
  /** Timeout of one script on a machine. Default: two minutes. */
  readonly commandMs?: number;
}

/** A cluster under test, of any kind of machine. A subclass adds the way in which the machines are set up. */
export class ClusterFixture<M extends Pick<Machine, "exec" | "logs"> = Machine> implements AsyncDisposable {
  readonly timeline: Timeline;
  protected readonly byName = new Map<string, M>();
  readonly #parts: AsyncDisposableStack;
  readonly #commandMs: number;

  protected constructor({ parts, timeline = new Timeline(), commandMs = 120_000 }: FixtureOptions) {
    this.#parts = parts;
    this.timeline = timeline;
    this.#commandMs = commandMs;
  }

  get machines(): M[] {
    return [...this.byName.values()];
  }

  machine(name: string): M {
    const machine = this.byName.get(name);
    if (machine === undefined) throw new Error(`the cluster has no machine ${name}`);
    return machine;
  }

  /** Runs a script as root on a machine, without using Keelson's programs, and returns its output. @throws Error unless it succeeds */
  async on(name: string, script: string): Promise<string> {
    const { exitCode, stdout, stderr } = await this.machine(name).exec(script, { timeoutMs: scaled(this.#commandMs) });
    if (exitCode === 0) return stdout;
    throw new Error(
      `${name}: ${script}\nexit code ${exitCode}\n${stdout.slice(-OUTPUT_MAX)}${stderr.slice(-OUTPUT_MAX)}`,
    );
  }

  /** Repeats a script on a machine until it succeeds, even across a reboot, and returns its output. */
  async eventuallyOn(name: string, script: string, timeoutMs: number, what = script): Promise<string> {
    return await waitFor(`${name}: ${what}`, () => this.on(name, script), { timeoutMs, everyMs: 1_000 });
  }

  /** Saves the logs of the cluster in `out/e2e`, and prints the path. */
  async keepEvidence(scenario: string): Promise<void> {
    const directory = join(ROOT, "out/e2e", scenario);
    await mkdir(directory, { recursive: true });
    await this.collect(directory);
    process.stdout.write(`evidence kept in ${directory}\n`);
  }

  protected async collect(directory: string): Promise<void> {
    for (const [name, machine] of this.byName)
      await writeFile(join(directory, `${name}.log`), await machine.logs("system"));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#parts.disposeAsync();
  }
}
