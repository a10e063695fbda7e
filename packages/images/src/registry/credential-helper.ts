import { CommandError, run } from "@keelson/host/command";
import { type Credentials, fieldsOf } from "./auth-entry.ts";

const TIMEOUT_MS = 30_000;

/** Options of {@link askHelper}. */
export interface HelperOptions {
  readonly env: NodeJS.ProcessEnv;
  readonly signal: AbortSignal | undefined;
  /** File that names the helper, for messages. */
  readonly path: string;
  readonly timeoutMs?: number;
}

/**
 * Runs `docker-credential-NAME get`, which reads the registry from standard input and prints its login. Returns undefined if it has none.
 * docker/docker-credential-helpers README.md
 */
export async function askHelper(
  name: string,
  registry: string,
  options: HelperOptions,
): Promise<Credentials | undefined> {
  const program = `docker-credential-${name}`;
  const where = `${program}, which ${options.path} names,`;
  const unusable = (why: string): Credentials => ({ kind: "unusable", problems: [`${where} ${why}`] });
  if (!/^[\w.-]+$/.test(name)) return unusable("is not the name of a program");
  // `docker login` saves the login of Docker Hub under a URL, `podman login` under the name.
  const servers = registry === "docker.io" ? ["https://index.docker.io/v1/", registry] : [registry];
  for (const server of servers) {
    const answer = await get(program, server, options);
    if (typeof answer === "string") return unusable(answer);
    if (answer === undefined) continue;
    const { username, secret } = answer;
    const source = `the login of ${program}`;
    return username === "<token>"
      ? { kind: "identity", token: secret, source }
      : { kind: "basic", username, password: secret, source };
  }
  return undefined;
}

/** Returns a login, undefined if there is none, or what went wrong. */
async function get(
  program: string,
  server: string,
  { env, signal, timeoutMs = TIMEOUT_MS }: HelperOptions,
): Promise<{ username: string; secret: string } | string | undefined> {
  const options = { input: server, env, timeoutMs, check: false, ownGroup: true };
  try {
    const result = await run([program, "get"], { ...options, signal });
    // A helper prints its errors to standard output, too.
    const [line = ""] = result.stdout.trim().split("\n", 1);
    if (result.exitCode !== 0) {
      if (/credentials not found/i.test(line)) return undefined;
      // What looks like JSON may have the secret.
      const why = line === "" || /[{}"]/.test(line) ? "" : `: ${line.slice(0, 200)}`;
      return `failed with status ${result.exitCode}${why}`;
    }
    const fields = fieldsOf(JSON.parse(result.stdout));
    const [username = "", secret = ""] = [fields?.["username"], fields?.["secret"]];
    if (typeof username !== "string" || typeof secret !== "string") return "printed no login";
    return username === "" && secret === "" ? undefined : { username, secret };
  } catch (error) {
    signal?.throwIfAborted();
    // The error of a command quotes what it printed, so only its kind is shown.
    if (!(error instanceof CommandError)) return "printed no login";
    return error.problem === "timeout" ? `did not answer within ${timeoutMs / 1_000} s` : "cannot be run";
  }
}
