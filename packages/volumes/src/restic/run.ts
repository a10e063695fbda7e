import { spawn } from "node:child_process";
import { addAbortListener, once } from "node:events";
import { mkdir, mkdtemp, rm } from "node:fs/promises";
import { join } from "node:path";
import { run } from "@keelson/host/command";
import { linesOf } from "@keelson/host/lines";
import { readOptional } from "@keelson/host/optional";
import { explainResticFailure, type ResticFailure } from "../core/restic-failures.ts";
import { measureSpare } from "../files/room.ts";
import type { Work } from "../worker/work.ts";
import { readUsage, STALL_MS, Watchdog } from "./watchdog.ts";

/** Time for an interrupted restic to remove its lock. */
const EXIT_MS = 3_000;
const TIGHT_BYTES = 256 * 2 ** 20;
const ERROR_LINES_MAX = 200;
const QUOTED_LENGTH_MAX = 700;
const NOT_INSTALLED = "cannot run restic. Install it, for example with: apt-get install restic";

export type ResticContext = Pick<Work, "operationDirectory" | "runtimeDirectory" | "signal" | "report">;

/** A repository, with everything that restic needs to open it. */
export interface Repository {
  readonly url: string;
  /** What messages call it. */
  readonly label: string;
  readonly password: string;
  readonly flags?: readonly string[];
  readonly variables?: Readonly<Record<string, string>>;
  /** The file to which ssh writes its errors. restic may exit before it has passed them on. */
  readonly sshLog?: string;
  /** A cache that outlives the run (see cache.ts). */
  readonly cacheDirectory?: string;
}

interface ResticOptions {
  /** Reported as progress, together with the bytes that restic has read or, if `totalBytes` is given, written. */
  readonly activity?: string;
  readonly totalBytes?: number;
  /** The source of `restic copy`. */
  readonly from?: Repository;
  readonly cwd?: string;
  /** A command that ends by executing the rest of its arguments. */
  readonly wrapper?: readonly string[];
  /** Receives the lines of standard output. */
  readonly onLine?: (line: string) => void;
  /** Reads standard output instead, at its own pace. */
  readonly consume?: (output: AsyncIterable<Buffer>) => Promise<void>;
}

export class ResticError extends Error {
  readonly kind: ResticFailure;
  /** The end of restic's standard error. */
  readonly printed: string;

  constructor(label: string, lines: readonly string[], isStalled: boolean) {
    const printed = lines.join("\n");
    const { kind, explanation } = explainResticFailure(printed);
    const telling = lines.filter((line) => explainResticFailure(line).kind === kind);
    const details = [...new Set(telling.map((line) => line.replace(/ returned error, retrying after \S+:/, ":")))];
    const quoted = details.slice(-4).join("; ").slice(0, QUOTED_LENGTH_MAX);
    const reason = isStalled ? `no answer for ${STALL_MS / 1_000} s. Check the server and the network` : explanation;
    super(`${label}: ${reason}${quoted === "" ? "" : ` (${quoted})`}`);
    this.kind = isStalled ? "other" : kind;
    this.printed = printed;
  }
}

export function isFailure(error: unknown, kind: ResticFailure): error is ResticError {
  return error instanceof ResticError && error.kind === kind;
}

export function isDirectory({ url }: Repository): boolean {
  return url.startsWith("/");
}

/** Reports whether restic is 0.17 or newer. Debian 12 has 0.14, which can neither salvage a damaged pack nor restore sparse files. */
export async function isRecentRestic(): Promise<boolean> {
  const { stdout } = await run(["restic", "version"]).catch((cause: unknown) => {
    throw new Error(NOT_INSTALLED, { cause });
  });
  return !/^restic 0\.1[0-6]\./.test(stdout);
}

/** Creates a directory for temporary files on the disk. */
export async function makeScratch({ operationDirectory }: ResticContext): Promise<AsyncDisposable & { path: string }> {
  await mkdir(operationDirectory, { recursive: true, mode: 0o700 });
  // The client package also runs on Node 22, which lacks mkdtempDisposable.
  const path = await mkdtemp(join(operationDirectory, "restic-"));
  return { path, [Symbol.asyncDispose]: () => rm(path, { recursive: true, force: true }) };
}

/** Runs restic, which has exited when the promise settles. @throws ResticError for any exit code but 0, so also for an incomplete backup */
export async function runRestic(
  repository: Repository,
  args: readonly string[],
  context: ResticContext,
  options: ResticOptions = {},
): Promise<void> {
  const { from, wrapper = [] } = options;
  const repositories = from === undefined ? [repository] : [from, repository];
  await using scratch = await makeScratch(context);
  const env = {
    ...from?.variables,
    ...repository.variables,
    PATH: process.env["PATH"],
    HOME: scratch.path,
    TMPDIR: scratch.path,
    RESTIC_PROGRESS_FPS: "1",
    // restic keeps a temporary pack of 16 MiB for each connection and each core. 4 MiB is its minimum.
    RESTIC_PACK_SIZE: (await measureSpare(scratch.path)) < TIGHT_BYTES ? "4" : undefined,
    RESTIC_REPOSITORY: repository.url,
    RESTIC_PASSWORD: repository.password,
    RESTIC_FROM_REPOSITORY: from?.url,
    RESTIC_FROM_PASSWORD: from?.password,
  };
  // Without a cache, each directory would cost a request. By default it lasts for one run, so it hides no damage.
  const cacheDirectory = repository.cacheDirectory ?? join(scratch.path, "cache");
  const cache = repositories.every(isDirectory) ? "--no-cache" : `--cache-dir=${cacheDirectory}`;
  const argv = [...wrapper, "restic", cache, ...repositories.flatMap(({ flags = [] }) => flags), ...args];
  context.signal.throwIfAborted();
  const { code, errors, isStalled } = await supervise(argv, env, context, options);
  context.signal.throwIfAborted();
  // restic 0.18 exits with 0 although it could not delete a file.
  if (code === 0 && !errors.some((line) => /unable to remove \S+ from the repository/.test(line))) return;
  if (code === 127) throw new Error(NOT_INSTALLED);
  const sshLog = repository.sshLog ?? from?.sshLog;
  if (sshLog !== undefined) errors.push(...((await readOptional(sshLog))?.match(/.+/g) ?? []));
  const label = from === undefined ? repository.label : `copying ${from.label} to ${repository.label}`;
  throw new ResticError(label, errors.length > 0 || isStalled ? errors : ["it was killed"], isStalled);
}

async function supervise(
  [program = "", ...args]: readonly string[],
  env: NodeJS.ProcessEnv,
  { signal, report }: ResticContext,
  { activity, totalBytes, cwd, onLine, consume }: ResticOptions,
) {
  const child = spawn(program, args, { env, cwd, stdio: ["ignore", "pipe", "pipe"] });
  await once(child, "spawn").catch((cause: unknown) => {
    throw new Error(NOT_INSTALLED, { cause });
  });
  using timers = new DisposableStack();
  const [watchdog, startMs] = [new Watchdog(), performance.now()];
  let errors: string[] = [];
  let [printedBytes, isStalled] = [0, false];
  const stop = () => {
    if (!child.killed && child.kill("SIGINT")) timers.use(setTimeout(() => child.kill("SIGKILL"), EXIT_MS));
  };
  const watch = async () => {
    const usage = await readUsage(child.pid);
    if (usage === undefined || timers.disposed) return;
    // Waiting for a slow reader is no stall.
    if (consume !== undefined && child.stdout.readableLength > 0) watchdog.noteActivity(performance.now() - startMs);
    const writtenBytes = Math.max(0, usage.writtenBytes - printedBytes);
    const doneBytes = totalBytes === undefined ? usage.readBytes : Math.min(writtenBytes, totalBytes);
    if (activity !== undefined) report({ activity, doneBytes, totalBytes });
    isStalled ||= watchdog.isStalled({ ...usage, writtenBytes }, performance.now() - startMs);
    if (isStalled) stop();
  };
  const readOutput = async () => {
    for await (const line of linesOf(child.stdout)) {
      printedBytes += Buffer.byteLength(line) + 1;
      onLine?.(line);
    }
  };
  const readErrors = async () => {
    for await (const line of linesOf(child.stderr)) {
      // Stack traces, and the complaints about being stopped, would bury the cause.
      if (child.killed || /^(?:$|\t|github\.com\/|golang\.org\/|main\.|runtime\.)/.test(line)) continue;
      const [, recovered] = /^(.*) operation successful after/.exec(line) ?? [];
      if (recovered === undefined) errors = [...errors.slice(1 - ERROR_LINES_MAX), line];
      else errors = errors.filter((earlier) => !earlier.startsWith(recovered));
      if (watchdog.isHopeless(line, performance.now() - startMs)) stop();
    }
  };
  if (activity !== undefined) report({ activity });
  timers.use(setInterval(() => void watch(), 1_000));
  timers.use(addAbortListener(signal, stop));
  await Promise.all([once(child, "close"), consume?.(child.stdout) ?? readOutput(), readErrors()]);
  return { code: child.killed ? undefined : child.exitCode, errors, isStalled };
}
