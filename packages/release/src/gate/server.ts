import { hash } from "node:crypto";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { silentProgress } from "@keelson/image-builder";
import { changeStream, makeDeltas, runTool } from "@keelson/image-builder/internal";
import { SystemClock } from "@keelson/log/system";
import { generateKeys, initRepo, type KeyPair, pullLocal, type Repo, signCommit, updateSummary } from "@keelson/ostree";
import { silentLogger } from "@keelson/types";
import type { Target } from "@keelson/update";
import { addRelease, type Release } from "@keelson/update/release";
import { UpdateServer } from "@keelson/update/server";

/** Name of the container image below the server's `releases`. */
export const GATE_IMAGE = "gate.tar";

/** The versions through which a machine of the gate goes. */
export interface GateVersions {
  readonly stable: Release;
  readonly candidate: Target;
  /** A successor of the candidate that is never published. */
  readonly next: Target;
}

/** An update server on loopback. Its key is thrown away, so no real machine would take a version from it. */
export class GateServer implements AsyncDisposable {
  readonly keys: KeyPair;
  readonly #root: string;
  readonly #server: UpdateServer;

  private constructor(root: string, keys: KeyPair, server: UpdateServer) {
    this.#root = root;
    this.keys = keys;
    this.#server = server;
  }

  /** `published` has the stable version, and `built` the others. */
  static async start(
    root: string,
    { stable, candidate, next }: GateVersions,
    published: Repo,
    built: Repo,
    signal: AbortSignal,
  ): Promise<GateServer> {
    const keys = generateKeys();
    await mkdir(join(root, "releases"), { recursive: true });
    await using repo = await initRepo(join(root, "repo"), { mode: "archive", config: { core: { fsync: "false" } } });
    await pullLocal(repo, published, { commits: [stable.commit], signal });
    for (const [from, { commit }] of [
      [stable, candidate],
      [candidate, next],
    ] as const) {
      await pullLocal(repo, built, { commits: [commit], signal });
      await signCommit(repo, commit, keys.privateKey);
      await makeDeltas(repo, [from], commit, silentProgress, signal);
    }
    await updateSummary(repo);
    return new GateServer(
      root,
      keys,
      await UpdateServer.start({ root, port: 0, clock: new SystemClock(), logger: silentLogger }),
    );
  }

  get port(): number {
    return Number(new URL(this.#server.url).port);
  }

  /** Adds a version to the stream of a machine, in the flavor of a release. */
  async offer(stream: string, { version, commit }: Target, { architecture }: Release): Promise<void> {
    const release = { version, commit, architecture, timestamp: Math.floor(Date.now() / 1_000) };
    await changeStream(this.#root, stream, this.keys.privateKey, (before) => addRelease(before, release));
  }

  /** Serves an image whose container prints `served`, in the format of `docker save`. */
  async addImage(busybox: string): Promise<void> {
    const at = (name: string) => join(this.#root, name);
    await runTool(["tar", "-cf", at("layer.tar"), "-C", dirname(busybox), "busybox"]);
    const rootfs = { type: "layers", diff_ids: [`sha256:${hash("sha256", await readFile(at("layer.tar")))}`] };
    await writeFile(
      at("config.json"),
      JSON.stringify({ architecture: "amd64", os: "linux", config: { Cmd: ["/busybox", "echo", "served"] }, rootfs }),
    );
    await writeFile(
      at("manifest.json"),
      JSON.stringify([{ Config: "config.json", RepoTags: ["localhost/gate:1"], Layers: ["layer.tar"] }]),
    );
    await runTool([
      "tar",
      "-cf",
      at(`releases/${GATE_IMAGE}`),
      "-C",
      this.#root,
      "manifest.json",
      "config.json",
      "layer.tar",
    ]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#server[Symbol.asyncDispose]();
  }
}
