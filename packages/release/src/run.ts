import { mkdir, readdir, statfs } from "node:fs/promises";
import { join, resolve } from "node:path";
import { FLAVOR_NAMES, FLAVORS, flavored, publishImage, retireImages } from "@keelson/image-builder";
import { keyOf, readEarlier, removeTree } from "@keelson/image-builder/internal";
import { openRepo, type Repo } from "@keelson/ostree";
import { tryLock } from "@keelson/ostree/internal/lock";
import { formatErrorChain } from "@keelson/types";
import { architectureOf, ofArchitecture } from "@keelson/update/release";
import { buildCandidate, type Candidate } from "./candidate.ts";
import { planBatch } from "./core/batch.ts";
import { soak, withdraw } from "./core/promotion.ts";
import { type Attempt, recordHeld, withStop } from "./core/state.ts";
import { DAY_S, nextVersion, offered } from "./core/streams.ts";
import type { ReleaseDirectory } from "./directory.ts";
import { ReleaseError } from "./errors.ts";
import { runGate } from "./gate/gate.ts";
import { type Inputs, look } from "./look.ts";
import type { ReleaseOptions } from "./options.ts";
import { promoteVersion } from "./promote.ts";

/** Space for a build and the disks of the gate. */
const CACHE_BYTES_MIN = 4 * 2 ** 30;
const NEWS_SHOWN = 8;

const nowS = () => Math.floor(Date.now() / 1_000);

/** Does all that is due. Steps that stop leave their reasons in the state; a run that is killed can be repeated. */
export async function runRelease(directory: ReleaseDirectory, given: ReleaseOptions): Promise<void> {
  const options = { ...given, cacheDir: resolve(given.cacheDir, "release") };
  await mkdir(options.cacheDir, { recursive: true });
  using lock = tryLock(join(options.cacheDir, "lock"), "exclusive");
  if (lock === undefined) throw new ReleaseError(`another osctl release uses ${options.cacheDir}`);
  await using repo = await openRepo(join(directory.root, "repo"));
  await new Run(directory, repo, options).run();
}

class Run {
  readonly #directory: ReleaseDirectory;
  readonly #repo: Repo;
  readonly #options: ReleaseOptions;
  /** Files of this run. */
  readonly #work: string;
  /** The layers of an attempt, until it is published. */
  readonly #builds: string;

  constructor(directory: ReleaseDirectory, repo: Repo, options: ReleaseOptions) {
    this.#directory = directory;
    this.#repo = repo;
    this.#options = options;
    this.#work = join(options.cacheDir, "work");
    this.#builds = join(options.cacheDir, "builds");
  }

  async run(): Promise<void> {
    await removeTree(this.#work);
    await this.#directory.save({ ranAt: nowS() });
    await this.#directory.reconcile();
    // First, so that a withdrawal waits for no archive and no build.
    await this.#untilStop(() => this.#supervise());
    await this.#untilStop(() => this.#produce());
    await this.#directory.save({ step: undefined });
  }

  /** An error becomes the reason why the current step has stopped. */
  async #untilStop(steps: () => Promise<void>): Promise<void> {
    const [result] = await Promise.allSettled([steps()]);
    await removeTree(this.#work);
    this.#options.signal.throwIfAborted();
    if (result.status === "rejected") await this.#stop(formatErrorChain(result.reason));
  }

  /** Sets or removes the stop of the current step. */
  async #stop(reason: string | undefined): Promise<void> {
    const { state } = this.#directory;
    await this.#directory.save(withStop(state, state.step ?? "look", reason));
  }

  async #supervise(): Promise<void> {
    const [directory, options] = [this.#directory, this.#options];
    await directory.save({ step: "promote" });
    const reports = await options.machines();
    await directory.save(withdraw(directory.state, directory.streams, reports));
    await directory.reconcile();
    const { state, ready } = soak(directory.state, directory.streams, reports, options, nowS());
    await directory.save(state);
    if (ready === undefined) return;
    if (options.isDryRun) options.progress.step(`would promote ${ready} to stable`);
    else await promoteVersion(directory, ready, options);
  }

  async #produce(): Promise<void> {
    const [directory, { progress, isForced, isDryRun, batchS }] = [this.#directory, this.#options];
    const flavors = await this.#look();
    const inputs = keyOf(flavors.map(({ id }) => id));
    const known = directory.state.attempt?.inputs === inputs ? directory.state.attempt : undefined;
    // An attempt that has begun is completed.
    const batch = isForced || known !== undefined ? undefined : planBatch(flavors, batchS, nowS());
    await directory.save({ batch });
    if (batch !== undefined) {
      const day = new Date(1_000 * batch.dueAt).toISOString().slice(0, 10);
      progress.step(`these updates wait for the next security fix, or until ${day}; --force releases them now`);
      return await this.#endAttempt();
    }
    if (flavors.every(({ news }) => news.length === 0) && !isForced) return await this.#endAttempt();
    if (known?.failure !== undefined && nowS() - known.time < DAY_S && !isForced)
      return progress.step("these inputs have failed in the gate: the next attempt is after a day, or with --force");
    const attempt = known?.passed.length && known.failure === undefined ? known : await this.#newAttempt(inputs);
    if (isDryRun) return progress.step(`would build ${attempt.version}, test it, and publish it to testing`);
    const candidates = await this.#build(flavors, attempt);
    await this.#gate(candidates, attempt);
    await this.#publish(candidates);
    progress.step(`${attempt.version} is in testing; CVE ids that it closes: ${directory.state.pending.length}`);
    await this.#endAttempt();
  }

  /** Returns the inputs of each flavor that is published. News for one make a version of all. */
  async #look(): Promise<Inputs[]> {
    const [directory, { progress }] = [this.#directory, this.#options];
    const { testing } = directory.streams;
    await directory.save({ step: "look" });
    progress.step("look for news");
    await mkdir(this.#work);
    const names = FLAVOR_NAMES.filter((name) => ofArchitecture(testing, FLAVORS[name]).releases.length > 0);
    if (names.includes("arm64"))
      throw new ReleaseError("the flavor arm64 is published by hand only: give it a directory of its own");
    const flavors = await Array.fromAsync(names, (name) =>
      look(this.#repo, testing, name, directory.state, this.#work, this.#options),
    );
    const nodeProblem = flavors.find((inputs) => inputs.nodeProblem)?.nodeProblem;
    await this.#stop(nodeProblem);
    const notices = [...new Set(flavors.flatMap((inputs) => inputs.notices))];
    for (const notice of notices) progress.warn(notice);
    const held = flavors.flatMap((inputs) => inputs.held);
    await directory.save({ ...recordHeld(directory.state, held), notices });
    for (const { name, version } of directory.state.held) progress.step(`${name} is held at ${version}`);
    if (nodeProblem === undefined) await directory.save({ lookedAt: nowS() });
    await directory.reconcile();
    const news = [...new Set(flavors.flatMap((inputs) => inputs.news))];
    const more = news.length > NEWS_SHOWN ? ` and ${news.length - NEWS_SHOWN} more` : "";
    if (news.length > 0) progress.step(`news: ${news.slice(0, NEWS_SHOWN).join(", ")}${more}`);
    else if (nodeProblem === undefined) progress.step("no news");
    return flavors;
  }

  async #newAttempt(inputs: string): Promise<Attempt> {
    const { testing } = this.#directory.streams;
    const { notBefore } = await readEarlier(this.#directory.root, testing.releases);
    const day = new Date().toISOString().slice(0, 10).replaceAll("-", "");
    return { inputs, version: nextVersion(testing, day), time: Math.max(nowS(), notBefore + 1), passed: [] };
  }

  async #build(flavors: readonly Inputs[], attempt: Attempt): Promise<Candidate[]> {
    const directory = this.#directory;
    await directory.save({ step: "build", attempt });
    const cacheDir = await this.#cacheOf(attempt);
    const candidates: Candidate[] = [];
    for (const inputs of flavors) {
      await this.#requireSpace(CACHE_BYTES_MIN);
      candidates.push(await buildCandidate(inputs, attempt, this.#repo, { ...this.#options, cacheDir }));
    }
    // Machines report what they lack, also if this version never reaches them.
    const pending = [...new Set(candidates.flatMap(({ notes }) => notes.fixes))];
    await directory.save({ ...withStop(directory.state, "build", undefined), pending });
    await directory.reconcile();
    return candidates;
  }

  /** Returns a cache with the complete layers of these inputs, and removes all else: the repository in it is not fsynced. */
  async #cacheOf({ inputs }: Attempt): Promise<string> {
    const cacheDir = join(this.#builds, inputs);
    await mkdir(cacheDir, { recursive: true });
    for (const name of await readdir(this.#builds)) if (name !== inputs) await removeTree(join(this.#builds, name));
    for (const name of await readdir(cacheDir))
      if (name === "repo" || name.includes(".work-")) await removeTree(join(cacheDir, name));
    return cacheDir;
  }

  async #gate(candidates: readonly Candidate[], attempt: Attempt): Promise<void> {
    const directory = this.#directory;
    const passed = [...attempt.passed];
    for (const candidate of candidates.filter(({ commit }) => !passed.includes(commit))) {
      await directory.save({ step: "gate" });
      const { base, commit, version, options } = candidate;
      const stable = offered(ofArchitecture(directory.streams.stable, architectureOf(base))).at(-1) ?? base;
      const failure = await runGate(candidate, stable, this.#repo, join(this.#work, commit), this.#options);
      if (failure === undefined) passed.push(commit);
      // On a full disk, the version is not to blame.
      else await this.#requireSpace(CACHE_BYTES_MIN / 3);
      const reason = failure && `${flavored(version, options.flavor)} has failed: ${failure}`;
      await directory.save({ ...withStop(directory.state, "gate", reason), attempt: { ...attempt, passed, failure } });
      if (reason !== undefined) throw new ReleaseError(reason);
    }
  }

  async #publish(candidates: readonly Candidate[]): Promise<void> {
    const [directory, { progress }] = [this.#directory, this.#options];
    const { root, privateKey, streams } = directory;
    await directory.save({ step: "publish" });
    for (const [i, { version, commit, notes, options }] of candidates.entries()) {
      // The offer is for all flavors, so it comes with the last one.
      const update = i === candidates.length - 1 ? { rollout: {} } : {};
      await publishImage({
        ...options,
        root,
        privateKey,
        version,
        commit,
        notes,
        progress,
        update,
        stream: "testing",
        expires: streams.testing.expires,
      });
    }
    await directory.save(withStop(directory.state, "withdraw", undefined));
  }

  async #endAttempt(): Promise<void> {
    const [directory, { keep, isDryRun }] = [this.#directory, this.#options];
    const stops = { ...directory.state.stops, build: undefined, gate: undefined, publish: undefined };
    await directory.save({ step: "publish", attempt: undefined, pending: [], stops });
    await directory.reconcile();
    if (isDryRun) return;
    await removeTree(this.#builds);
    for (const { stream, releases } of [directory.streams.testing, directory.streams.stable])
      if (releases.length > keep)
        await retireImages({ root: directory.root, privateKey: directory.privateKey, stream, keep });
  }

  async #requireSpace(bytes: number): Promise<void> {
    const { cacheDir } = this.#options;
    const { bavail, bsize } = await statfs(cacheDir);
    if (bavail * bsize < bytes)
      throw new ReleaseError(`no space in ${cacheDir}: a run needs ${CACHE_BYTES_MIN / 2 ** 30} GiB`);
  }
}
