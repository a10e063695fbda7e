import { readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { isWithoutRules } from "@keelson/boot/core";
import { keepAccounts, withoutGrants } from "../core/reconcile/accounts.ts";
import type { ArgumentState } from "../core/reconcile/kernel-arguments.ts";
import { type ChangePlan, planChange } from "../core/reconcile/plan.ts";
import { type NodeStep, nodesOf, pathOf } from "../core/reconcile/plan-nodes.ts";
import type { Applied, FoundNode } from "../core/reconcile/state.ts";
import { CONFIG, type Config } from "../core/schema.ts";
import { complete } from "../core/shape.ts";
import { openContents } from "../stages/files/files.ts";
import { Root } from "../stages/files/root.ts";
import { Users } from "../stages/files/users.ts";
import { MachineArguments } from "../stages/kargs/machine-arguments.ts";
import { readApplied } from "./applied.ts";
import { carryOut } from "./carry-out.ts";
import { readFound } from "./read-state.ts";
import { StagedContents } from "./staged.ts";
import { ownService, readUnits, systemUnits } from "./systemd.ts";
import type { TrialOptions } from "./undo.ts";
import { WantedNodes } from "./wanted.ts";

const SYSTEM_UNITS = "/usr/lib/systemd/system";

export interface ChangeOptions {
  /** Root directory of the machine. Programs run only if it is that of this system. Default: `/`. */
  readonly root?: string;
  /** Takes content of servers as it was at the last time, if it is configured as it was then. */
  readonly isOffline?: boolean;
  /** Ends the reading of contents, not the change. */
  readonly signal?: AbortSignal | undefined;
  readonly log: (message: string) => void;
}

/** A change of a machine that is ready to be made. */
export interface MachineChange extends Disposable {
  readonly plan: ChangePlan;
  /**
   * Makes the change, and records it. An interrupted run leaves a note, so that the next one completes it.
   *
   * @param trial with it the change is undone unless it is confirmed in time
   * @returns messages of the commands that failed; the next run repeats them
   */
  apply(signal?: AbortSignal, trial?: TrialOptions): Promise<readonly string[]>;
}

/**
 * Compares a machine with a configuration, which must have everything that it refers to. Changes nothing.
 *
 * @param config default: the one that was applied last, or whose application was interrupted
 */
export async function prepareChange(config: Config | undefined, options: ChangeOptions): Promise<MachineChange> {
  const { root: path = "/", isOffline = false, log, signal } = options;
  const root = new Root(path);
  const applied = await readApplied(path);
  const next = config ?? applied?.unfinished?.config ?? applied?.config;
  if (next === undefined) throw new Error("this machine has no record of a configuration: name a file");
  const last = applied?.config ?? complete(CONFIG);
  const users = new Users(root, log, (files) => withoutGrants(files, last.passwd, next.passwd));
  const { passwd, messages } = keepAccounts(users.after, next.passwd);
  for (const message of messages) log(message);
  users.ensure(passwd);
  const contents = await openContents(next, { log, signal });
  const staged = new StagedContents(contents, tmpdir());
  try {
    const steps = nodesOf(next, users);
    const old = new Set([...Object.keys(applied?.nodes ?? {}), ...Object.keys(applied?.unfinished?.nodes ?? {})]);
    const found = await findAll(root, steps, old);
    const nodes = new WantedNodes({ root, users, staged, applied, found, isOffline });
    const wanted = await nodes.read(steps);
    const defaults = await nodes.defaults([...old].filter((name) => !wanted.has(name)));
    const system = await readSystem(path, next, applied);
    const accounts = { before: users.before, after: users.after };
    const kernelArguments = path === "/" ? await readArguments(next, applied) : undefined;
    const planned = planChange({ applied, next, found, wanted, defaults, accounts, kernelArguments, ...system });
    // The commands are for this system, not for one in a folder.
    const plan = path === "/" ? planned : { ...planned, commands: [] };
    return {
      plan,
      apply: async (stop, trial) =>
        await carryOut({
          root,
          next,
          applied,
          plan,
          users,
          units: system.units,
          contents: staged,
          log,
          signal: stop,
          trial,
        }),
      [Symbol.dispose]() {
        staged[Symbol.dispose]();
        contents[Symbol.dispose]();
      },
    };
  } catch (error) {
    staged[Symbol.dispose]();
    contents[Symbol.dispose]();
    throw error;
  }
}

async function findAll(
  root: Root,
  steps: readonly NodeStep[],
  old: ReadonlySet<string>,
): Promise<ReadonlyMap<string, FoundNode>> {
  const found = new Map<string, FoundNode>();
  for (const path of new Set([...steps.map(pathOf), ...old])) {
    const node = await readFound(root, path);
    if (node !== undefined) found.set(path, node);
  }
  return found;
}

/** Returns what runs. Nothing runs in a folder that is not the root directory of this system. */
async function readSystem(path: string, { systemd }: Config, applied: Applied | undefined) {
  const ownUnits = systemUnits(new Root(path).resolve(`${SYSTEM_UNITS}/.`));
  if (path !== "/") return { units: [], ownUnits, self: undefined };
  const left = (applied?.unfinished?.commands ?? []).flatMap(([program, , ...names]) =>
    program === "systemctl" ? names : [],
  );
  const names = new Set([...systemd.units.map(({ name }) => name), ...left]);
  return { units: await readUnits([...names]), ownUnits, self: ownService() };
}

/** Compares the kernel arguments of this system with a configuration; undefined if neither it nor the last one has any. */
async function readArguments(next: Config, applied: Applied | undefined): Promise<ArgumentState | undefined> {
  const { kernelArguments } = next;
  const configs = [next, applied?.config, applied?.unfinished?.config].filter((config) => config !== undefined);
  if (configs.every((config) => isWithoutRules(config.kernelArguments))) return undefined;
  const commandLine = readFileSync("/proc/cmdline", "utf8");
  await using machine = await MachineArguments.open();
  if (machine === undefined) return { commandLine, isKept: true, isRunning: true };
  return { commandLine, ...(await machine.preview(kernelArguments)) };
}
