import { existsSync } from "node:fs";
import { cp, rm, rmdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import { makeDirectories, syncPath, syncTree } from "@keelson/host/files";
import { isEarly } from "../core/reconcile/commands.ts";
import { REPLACED } from "../core/reconcile/format.ts";
import type { NodeChange } from "../core/reconcile/node-changes.ts";
import type { ChangePlan } from "../core/reconcile/plan.ts";
import type { Applied, Command, NodeState, UnitState } from "../core/reconcile/state.ts";
import { CONFIG, type Config } from "../core/schema.ts";
import { complete } from "../core/shape.ts";
import { type ContentSource, Nodes } from "../stages/files/node-writer.ts";
import type { Root } from "../stages/files/root.ts";
import type { Users } from "../stages/files/users.ts";
import { Journal } from "../stages/journal.ts";
import { lockRecord, recordOf, writeRecord } from "./applied.ts";
import { runCommand, writeArguments } from "./run-command.ts";
import { type TrialOptions, withTrial } from "./undo.ts";

export interface CarryOutOptions {
  readonly root: Root;
  readonly next: Config;
  readonly applied: Applied | undefined;
  readonly plan: ChangePlan;
  readonly units: readonly UnitState[];
  readonly trial: TrialOptions | undefined;
  readonly users: Users;
  readonly contents: ContentSource;
  readonly log: (message: string) => void;
  readonly signal: AbortSignal | undefined;
}

/**
 * Makes a planned change. The record names what is written and what is left to run before the first file changes, so that after an interruption
 * the next run knows its own files, and runs the commands.
 *
 * @returns messages of the commands that failed
 */
export async function carryOut(options: CarryOutOptions): Promise<readonly string[]> {
  const { root, applied, trial } = options;
  using _lock = await lockRecord(root, applied);
  const { kernelArguments } = applied?.config ?? complete(CONFIG);
  return await withTrial({ ...options, kernelArguments }, trial, () => change(options));
}

async function change(options: CarryOutOptions): Promise<readonly string[]> {
  const { root, next, applied, plan, users, signal } = options;
  // Disks stay as they are, so the record keeps what is known of them.
  const last = applied?.config ?? {
    ...complete(CONFIG),
    storage: { ...next.storage, files: [], directories: [], links: [] },
  };
  const nodes: Record<string, NodeState> = { ...applied?.unfinished?.nodes };
  for (const { path, wanted } of plan.nodes) if (wanted !== undefined) nodes[path] = stateOf(wanted);
  const commands = new Commands(plan.commands, options, async (left) => {
    await writeRecord(root, {
      nodes: {},
      ...applied,
      config: last,
      unfinished: { config: next, nodes, commands: left },
    });
  });
  await commands.begin();
  await commands.run(isEarly);
  for (const { path, isLost } of plan.nodes) if (isLost) await keepCopy(root, path);
  const keys = new Set(next.passwd.users.map(({ name }) => users.keys(name)?.path));
  if (plan.accounts.length > 0 || plan.nodes.some(({ path }) => keys.has(path))) await users.write(next.passwd);
  const writer = new Nodes(root, options.contents, new Journal(undefined, "{}"), users);
  for (const node of plan.nodes) {
    signal?.throwIfAborted();
    await make(node, root, writer);
  }
  const refused = plan.kernelArguments === undefined ? undefined : await writeArguments(next);
  await commands.run((command) => !isEarly(command));
  const { disks, raid, luks, filesystems } = last.storage;
  const { failed, problems } = commands;
  const kernelArguments = refused === undefined ? next.kernelArguments : last.kernelArguments;
  const done = { ...next, kernelArguments, storage: { ...next.storage, disks, raid, luks, filesystems } };
  const isComplete = failed.length === 0 && refused === undefined;
  const left = { nodes: {}, commands: failed, ...(refused === undefined ? {} : { config: next }) };
  await writeRecord(root, { ...(await recordOf(root, done)), ...(isComplete ? {} : { unfinished: left }) });
  return refused === undefined ? problems : [...problems, refused];
}

const stateOf = ({ is, mode, uid, gid, sha256, target }: NodeState): NodeState => ({
  is,
  mode,
  uid,
  gid,
  sha256,
  target,
});

/** Commands of a plan. The record loses each one after it has run. */
class Commands {
  readonly failed: Command[] = [];
  readonly problems: string[] = [];
  readonly #options: CarryOutOptions;
  readonly #save: (left: readonly Command[]) => Promise<void>;
  #left: readonly Command[];

  constructor(
    commands: readonly Command[],
    options: CarryOutOptions,
    save: (left: readonly Command[]) => Promise<void>,
  ) {
    this.#left = commands;
    this.#options = options;
    this.#save = save;
  }

  async begin(): Promise<void> {
    await this.#save(this.#left);
  }

  async run(isDue: (command: Command) => boolean): Promise<void> {
    for (const command of this.#left.filter(isDue)) {
      const problem = await runCommand(command, this.#options);
      if (problem !== undefined) {
        this.failed.push(command);
        this.problems.push(problem);
      }
      this.#left = this.#left.filter((one) => one !== command);
      await this.#save([...this.failed, ...this.#left]);
    }
  }
}

async function make({ path, does, wanted }: NodeChange, root: Root, writer: Nodes): Promise<void> {
  const real = root.resolve(path);
  if (does === "remove") {
    // `systemctl disable` removes links of its units itself, so that there may be nothing left.
    await rm(real, { force: true }).catch(async (error: NodeJS.ErrnoException) => {
      if (error.code !== "ERR_FS_EISDIR") throw error;
      await rmdir(real);
    });
    await syncPath(dirname(real));
  } else if (wanted?.step.does === "file") await writer.file(wanted.step.file);
  else if (wanted?.step.does === "link") await writer.link(wanted.step.link);
  else if (wanted?.step.does === "directory") await writer.directory(wanted.step.directory);
}

/** Copies something that somebody changed, before it is replaced. */
async function keepCopy(root: Root, path: string): Promise<void> {
  const folder = root.resolve(REPLACED);
  let target = join(folder, path);
  for (let i = 1; existsSync(target); i++) target = join(folder, `${path}.${i}`);
  await makeDirectories(dirname(target), 0o700);
  await cp(root.resolve(path), target, { recursive: true, verbatimSymlinks: true, preserveTimestamps: true });
  await syncTree(target);
  await syncPath(dirname(target));
}
