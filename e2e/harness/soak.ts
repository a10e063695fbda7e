import { type Machine } from "@keelson/cluster";
import type { ServicesClient } from "@keelson/services/client";
import { scaled } from "@keelson/testkit";
import { waitFor } from "./wait.ts";

export const PATIENTLY = { timeoutMs: 300_000, everyMs: 250 };
export const MIB = 2 ** 20;

/** Returns a module for Node's `--require`. At SIGURG it collects the garbage, and writes the size of the live heap to a file. */
export function formatHeapProbe(directory: string): string {
  return `process.on("SIGURG", () => {
  require("node:v8").setFlagsFromString("--expose-gc");
  const collect = require("node:vm").runInNewContext("gc");
  collect();
  // Finalizers run between the two collections.
  setTimeout(() => {
    collect();
    require("node:fs").writeFileSync("${directory}/heap", process.memoryUsage().heapUsed + "\\n");
  }, 200);
});
`;
}

/** The measurements of a soak test, with one column for each round. */
export class SoakTable {
  readonly #machine: Machine;
  readonly #rows = new Map<string, { readonly values: number[]; readonly noise: number | undefined }>();

  constructor(machine: Machine) {
    this.#machine = machine;
  }

  /** Adds a value to a row. `noise` is how much the row varies without a leak. A row without it counts work, and is meant to grow. */
  add(name: string, value: number, noise?: number): void {
    this.#rows.getOrInsert(name, { values: [], noise }).values.push(value);
  }

  /** Adds the number that a script prints on the machine, divided by `unit`. */
  async measure(name: string, script: string, noise: number, unit = 1): Promise<void> {
    const { stdout, stderr } = await this.#machine.exec(script, { timeoutMs: scaled(120_000) });
    const number = /\d+/.exec(stdout)?.[0];
    if (number === undefined) throw new Error(`${script} printed no number: ${stdout}${stderr}`);
    this.add(name, Number(number) / unit, noise);
  }

  /** Adds the resident memory and the file descriptors of a process. */
  async measureProcess(name: string, pid: string, noiseMib: number): Promise<void> {
    await this.measure(`${name}: memory, MiB`, `grep RssAnon /proc/${pid}/status`, noiseMib, 1_024);
    await this.measure(`${name}: descriptors`, `ls -l /proc/${pid}/fd | grep -vc '\\.ldb'`, 8);
  }

  /** Adds the live heap of a process that has loaded {@link formatHeapProbe}. Unlike resident memory, it shows small leaks. */
  async measureHeap(name: string, pid: string, directory: string, noiseMib: number): Promise<void> {
    const file = `/proc/${pid}/root${directory}/heap`;
    const script = `rm -f ${file}; kill -URG ${pid} && until test -s ${file}; do sleep 0.1; done; cat ${file}`;
    await this.measure(`${name}: live heap, MiB`, script, noiseMib, MIB);
  }

  /** Returns the rows whose peak in the second half of the rounds exceeds the peak in the first half by more than their noise. */
  findGrowing(): string[] {
    return [...this.#rows].flatMap(([name, { values, noise }]) => {
      const half = Math.ceil(values.length / 2);
      const growth = Math.max(...values.slice(half)) - Math.max(...values.slice(0, half));
      return noise !== undefined && growth > noise ? `${name} grew by ${growth.toFixed(1)}` : [];
    });
  }

  format(): string {
    const formatValue = (value: number) => value.toFixed(Number.isInteger(value) ? 0 : 1).padStart(8);
    return [...this.#rows]
      .map(([name, { values }]) => `${name.padEnd(32)}${values.map(formatValue).join("")}\n`)
      .join("");
  }
}

/** Runs each job a number of times, all jobs concurrently. @throws Error if a run fails */
export async function runJobs(client: ServicesClient, jobs: readonly string[], times: number): Promise<void> {
  for (let started = 0; started <= times; started++) {
    for (const name of jobs) {
      const { failure } = await waitFor<{ failure?: string }>(
        `the end of a run of ${name}`,
        async () => {
          const runs = (await client.service(name))?.job?.runs;
          return runs?.length === 0 ? {} : runs?.at(-1)?.end;
        },
        PATIENTLY,
      );
      if (failure !== undefined) throw new Error(`a run of ${name} ${failure}`);
      if (started < times) await client.run(name);
    }
  }
  const isUnloaded = async () =>
    (await client.services()).every(
      ({ job, replicas, stopping }) => job === undefined || replicas.length + stopping.length === 0,
    );
  await waitFor("the removal of the last runs", isUnloaded, PATIENTLY);
}

/** Destroys services, and waits until they are gone. */
export async function destroyServices(client: ServicesClient, names: readonly string[]): Promise<void> {
  for (const name of names) await client.destroy(name);
  for (const name of names)
    await waitFor(`${name} is gone`, async () => (await client.service(name)) === undefined, PATIENTLY);
}

/** Returns the names `<prefix>0`, `<prefix>1` and so on. */
export const numberNames = (prefix: string, length: number): string[] =>
  Array.from({ length }, (_, i) => `${prefix}${i}`);
