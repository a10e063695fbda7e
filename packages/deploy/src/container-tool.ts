// Runs the user's own Docker or Podman.
import { randomBytes } from "node:crypto";
import { createWriteStream } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { finished } from "node:stream/promises";
import type { Build } from "@keelson/compose";
import { CommandError, run } from "@keelson/host/command";
import { checkContext } from "./build-context.ts";
import { DeployError } from "./host.ts";

type Environment = Readonly<Record<string, string | undefined>>;

const TOOLS = ["docker", "podman"] as const;
/** Variables that would change how the tool itself behaves. As build arguments they are passed on its command line. */
const OF_TOOL = /^(?:PATH|HOME|USER|TMPDIR|\w*_PROXY|(?:DOCKER|BUILD[A-Z]*|CONTAINERS?|XDG|LD|SSH)_.*)$/i;

/** The result of a build. The tool keeps the image until this is disposed, even if another build takes its name. */
export interface BuiltImage extends AsyncDisposable {
  readonly id: string;
}

/** Returns the path of a temporary file, which is deleted together with `parts`. */
async function writeDockerfile(parts: AsyncDisposableStack, text: string): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), "fleetctl-build-"));
  parts.defer(async () => await rm(directory, { recursive: true }));
  await writeFile(join(directory, "Dockerfile"), text);
  return join(directory, "Dockerfile");
}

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
  async build(build: Build, tag: string, architecture: string, onLine: (line: string) => void): Promise<BuiltImage> {
    const { context, dockerfile, flags, variables, secrets } = build;
    await checkContext(context);
    const hidden = [...variables].filter(([name]) => !OF_TOOL.test(name));
    // The ID comes from a tag of our own. --iidfile would fail with Ubuntu's snap, which cannot write to our temporary directory.
    const ownTag = `localhost/fleetctl-build:${randomBytes(8).toString("hex")}`;
    const isPodman = await this.#isPodman();
    await using parts = new AsyncDisposableStack();
    // Podman opens /dev/stdin by its name, which fails for the socket that Node gives it.
    const file = isPodman && dockerfile !== undefined ? await writeDockerfile(parts, dockerfile) : "-";
    const argv = [
      "build",
      `--platform=linux/${architecture}`,
      `--tag=${tag}`,
      `--tag=${ownTag}`,
      // Podman's default format drops the HEALTHCHECK of a Dockerfile.
      ...(isPodman ? ["--format=docker"] : []),
      // Such a builder would keep the result in its cache. Docker without buildx does not know the flag.
      ...(!isPodman && this.#env["BUILDX_BUILDER"] ? ["--load"] : []),
      ...(dockerfile === undefined ? [] : [`--file=${file}`]),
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
    const id = await this.identify(ownTag).catch((error: unknown) => {
      if (!(error instanceof CommandError) || error.problem !== "exit") throw error;
      throw new DeployError(
        `${this.name} has built ${tag}, but has not stored the image. If you use a builder of buildx, name it in BUILDX_BUILDER`,
      );
    });
    const untag = async () => {
      await run([this.name, "rmi", "--no-prune", ownTag], { env: this.#env, check: false });
    };
    return { id, [Symbol.asyncDispose]: untag };
  }

  /** Returns the ID of the image that a name stands for. `docker save NAME` would write all tags of that name. @throws CommandError */
  async identify(image: string): Promise<string> {
    const options = { env: this.#env, signal: this.#signal };
    return (await run([this.name, "image", "inspect", "--format={{.Id}}", "--", image], options)).stdout.trim();
  }

  /** Writes an image to an archive. @throws CommandError */
  async save(id: string, path: string): Promise<void> {
    const output = createWriteStream(path, { mode: 0o600 });
    const failure = new AbortController();
    const written = finished(output).catch((error: unknown) => failure.abort(error));
    const signal = AbortSignal.any([this.#signal, failure.signal]);
    try {
      await run([this.name, "save", id], { env: this.#env, signal, output, timeoutMs: Number.POSITIVE_INFINITY });
      await written;
      failure.signal.throwIfAborted();
    } finally {
      output.destroy();
    }
  }

  /** Some systems install Podman under the name `docker`. */
  async #isPodman(): Promise<boolean> {
    const { stdout } = await run([this.name, "build", "--help"], {
      env: this.#env,
      signal: this.#signal,
      check: false,
    });
    return stdout.includes("BUILDAH_FORMAT");
  }
}
