import type { ServicesContext } from "@keelson/fleet/internal";
import { reconcileLoop } from "@keelson/service-records";
import type { ServiceView } from "@keelson/service-records/core";
import { formatErrorChain } from "@keelson/types";
import { listResumable, selectLastState } from "./core/last-state.ts";

/** Interval at which changes elsewhere in the cluster are saved. Changes of this machine's replicas are saved at once. */
const SAVE_MS = 15_000;

interface LastStateOptions
  extends Pick<ServicesContext, "registry" | "loops" | "clock" | "logger" | "machineId" | "lastState" | "isDetached"> {
  readonly view: ServiceView;
}

/** Keeps the state on disk up to date from which this machine boots without a quorum. */
export class LastStateWriter {
  readonly #options: LastStateOptions;
  #writing: Promise<void> = Promise.resolve();
  #saved = { own: "", values: new Map<string, string>(), revision: 0, atMs: 0, blobs: [] as string[] };
  /** The saved records of machines and their states. */
  #routes = new Map<string, string>();
  #problem = "";

  constructor(options: LastStateOptions) {
    this.#options = options;
  }

  async run(signal: AbortSignal): Promise<void> {
    const { lastState, view } = this.#options;
    let kept: readonly string[] | undefined;
    await reconcileLoop(this.#options, "saving of the last known state", signal, async () => {
      if (!view.fleet.hasServices) return SAVE_MS;
      await this.#inTurn(async () => {
        await this.#save();
        const { blobs } = this.#saved;
        if (blobs === kept) return;
        await this.#addBlobs(blobs);
        await lastState?.pruneBlobs(blobs);
        kept = blobs;
      });
      return SAVE_MS;
    });
  }

  /**
   * Resolves when the disk no longer lists a replica or a revision that this machine must not start. Call it before data changes hands, or
   * a power cut could bring back an old revision on migrated data, or a replica on a volume that has moved.
   */
  flush(): Promise<void> {
    return this.#inTurn(() => this.#save());
  }

  #inTurn(write: () => Promise<void>): Promise<void> {
    this.#writing = this.#writing.catch(() => {}).then(write);
    return this.#writing;
  }

  async #save(): Promise<void> {
    const { lastState, isDetached, view, machineId, clock, logger } = this.#options;
    if (lastState === undefined || isDetached === true) return;
    const [own, atMs, { revision }] = [this.#summarize(), clock.monotonicMs(), this.#options.registry];
    const before = this.#saved;
    if (own === before.own && (revision === before.revision || atMs - before.atMs < SAVE_MS)) return;
    const { values, blobs } = selectLastState(view, machineId, this.#routes);
    this.#routes = new Map([...values].filter(([key]) => /\/(?:machines|states)\//.test(key)));
    const isSame =
      values.size === before.values.size && values.entries().every(([key, value]) => before.values.get(key) === value);
    // A state cannot start without its contents. If they cannot be fetched now, `run` reports that and tries again.
    await this.#addBlobs(blobs).catch(() => {});
    try {
      if (!isSame) await lastState.save(values);
      [this.#saved, this.#problem] = [{ own, values, revision, atMs, blobs }, ""];
    } catch (error) {
      if (formatErrorChain(error) !== this.#problem) logger.warn("the last known state cannot be saved", { error });
      this.#problem = formatErrorChain(error);
      // A full disk must not block a deploy or a move, and no state is better than a wrong one.
      if (own !== before.own) await lastState.forget();
      this.#saved = { ...before, own, values: new Map(), revision: 0, atMs };
    }
  }

  async #addBlobs(keys: readonly string[]): Promise<void> {
    const { lastState, registry } = this.#options;
    await lastState?.addBlobs(keys, async (key) => (await registry.store.read([{ key }])).entries[0]?.value);
  }

  /** Returns a text that changes with anything that the replicas of this machine need for their start. */
  #summarize(): string {
    const { view, machineId } = this.#options;
    const units = listResumable(view, machineId).map(({ name, modRevision }) => [
      name,
      modRevision,
      view.fleet.pin(name),
    ]);
    const grants = [...view.fleet.serviceEntries("grant").keys()].filter((name) => name.startsWith(machineId));
    const keys = ["keyring", "proxy-keys"].map((name) => view.unchanged("cluster", name));
    // A power cut must not lift a separation.
    const networks = view
      .listedServices()
      .flatMap(({ name, wanted: { settings } }) => (settings.networks ? [name, settings.networks] : []));
    return JSON.stringify([units, grants, keys, view.ingressMachines, networks]);
  }
}
