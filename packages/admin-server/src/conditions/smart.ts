import { existsSync, readdirSync } from "node:fs";
import type { MachineFinding, Probe } from "@keelson/fleet/internal";
import { readKernelFile } from "@keelson/host/proc";
import { outputAsRoot } from "@keelson/host/stream-command";
import { assessSmart, parseScan } from "../core/smart.ts";

const SMARTCTL = "/usr/sbin/smartctl";
const EVERY_MS = 3_600_000;
/** A dying disk can take minutes to answer. */
const ANSWER_MS = 300_000;

/** What the check uses of a machine. */
export interface SmartHost {
  /** Returns a text that changes when a disk comes or goes, and is empty if there is nothing to ask. */
  listDisks(): string;
  /** Returns the output of smartctl, whatever its exit code. */
  smartctl(args: readonly string[]): Promise<string>;
  nowMs(): number;
}

const THIS_HOST: SmartHost = {
  listDisks: () =>
    existsSync(SMARTCTL) && !existsSync("/run/systemd/container")
      ? readdirSync("/sys/block")
          .filter((name) => /^(?:sd|nvme)/.test(name))
          .map((name) => readKernelFile(`/sys/block/${name}/diskseq`) || name)
          .join()
      : "",
  smartctl: async (args) => {
    const parts: Buffer[] = [];
    // fleetd's sandbox has no disks.
    const output = outputAsRoot("read the health of a disk", [SMARTCTL, "--json=c", ...args], {
      signal: AbortSignal.timeout(ANSWER_MS),
      // Its exit code is a set of findings, which systemd would log as a failure.
      properties: ["LogLevelMax=err"],
    });
    for await (const part of output) if ("bytes" in part && !part.isError) parts.push(part.bytes);
    return Buffer.concat(parts).toString();
  },
  nowMs: () => performance.now(),
};

/** Creates the check that asks the disks for their health: every hour, and when one is added or removed. It needs smartctl. */
export function createSmartProbe(host: SmartHost = THIS_HOST): Probe {
  let verdicts = new Map<string, readonly MachineFinding[]>();
  let last = { disks: "", atMs: 0 };
  let isAsking = false;
  let failure: Error | undefined;

  async function ask(known: typeof verdicts): Promise<void> {
    const fresh: typeof verdicts = new Map();
    for (const { name, type } of parseScan(await host.smartctl(["--scan-open"]))) {
      const args = ["--info", "--health", "--attributes", "--nocheck=standby", `--device=${type}`, name];
      const key = `${name} ${type}`;
      // A disk that sleeps or does not answer keeps its verdict, and does not keep the others from being asked.
      fresh.set(key, (await host.smartctl(args).then(assessSmart, () => undefined)) ?? known.get(key) ?? []);
    }
    verdicts = fresh;
  }

  function look(): MachineFinding[] {
    const disks = host.listDisks();
    if (disks === "") return [];
    if (!isAsking && (disks !== last.disks || host.nowMs() - last.atMs >= EVERY_MS)) {
      // After a change, a name may belong to another disk.
      const known: typeof verdicts = disks === last.disks ? verdicts : new Map();
      last = { disks, atMs: host.nowMs() };
      isAsking = true;
      failure = undefined;
      // Disks take longer than a check may.
      void ask(known)
        .catch((cause: unknown) => {
          failure = new Error("smartctl cannot list the disks", { cause });
        })
        .finally(() => {
          isAsking = false;
        });
    }
    if (failure !== undefined) throw failure;
    return [...verdicts.values()].flat();
  }
  return { name: "the health of its disks", everyMs: 30_000, look };
}
