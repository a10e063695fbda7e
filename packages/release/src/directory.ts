import { createPublicKey } from "node:crypto";
import { join, resolve } from "node:path";
import { replaceFile } from "@keelson/host/files";
import { readOptional } from "@keelson/host/optional";
import { readStream } from "@keelson/image-builder";
import { changeStream, signingKeys, trustedKeysOf } from "@keelson/image-builder/internal";
import { openRepo, parsePrivateKey, parsePublicKey } from "@keelson/ostree";
import { tryLock } from "@keelson/ostree/internal/lock";
import { parseJsonObject } from "@keelson/types";
import { Registry } from "@keelson/types/metrics";
import type { StreamReleases } from "@keelson/update/release";
import { BUILDER_METRICS } from "@keelson/update/server";
import { STEPS, State } from "./core/state.ts";
import { newestOf, reconcile, type Streams } from "./core/streams.ts";
import { ReleaseError } from "./errors.ts";

/** Not below `releases`, which is public: it has the names of machines. */
const STATE_FILE = "release-state.json";
const LOCK_FILE = ".release.lock";

/** Reads the builder's state in the directory of an update server. */
export async function readState(root: string): Promise<State> {
  const path = join(root, STATE_FILE);
  const parsed = State.safeParse(parseJsonObject((await readOptional(path)) ?? '{"version":1}'));
  if (parsed.success) return parsed.data;
  throw new ReleaseError(`${path} is damaged or of a later version; if you remove it, the soak times start again`);
}

/** @throws {ReleaseError} nothing is published */
export async function readStreams(root: string): Promise<Streams> {
  const [testing, stable] = [await readStream(root, "testing"), await readStream(root, "stable")];
  if (stable.releases.length > 0) return { testing, stable };
  throw new ReleaseError(
    `${root} has no version in the stream stable: publish that of your machines with osctl publish`,
  );
}

/** The directory of an update server, locked against other runs. In a dry run, changes stay in memory. */
export class ReleaseDirectory implements Disposable {
  readonly root: string;
  readonly privateKey: string;
  state: State;
  streams: Streams;
  readonly #lock: Disposable | undefined;

  private constructor(root: string, privateKey: string, lock: Disposable | undefined, state: State, streams: Streams) {
    this.root = root;
    this.privateKey = privateKey;
    this.#lock = lock;
    this.state = state;
    this.streams = streams;
  }

  /** @throws {ReleaseError} another run is under way, or machines would refuse what the key signs */
  static async open(path: string, privateKey: string, isDryRun = false): Promise<ReleaseDirectory> {
    const root = resolve(path);
    await checkKey(root, await readStreams(root), privateKey);
    using held = new DisposableStack();
    if (!isDryRun && held.use(tryLock(join(root, LOCK_FILE), "exclusive")) === undefined)
      throw new ReleaseError(`another osctl release works in ${root}: wait for it, or systemctl stop keelson-release`);
    const [state, streams] = [await readState(root), await readStreams(root)];
    return new ReleaseDirectory(root, privateKey, isDryRun ? undefined : held.move(), state, streams);
  }

  /** Replaces fields of the state, durably. */
  async save(changes: Partial<State>): Promise<void> {
    this.state = { ...this.state, ...changes };
    if (this.#lock === undefined) return;
    const options = { temporary: join(this.root, ".state.new") };
    await replaceFile(join(this.root, STATE_FILE), `${JSON.stringify(this.state, null, 2)}\n`, options);
    await replaceFile(join(this.root, BUILDER_METRICS), metricsOf(this.state), options);
  }

  /** Changes and signs a stream. */
  async change(name: keyof Streams, change: (streams: Streams) => StreamReleases): Promise<void> {
    if (this.#lock === undefined) {
      this.streams = { ...this.streams, [name]: change(this.streams) };
      return;
    }
    const streams = await readStreams(this.root);
    await changeStream(this.root, name, this.privateKey, (own) => change({ ...streams, [name]: own }));
    this.streams = await readStreams(this.root);
  }

  /** Makes the streams agree with the state. That is saved first, so the next run completes what a killed one has begun. */
  async reconcile(): Promise<void> {
    for (const name of ["testing", "stable"] as const)
      await this.change(name, (streams) => reconcile(name, streams, this.state));
  }

  [Symbol.dispose](): void {
    this.#lock?.[Symbol.dispose]();
  }
}

async function checkKey(root: string, { stable }: Streams, privateKey: string): Promise<void> {
  await using repo = await openRepo(join(root, "repo"));
  const { version, commit } = newestOf(stable);
  const trusted = (await trustedKeysOf(repo, commit)).map(({ text }) => parsePublicKey(text).key);
  const own = createPublicKey(parsePrivateKey(signingKeys(privateKey)[0]));
  // A version without keys is for machines that have theirs in /etc.
  if (trusted.length > 0 && !trusted.some((key) => key.equals(own)))
    throw new ReleaseError(`machines that run ${version} do not trust this key: use one with which it was built`);
}

function metricsOf({ ranAt, lookedAt, stops, holds, notices = [] }: State): string {
  const registry = new Registry();
  registry.gauge("keelson_release_last_run_timestamp_seconds", "Start of the last osctl release.", () => ranAt ?? []);
  registry.gauge(
    "keelson_release_last_look_timestamp_seconds",
    "The last time at which all archives were read.",
    () => lookedAt ?? [],
  );
  registry.gauge("keelson_release_stopped", "Whether a step has stopped; osctl release status has the reason.", () =>
    STEPS.map((step) => [{ step }, Number(stops[step] !== undefined)] as const),
  );
  registry.gauge("keelson_release_notices", "Number of notices in osctl release status.", () => notices.length);
  registry.gauge("keelson_release_holds", "Number of packages that the operator holds back.", () => holds.length);
  return registry.render();
}
