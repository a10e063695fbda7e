// Runs the user's own Docker or Podman.
import type { Build } from "@keelson/compose";
import { CommandError, run } from "@keelson/host/command";
import { DeployError } from "./host.ts";

type Environment = Readonly<Record<string, string | undefined>>;

const TOOLS = ["docker", "podman"] as const;
/** Variables that would change how the tool itself behaves. As build arguments they are passed on its command line. */
const OF_TOOL = /^(?:PATH|HOME|USER|TMPDIR|\w*_PROXY|(?:DOCKER|BUILD[A-Z]*|CONTAINERS?|XDG|LD|SSH)_.*)$/i;

/** Docker or Podman on this computer. */
export class ContainerTool {
  readonly name: string;
  readonly #env: Environment;
  readonly #signal: AbortSignal;

  private constructor(name: string, env: Environment, signal: AbortSignal) {
    this.name = name;
    this.#env = env;
    this.#signal = signal;
  }

  /** Returns the program that `FLEETCTL_BUILDER` names, or else the first one that works, and that has `image` if one is given. @throws DeployError */
  static async find(env: Environment, signal: AbortSignal, image?: string): Promise<ContainerTool> {
    const problems: string[] = [];
    for (const name of env["FLEETCTL_BUILDER"] ? [env["FLEETCTL_BUILDER"]] : TOOLS) {
      try {
        await run([name, ...(image === undefined ? ["version"] : ["image", "inspect", "--", image])], { env, signal });
        return new ContainerTool(name, env, signal);
      } catch (error) {
        if (!(error instanceof CommandError)) throw error;
        problems.push(error.problem === "start" ? `${name} is not installed` : error.message.replaceAll("\n", " "));
      }
    }
    const what = image === undefined ? "build needs Docker or Podman" : `${image} is neither a file nor a local image`;
    throw new DeployError([`${what}:`, ...problems].join("\n  "));
  }

  /** Builds an image, and passes the tool's output on. @throws DeployError */
  async build(build: Build, tag: string, architecture: string, onLine: (line: string) => void): Promise<void> {
    const { context, dockerfile, flags, variables, secrets } = build;
    const hidden = [...variables].filter(([name]) => !OF_TOOL.test(name));
    const argv = [
      "build",
      `--platform=linux/${architecture}`,
      `--tag=${tag}`,
      // Podman's default format drops the HEALTHCHECK of a Dockerfile.
      ...(/podman/.test(this.name) ? ["--format=docker"] : []),
      ...(dockerfile === undefined ? [] : ["--file=-"]),
      ...[...variables].map(([name, value]) => `--build-arg=${name}${OF_TOOL.test(name) ? `=${value}` : ""}`),
      ...flags,
      "--",
      context,
    ];
    const { exitCode } = await run([this.name, ...argv], {
      env: { ...this.#env, ...Object.fromEntries([...hidden, ...secrets]) },
      input: dockerfile,
      signal: this.#signal,
      timeoutMs: Number.POSITIVE_INFINITY,
      check: false,
      onStdoutLine: onLine,
      onStderrLine: onLine,
    });
    if (exitCode !== 0) throw new DeployError(`${this.name} build has failed for ${tag} with exit code ${exitCode}`);
  }

  /** Writes an image to an archive. @throws CommandError */
  async save(image: string, path: string): Promise<void> {
    const options = { env: this.#env, signal: this.#signal, timeoutMs: Number.POSITIVE_INFINITY };
    await run([this.name, "save", `--output=${path}`, "--", image], options);
  }
}
