import { existsSync, readFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { type ArgumentRules, isWithoutRules } from "@keelson/boot/core";
import { run } from "@keelson/host/command";
import { replaceFile } from "@keelson/host/files";
import { describeBroken, describeChange } from "../../core/reconcile/kernel-arguments.ts";
import { MachineArguments } from "./machine-arguments.ts";

/** Content of the mark while rules are written. Afterwards it is the rules. */
const BEGUN = "kernel arguments";
/** Services have 90 s to end. */
const RESTART_MS = 300_000;

/** What {@link startWithArguments} uses of a machine. */
export interface StartingMachine {
  /** Arguments of the running kernel. */
  readonly commandLine: string;
  /** Opens the boot entries; undefined if there are none. */
  open(): Promise<(Pick<MachineArguments, "write"> & AsyncDisposable) | undefined>;
  /** Restarts the machine, which ends this process. */
  restart(): Promise<void>;
}

/**
 * Gives a new machine the kernel arguments of its configuration, and restarts it if its boot entry had others. It restarts once for the same rules: a
 * hypervisor that starts the kernel itself may not use the entry. A power cut at any moment repeats or continues this.
 *
 * @param mark file that exists until the machine is configured
 */
export async function startWithArguments(
  { shouldExist, shouldNotExist }: ArgumentRules,
  mark: string,
  log: (message: string) => void,
  machine: StartingMachine = thisMachine(),
): Promise<void> {
  const rules = { shouldExist, shouldNotExist };
  const saved = JSON.stringify(rules);
  const note = existsSync(mark) ? readFileSync(mark, "utf8") : "";
  // An earlier attempt may have had rules that were removed since.
  if (note === "" && isWithoutRules(rules)) return;
  if (note !== saved) {
    await using entries = await machine.open();
    if (entries !== undefined) {
      await replaceFile(mark, BEGUN);
      const change = await entries.write(rules);
      await replaceFile(mark, saved);
      if (change !== undefined) {
        log(`restarting once for the kernel arguments: ${describeChange(change).join(", ")}`);
        return await machine.restart();
      }
    }
  }
  const broken = describeBroken(machine.commandLine, rules);
  if (broken !== undefined) log(`warning: ${broken}`);
}

const thisMachine = (): StartingMachine => ({
  commandLine: readFileSync("/proc/cmdline", "utf8"),
  open: async () => await MachineArguments.open(),
  restart: async () => {
    await run(["systemctl", "reboot"], { timeoutMs: RESTART_MS });
    await delay(RESTART_MS);
    throw new Error("this machine does not restart: turn it off and on");
  },
});
