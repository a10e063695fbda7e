import { applySteps, readEsp } from "./apply.ts";
import type { Bootlog } from "./bootlog.ts";
import type { BootStage } from "./core/bootlog.ts";
import { type ArgumentChange, changeOptions, type OptionsOf } from "./core/change-options.ts";
import { argumentOf, checkOptions } from "./core/entry-file.ts";
import { entryId, isTries, numberOf } from "./core/entry-name.ts";
import { BootEntryError, BootStateError } from "./core/errors.ts";
import { deploymentOf, TRIES_DEFAULT, TRIES_MAX } from "./core/layout.ts";
import type { MirrorStamp } from "./core/mirror.ts";
import { entryOptions } from "./core/options.ts";
import { type BootTarget, type EspListing, planTransition } from "./core/plan.ts";
import { readBootState } from "./core/read-state.ts";
import { explainFailure } from "./core/reason.ts";
import { type BootEntry, type BootState, type Firmware, type LoaderView, viewOf } from "./core/state.ts";
import type { BootFiles } from "./deployment.ts";
import type { EspFs } from "./esp-fs.ts";
import { type KernelTarget, writeKernel } from "./kernels.ts";
import type { BootableDeployment, BootControl, BootStatus, RolledBack } from "./port.ts";

/** Maximum number of boot attempts in {@link BootStatus}. */
const ATTEMPTS_MAX = 16;

/** Dependencies of {@link EspBootControl}. */
export interface BootParts {
  readonly esp: EspFs;
  readonly bootlog: Bootlog;
  /** Command line of the running kernel. */
  readonly cmdline: string;
  readonly readBootFiles: (deployment: BootableDeployment) => Promise<BootFiles>;
  readonly readImageArguments: (deployment: BootableDeployment) => Promise<readonly string[]>;
  /** Keeps other processes from changing the ESP until the result is disposed of. Default: there are none. */
  readonly lock?: () => Promise<Disposable>;
  /** On a mirror, the stamp that a change gives the ESP. */
  readonly stamp?: MirrorStamp;
}

interface Read {
  readonly listing: EspListing;
  readonly state: BootState;
  readonly view: LoaderView;
  readonly booted: BootEntry | undefined;
}

/** A {@link BootControl} for an ESP and a bootlog. Runs calls sequentially. */
export class EspBootControl implements BootControl {
  readonly #parts: BootParts;
  readonly #firmware: Firmware | undefined;
  #queue: Promise<unknown> = Promise.resolve();

  constructor(parts: BootParts) {
    this.#parts = parts;
    this.#firmware = firmwareOf(parts.cmdline);
  }

  async state(): Promise<BootStatus> {
    const { state, view, booted } = await this.#read();
    const { records } = await this.#parts.bootlog.read();
    const failed = failedTrial({ state, view, booted });
    const rolledBack: RolledBack | undefined = failed && {
      id: failed.entry.id,
      deployment: failed.entry.deployment,
      version: failed.entry.version,
      reason: explainFailure(failed.trial, records),
    };
    return {
      ...state,
      firmware: this.#firmware,
      default: view.default,
      trial: view.trial,
      bootedEntry: booted,
      bootedIsTrial: booted !== undefined && booted.id === view.trial?.id,
      rolledBack,
      attempts: records.slice(-ATTEMPTS_MAX),
    };
  }

  writeTrial(deployment: BootableDeployment, options: { readonly tries?: number } = {}): Promise<BootEntry> {
    const tries = options.tries ?? TRIES_DEFAULT;
    if (!isTries(tries)) throw new BootEntryError(`${tries} tries: a whole number from 1 to ${TRIES_MAX} is needed`);
    return this.#enqueue(async () => {
      const files = await this.#parts.readBootFiles(deployment);
      const read = await this.#read();
      const id = entryId(await this.#nextNumber(read.state));
      return await this.#startTrial(read, tries, files, {
        id,
        number: numberOf(id) ?? 0,
        deployment: deployment.id,
        bootcsum: files.bootcsum,
        options: deploymentOptions(files.imageArguments, deployment, id),
        version: deployment.version,
      });
    });
  }

  /** Writes the kernel if it is missing, then the entry, then makes the entry the trial in both loaders. */
  async #startTrial(read: Read, tries: number, files: BootFiles | undefined, entry: BootEntry): Promise<BootEntry> {
    const good = goodEntries(read);
    if (deploymentOf(argumentOf(entry.options, "ostree") ?? "") === undefined) {
      throw new BootEntryError(`deployment ${JSON.stringify(entry.deployment)} is not <commit>.<serial>`);
    }
    checkOptions(entry.options);
    const keep = files === undefined ? good.keep : await writeKernel(this.#kernelTarget(read), good.keep, files);
    const view: LoaderView = { default: good.default.id, trial: { id: entry.id, triesLeft: tries, triesDone: 0 } };
    await this.#parts.bootlog.announceTrial(entry.id);
    await this.#transition({ entries: [...keep, entry], view }, "other");
    return entry;
  }

  markGood(): Promise<void> {
    return this.#enqueue(async () => {
      const read = await this.#read();
      const { view, booted, state } = read;
      if (booted === undefined) throw new BootStateError(this.#whyNotBooted());
      const bootedIsTrial = booted.id === view.trial?.id;
      const pending = !bootedIsTrial && view.trial !== undefined && view.trial.triesLeft > 0 ? view.trial : undefined;
      const trialEntry = pending && state.entries.find((entry) => entry.id === pending.id);
      const older = state.entries.filter(
        (entry) => entry.number < booted.number && entry.deployment !== booted.deployment,
      );
      // Keep one older entry for a manual rollback: if the booted entry was a trial, the last good one.
      const previous = older.find((entry) => entry.id === view.default) ?? older.at(-1);
      // The same system with other kernel arguments, for the next start.
      const changed = state.entries.find(
        (entry) => entry.id === view.default && entry.number > booted.number && entry.deployment === booted.deployment,
      );
      const good = changed ?? booted;
      const entries = [previous, booted, changed].filter((entry) => entry !== undefined);
      if (pending !== undefined && trialEntry !== undefined) {
        await this.#transition(
          { entries: [...entries, trialEntry], view: { default: good.id, trial: pending } },
          "own",
        );
      } else {
        await this.#transition({ entries, view: { default: good.id } }, "own");
        await this.#parts.bootlog.announceTrial(undefined);
      }
      await this.#parts.bootlog.record(booted.id, "good", undefined);
    });
  }

  rollback(): Promise<BootEntry> {
    return this.#enqueue(async () => {
      const read = await this.#read();
      const { state, view, booted } = read;
      const { trial } = view;
      if (trial !== undefined && (booted === undefined || booted.id === trial.id)) {
        const good = goodEntries(read);
        const entry = state.entries.find(({ id }) => id === trial.id);
        if (entry === undefined) throw new BootStateError(`the trial ${trial.id} has no entry`);
        const given = { id: trial.id, triesLeft: 0, triesDone: trial.triesDone };
        const entries = [...good.keep.filter(({ id }) => id !== trial.id), entry];
        await this.#transition({ entries, view: { default: good.default.id, trial: given } }, "own");
        return good.default;
      }
      const current = booted ?? state.entries.find(({ id }) => id === view.default);
      const previous = state.entries.findLast(
        (entry) => current !== undefined && entry.number < current.number && entry.deployment !== current.deployment,
      );
      if (previous === undefined) throw new BootEntryError("there is no earlier system to roll back to");
      const id = entryId(await this.#nextNumber(state));
      return await this.#startTrial(read, TRIES_DEFAULT, undefined, {
        ...previous,
        id,
        number: numberOf(id) ?? 0,
        options: entryOptions(previous.options.split(" "), [], { id, deployment: previous.deployment }),
      });
    });
  }

  updateArguments(
    deployments: readonly BootableDeployment[],
    { isDryRun = false }: { readonly isDryRun?: boolean } = {},
  ): Promise<ArgumentChange | undefined> {
    return this.#enqueue(async () => {
      const read = await this.#read();
      const changed = changeOptions({
        ...read,
        nextNumber: await this.#nextNumber(read.state),
        optionsOf: await this.#optionsOf(read.state, deployments),
      });
      if (changed === undefined || isDryRun) return changed?.change;
      const { target, change } = changed;
      const { trial } = read.view;
      if (trial !== undefined && (trial.triesDone > 0 || trial.triesLeft === 0)) {
        throw new BootEntryError("an update is on trial: change the kernel arguments again when it has ended");
      }
      for (const { options } of target.entries) checkOptions(options);
      if (target.view.trial !== undefined) await this.#parts.bootlog.announceTrial(target.view.trial.id);
      await this.#transition(target, "other");
      return change;
    });
  }

  /** Returns the function that builds kernel command lines from the arguments of deployments. Entries of others keep theirs. */
  async #optionsOf({ entries }: BootState, deployments: readonly BootableDeployment[]): Promise<OptionsOf> {
    const known = new Map<string, (id: string) => string>();
    for (const deployment of deployments) {
      if (!entries.some((entry) => entry.deployment === deployment.id)) continue;
      const imageArguments = await this.#parts.readImageArguments(deployment);
      known.set(deployment.id, (id) => deploymentOptions(imageArguments, deployment, id));
    }
    return ({ deployment, options }, id) =>
      known.get(deployment)?.(id) ?? entryOptions(options.split(" "), [], { id, deployment });
  }

  recordStage(stage: BootStage, detail?: string): Promise<void> {
    return this.#enqueue(async () => {
      const { booted } = await this.#read();
      if (booted === undefined) throw new BootStateError(this.#whyNotBooted());
      await this.#parts.bootlog.record(booted.id, stage, detail);
    });
  }

  async #read(): Promise<Read> {
    const listing = await readEsp(this.#parts.esp);
    const state = readBootState(listing);
    const view = viewOf(state, this.#firmware ?? "direct");
    const id = argumentOf(this.#parts.cmdline, "keelson.entry");
    return { listing, state, view, booted: state.entries.find((entry) => entry.id === id) };
  }

  /** Changes the ESP to the target state. */
  async #transition(target: BootTarget, first: "own" | "other"): Promise<void> {
    const listing = await readEsp(this.#parts.esp);
    const entries = target.entries.toSorted((a, b) => a.number - b.number);
    const sorted = { ...target, entries, stamp: this.#parts.stamp };
    await applySteps(this.#parts.esp, planTransition(listing, sorted, { own: this.#firmware ?? "direct", first }));
  }

  #kernelTarget({ listing, view, state, booted }: Read): KernelTarget {
    const transition = (target: BootTarget) => this.#transition(target, "own");
    return { esp: this.#parts.esp, listing, view, entries: state.entries, booted, transition };
  }

  /** Returns an unused number. Numbers are not reused while the bootlog has records of them, so that a record refers to one entry. */
  async #nextNumber(state: BootState): Promise<number> {
    const { records, head } = await this.#parts.bootlog.read();
    const ids = [
      ...state.entries.map((entry) => entry.id),
      ...records.map((record) => record.entry),
      ...[head?.entry, head?.trial, state.grub.default, state.grub.trial?.id, state.systemdBoot.trial?.id].filter(
        (x) => x !== undefined,
      ),
    ];
    return Math.max(0, ...ids.map((id) => numberOf(id) ?? 0)) + 1;
  }

  #whyNotBooted(): string {
    const id = argumentOf(this.#parts.cmdline, "keelson.entry");
    return id === undefined
      ? "this system was not booted from an entry (no keelson.entry= on the kernel's command line)"
      : `the entry ${id} that this system was booted from is not on the ESP`;
  }

  #enqueue<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#queue.then(async () => {
      using _lock = await this.#parts.lock?.();
      return await work();
    });
    this.#queue = result.catch(() => {});
    return result;
  }
}

/** Returns the kernel command line of a deployment under the id of an entry. */
function deploymentOptions(
  imageArguments: readonly string[],
  { id: deployment, kernelArgs = [], argumentRules }: BootableDeployment,
  id: string,
): string {
  return entryOptions(imageArguments, kernelArgs, { id, deployment }, argumentRules);
}

/** Returns the last good entry, and the entries to keep while a new trial is written. */
function goodEntries({ state, view, booted }: Read): { default: BootEntry; keep: BootEntry[] } {
  const found = state.entries.find((entry) => entry.id === view.default) ?? booted;
  if (found === undefined) throw new BootStateError("no entry on the ESP is known to be good; nothing is changed");
  return { default: found, keep: state.entries.filter((entry) => entry.number <= found.number) };
}

/** Returns the trial if it has no tries left and another entry is running. */
function failedTrial({ state, view, booted }: Pick<Read, "state" | "view" | "booted">) {
  const { trial } = view;
  if (trial === undefined || trial.triesLeft > 0 || booted?.id === trial.id) return undefined;
  const entry = state.entries.find(({ id }) => id === trial.id);
  return entry && { trial, entry };
}

const LOADERS: Readonly<Record<string, Firmware>> = { grub: "bios", "systemd-boot": "uefi", direct: "direct" };

/** Returns how a kernel was booted, from its command line. */
export function firmwareOf(cmdline: string): Firmware | undefined {
  return LOADERS[argumentOf(cmdline, "keelson.loader") ?? ""];
}
