import { type BootParts, EspBootControl } from "../control.ts";
import { BootEntryError, BootStateError } from "../core/errors.ts";
import { ESP_PATHS } from "../core/layout.ts";
import { compareEsps, type MirrorStamp, nextGeneration, readStamp } from "../core/mirror.ts";
import type { EspFs } from "../esp-fs.ts";
import type { BootControl, BootStatus } from "../port.ts";
import { catchUp, readTarget } from "./catch-up.ts";
import { hasContradiction } from "./verify.ts";

/** One of the ESPs of a mirror. */
export interface MirroredEsp {
  readonly esp: EspFs;
  /** Receives the error of a change that this ESP has missed, and undefined when it is current again. */
  report(error: unknown): Promise<void>;
}

/** Dependencies of {@link MirroredBootControl}. */
export interface MirrorParts extends Omit<BootParts, "esp" | "stamp"> {
  /** The UUID of the array. */
  readonly mirror: string;
  /** Returns the ESPs that are mounted at the moment. */
  listEsps(): Promise<readonly MirroredEsp[]>;
}

interface Ranked extends MirroredEsp {
  readonly grubenv: Uint8Array | undefined;
  /** Whether it has a good entry, and no entry whose two files contradict each other. */
  readonly isSound: boolean;
}

/**
 * A {@link BootControl} for the two ESPs of a mirror. It reads the one that GRUB would choose. It makes a change on
 * one ESP, and then lets the other one catch up. The change has succeeded if one of them has it.
 */
export class MirroredBootControl implements BootControl {
  readonly #parts: MirrorParts;
  #queue: Promise<unknown> = Promise.resolve();
  /** The highest generation so far. An ESP that has failed may have it, even if it cannot be read anymore. */
  #generation = 0;

  constructor(parts: MirrorParts) {
    this.#parts = parts;
  }

  async state(): Promise<BootStatus> {
    const [best, ...others] = await this.#rank();
    const lagging = await Promise.all(others.map(({ esp }) => readTarget(esp).catch(() => undefined)));
    const laggingDeployments = lagging.flatMap(
      (target) =>
        target?.entries
          .filter(({ id }) => id === target.view.default || id === target.view.trial?.id)
          .map(({ deployment }) => deployment) ?? [],
    );
    return { ...(await this.#controlOf(best.esp).state()), laggingDeployments };
  }

  readonly writeTrial: BootControl["writeTrial"] = (...given) => this.#change((one) => one.writeTrial(...given));

  readonly markGood: BootControl["markGood"] = () => this.#change((one) => one.markGood());

  readonly rollback: BootControl["rollback"] = () => this.#change((one) => one.rollback());

  readonly updateArguments: BootControl["updateArguments"] = (deployments, options) =>
    options?.isDryRun === true
      ? this.#onBest((one) => one.updateArguments(deployments, options))
      : this.#change((one) => one.updateArguments(deployments));

  readonly recordStage: BootControl["recordStage"] = (...given) => this.#onBest((one) => one.recordStage(...given));

  /** Makes both ESPs equal, and newer than any ESP that is absent. Call it at each start, before a deployment is deleted. */
  async reconcile(): Promise<void> {
    await this.#enqueue(() => this.#level());
  }

  #onBest<T>(work: (control: BootControl) => Promise<T>): Promise<T> {
    return this.#enqueue(async () => await work(this.#controlOf((await this.#rank())[0].esp)));
  }

  #change<T>(work: (control: BootControl) => Promise<T>): Promise<T> {
    return this.#enqueue(async () => {
      const { current, stamp: before } = await this.#level();
      const errors: unknown[] = [];
      for (const chosen of current) {
        const stamp = { ...before, generation: ++this.#generation };
        let result: T;
        try {
          result = await work(this.#controlOf(chosen.esp, stamp));
        } catch (error) {
          // The other ESP would refuse the same request.
          if (error instanceof BootEntryError) throw error;
          errors.push(error);
          continue;
        }
        for (const other of current) if (other !== chosen) await follow(other, chosen.esp, stamp);
        return result;
      }
      throw errors[0];
    });
  }

  /** Brings all ESPs to the state of the best one, with a new generation. Returns those on which that has worked. */
  async #level(): Promise<{ readonly current: readonly MirroredEsp[]; readonly stamp: MirrorStamp }> {
    const ranked = await this.#rank();
    const [best] = ranked;
    const { epoch = 1 } = readStamp(best.grubenv) ?? {};
    const { head } = await this.#parts.bootlog.read();
    this.#generation = nextGeneration(this.#generation, head?.next ?? 0);
    const stamp = { mirror: this.#parts.mirror, epoch, generation: this.#generation };
    const current: MirroredEsp[] = [];
    for (const each of ranked) if (await follow(each, best.esp, stamp)) current.push(each);
    if (current.length === 0) throw new BootStateError("no ESP of the mirror can be written: check the disks");
    return { current, stamp };
  }

  /**
   * Returns the ESPs whose entries can be read, the best one first. One with damaged entries comes last, since it would
   * pass them on.
   */
  async #rank(): Promise<readonly [Ranked, ...Ranked[]]> {
    const readable: Ranked[] = [];
    for (const each of await this.#parts.listEsps()) {
      try {
        const grubenv = await each.esp.read(ESP_PATHS.grubenv);
        // GRUB prefers this ESP until another one has a higher generation, even if the rest of it is unreadable.
        this.#generation = Math.max(this.#generation, readStamp(grubenv)?.generation ?? 0);
        const { entries } = await readTarget(each.esp);
        readable.push({
          ...each,
          grubenv,
          isSound: entries.length > 0 && !(await hasContradiction(each.esp, entries)),
        });
      } catch (error) {
        await each.report(error);
      }
    }
    const [best, ...others] = readable.sort(
      (a, b) => Number(b.isSound) - Number(a.isSound) || compareEsps(a.grubenv, b.grubenv),
    );
    if (best === undefined) throw new BootStateError("no ESP of the mirror can be read: are they mounted?");
    return [best, ...others];
  }

  #controlOf(esp: EspFs, stamp?: MirrorStamp): BootControl {
    const { bootlog, cmdline, readBootFiles, readImageArguments } = this.#parts;
    return new EspBootControl({ esp, bootlog, cmdline, readBootFiles, readImageArguments, ...(stamp && { stamp }) });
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

/** Lets an ESP catch up, reports the result, and returns whether it has worked. */
async function follow(follower: MirroredEsp, source: EspFs, stamp: MirrorStamp): Promise<boolean> {
  const error = await catchUp(follower.esp, source, stamp).then(
    () => undefined,
    (reason: unknown) => reason,
  );
  await follower.report(error);
  return error === undefined;
}
