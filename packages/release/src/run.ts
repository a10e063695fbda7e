import { mkdir, statfs } from "node:fs/promises";
import { join, resolve } from "node:path";
import { listOptional } from "@keelson/host/optional";
import { buildCommit, openBuildRepo, publishImage, retireImages } from "@keelson/image-builder";
import { makeNotes, type ReleaseNotes, readEarlier, removeTree, stripNode } from "@keelson/image-builder/internal";
import { openRepo, type Repo } from "@keelson/ostree";
import { tryLock } from "@keelson/ostree/internal/lock";
import { formatErrorChain } from "@keelson/types";
import { soak, withdraw } from "./core/promotion.ts";
import { type Attempt, withStop } from "./core/state.ts";
import { DAY_S, newestOf, nextVersion } from "./core/streams.ts";
import type { ReleaseDirectory } from "./directory.ts";
import { ReleaseError } from "./errors.ts";
import { type Candidate, runGate } from "./gate/gate.ts";
import { type Inputs, look } from "./look.ts";
import { fetchNode } from "./node.ts";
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
    const [directory, { progress, isForced, isDryRun }] = [this.#directory, this.#options];
    const inputs = await this.#look();
    if (inputs.news.length === 0 && !isForced) return await this.#endAttempt();
    const known = directory.state.attempt?.inputs === inputs.id ? directory.state.attempt : undefined;
    if (known?.failure !== undefined && nowS() - known.time < DAY_S && !isForced)
      return progress.step("these inputs have failed in the gate: the next attempt is after a day, or with --force");
    const attempt = known?.passed === undefined ? await this.#newAttempt(inputs) : known;
    if (isDryRun) return progress.step(`would build ${attempt.version}, test it, and publish it to testing`);
    const { candidate, notes } = await this.#build(inputs, attempt);
    if (attempt.passed !== candidate.commit) await this.#gate(candidate, attempt);
    await this.#publish(candidate, notes);
    await this.#endAttempt();
  }

  async #look(): Promise<Inputs> {
    const [directory, { progress }] = [this.#directory, this.#options];
    await directory.save({ step: "look" });
    progress.step("look for news");
    await mkdir(this.#work);
    const inputs = await look(this.#repo, directory.streams.testing, this.#work, this.#options);
    const { news, nodeProblem } = inputs;
    await this.#stop(nodeProblem);
    if (nodeProblem === undefined) await directory.save({ lookedAt: nowS() });
    await directory.reconcile();
    const more = news.length > NEWS_SHOWN ? ` and ${news.length - NEWS_SHOWN} more` : "";
    if (news.length > 0) progress.step(`news: ${news.slice(0, NEWS_SHOWN).join(", ")}${more}`);
    else if (nodeProblem === undefined) progress.step("no news");
    return inputs;
  }

  async #newAttempt({ id }: Inputs): Promise<Attempt> {
    const { testing } = this.#directory.streams;
    const { notBefore } = await readEarlier(this.#directory.root, testing.releases);
    const day = new Date().toISOString().slice(0, 10).replaceAll("-", "");
    return { inputs: id, version: nextVersion(testing, day), time: Math.max(nowS(), notBefore + 1) };
  }

  async #build(inputs: Inputs, attempt: Attempt): Promise<{ candidate: Candidate; notes: ReleaseNotes }> {
    const [directory, { progress, signal }] = [this.#directory, this.#options];
    const { version, time } = attempt;
    await directory.save({ step: "build", attempt });
    progress.step(`build ${version}`);
    const cacheDir = await this.#cacheOf(inputs);
    await this.#requireSpace(CACHE_BYTES_MIN);
    const node =
      inputs.newerNode && (await stripNode(await fetchNode(inputs.newerNode, this.#work, signal), cacheDir, progress));
    const options = { ...inputs.options, ...(node && { node }), version, cacheDir };
    const { commit } = await buildCommit({ ...options, progress }, { notBefore: time, keys: [] });

    progress.step("write the notes");
    await using built = await openBuildRepo(cacheDir);
    const stores = [join(cacheDir, "debs"), join(directory.root, "debs")];
    const notes = await makeNotes([this.#repo, newestOf(directory.streams.testing).commit], [built, commit], stores);
    // Machines report what they lack, also if this version never reaches them.
    await directory.save({ ...withStop(directory.state, "build", undefined), pending: notes.fixes });
    await directory.reconcile();
    return { candidate: { version, commit, time, options }, notes };
  }

  /** Returns a cache with the complete layers of these inputs, and removes all else: the repository in it is not fsynced. */
  async #cacheOf({ id }: Inputs): Promise<string> {
    const cacheDir = join(this.#builds, id);
    for (const name of await listOptional(this.#builds)) if (name !== id) await removeTree(join(this.#builds, name));
    for (const name of await listOptional(cacheDir))
      if (name === "repo" || name.includes(".work-")) await removeTree(join(cacheDir, name));
    return cacheDir;
  }

  async #gate(candidate: Candidate, attempt: Attempt): Promise<void> {
    const directory = this.#directory;
    await directory.save({ step: "gate" });
    const failure = await runGate(candidate, newestOf(directory.streams.stable), this.#repo, this.#work, this.#options);
    if (failure === undefined)
      return await directory.save({
        ...withStop(directory.state, "gate", undefined),
        attempt: { ...attempt, passed: candidate.commit },
      });
    // On a full disk, the version is not to blame.
    await this.#requireSpace(CACHE_BYTES_MIN / 3);
    const reason = `${candidate.version} has failed: ${failure}`;
    await directory.save({ ...withStop(directory.state, "gate", reason), attempt: { ...attempt, failure } });
    throw new ReleaseError(reason);
  }

  async #publish({ version, commit, options }: Candidate, notes: ReleaseNotes): Promise<void> {
    const [directory, { progress }] = [this.#directory, this.#options];
    const { root, privateKey, streams } = directory;
    await directory.save({ step: "publish" });
    await publishImage({
      ...options,
      root,
      privateKey,
      version,
      commit,
      notes,
      progress,
      stream: "testing",
      expires: streams.testing.expires,
    });
    progress.step(`${version} is in testing, and closes ${notes.fixes.length} CVE ids`);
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
