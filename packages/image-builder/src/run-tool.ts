import { CommandError, type RunOptions, run } from "@keelson/host/command";
import { ImageBuildError } from "./errors.ts";

/** Maximum size of a program's standard output: enough for a list of all Debian packages with their descriptions. */
const STDOUT_BYTES_MAX = 64 << 20;

/** Options of {@link runTool}. */
export interface ToolOptions extends Pick<RunOptions, "onStderrLine"> {
  /** Variables in addition to those of this process. */
  readonly env?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal | undefined;
  /** Exit codes that mean success. Default: only 0. */
  readonly okCodes?: readonly number[];
  /** Keeps the program's mounts from the host, where they would stay after the program was killed. */
  readonly ownMounts?: boolean;
}

/** Script that runs its arguments in a mount namespace. Without the capability to create one, there can be no mounts either. */
const IN_OWN_MOUNTS = 'if unshare --mount true 2>/dev/null; then exec unshare --mount "$@"; else exec "$@"; fi';

/**
 * Runs a build tool, without a timeout, and returns its standard output.
 * @throws {ImageBuildError} when it cannot start or fails, with the end of its standard error
 */
export async function runTool(argv: readonly [string, ...string[]], options: ToolOptions = {}): Promise<string> {
  const { env, signal, okCodes = [0], ownMounts = false, ...rest } = options;
  const [program, ...args] = argv;
  const result = await run(ownMounts ? ["sh", "-c", IN_OWN_MOUNTS, "sh", ...argv] : argv, {
    ...rest,
    // mmdebstrap starts apt and dpkg, which would otherwise continue after it was killed.
    ...(signal === undefined ? {} : { signal, ownGroup: true }),
    env: { ...process.env, LC_ALL: "C", ...env },
    timeoutMs: Number.POSITIVE_INFINITY,
    maxOutputBytes: STDOUT_BYTES_MAX,
    check: false,
  }).catch((cause: unknown) => {
    throw cause instanceof CommandError ? new ImageBuildError(`cannot run ${program}`, { program }, { cause }) : cause;
  });
  const { exitCode, signal: killedBy, stdout, stderr, truncated } = result;
  if (killedBy !== undefined || !okCodes.includes(exitCode)) {
    // The errors of apt and dpkg are among hundreds of other lines.
    const printed =
      (stderr.match(/^(?:E:|W: .*(?:GPG|sign)|dpkg: error).*(?:\n .*)?/gm)?.join("\n") ?? stderr).slice(-2000).trim() ||
      "it printed nothing";
    throw new ImageBuildError(`${program} failed (${killedBy ?? `exit code ${exitCode}`}): ${printed}`, {
      program,
      args: args.slice(0, 20),
    });
  }
  if (truncated) throw new ImageBuildError(`${program} printed more than ${STDOUT_BYTES_MAX} bytes`);
  return stdout;
}
