import { mkdir, readFile, symlink } from "node:fs/promises";
import { join } from "node:path";
import { type RunResult, run } from "@keelson/host/command";
import { defaultCacheDir, type ImageManifest, readManifest } from "@keelson/image-builder";
import { SystemClock } from "@keelson/log/system";
import { openRepo, verifyCommit } from "@keelson/ostree";
import { scaled, type TempDir, tempDir } from "@keelson/testkit";
import { silentLogger } from "@keelson/types";
import { HttpGraphClient, SignedGraphClient } from "@keelson/update";
import { UpdateServer } from "@keelson/update/server";
import { DebianArchive } from "./debian-archive.ts";
import { Timeline } from "./timeline.ts";
import { ROOT } from "./tools.ts";

const RUN_MS = 3_600_000;

/** `osctl release` of this clone, with an archive of its own and the published version 1.0.0. */
export class Builder {
  readonly archive: DebianArchive;
  readonly work: TempDir;
  timeline = new Timeline();
  env: NodeJS.ProcessEnv;

  private constructor(archive: DebianArchive, work: TempDir) {
    this.archive = archive;
    this.work = work;
    this.env = {
      ...process.env,
      KEELSON_HOME: work.join("home"),
      KEELSON_RELEASE_REPO: this.root,
      KEELSON_RELEASE_KEY: work.join("release.key"),
      KEELSON_RELEASE_CACHE: work.join("cache"),
      KEELSON_RELEASE_MIRROR: `http://127.0.0.1:${archive.port}/debian`,
      KEELSON_RELEASE_SECURITY_MIRROR: `http://127.0.0.1:${archive.port}/debian-security`,
      KEELSON_RELEASE_KEYRING: archive.keyring,
      KEELSON_RELEASE_NPM_REGISTRY: "none",
      KEELSON_RELEASE_FIRMWARE: "bios",
      KEELSON_RELEASE_WITHOUT_CANARIES: "true",
    };
  }

  /** @param prepare is called with the empty directory of the update server */
  static async create(parts: AsyncDisposableStack, prepare?: (root: string) => Promise<void>): Promise<Builder> {
    const builder = new Builder(parts.use(await DebianArchive.start()), parts.use(await tempDir("rel")));
    await mkdir(builder.root);
    await builder.shareBundles("cache");
    await prepare?.(builder.root);
    const first = "--version 1.0.0 --public-key release.key.pub";
    await builder.must("key release.key");
    const { commit } = JSON.parse(await builder.must(`build ${first} --output image --json`)) as ImageManifest;
    await builder.must(`publish ${first} --commit ${commit} --repo served --key release.key`);
    return builder;
  }

  get root(): string {
    return this.work.join("served");
  }

  /** Spares a cache directory the minute that bundling takes. */
  async shareBundles(cache: string): Promise<void> {
    await mkdir(this.work.join(cache), { recursive: true });
    await symlink(defaultCacheDir(), this.work.join(cache, "image"));
  }

  /** Runs osctl. At the first line of progress that matches `killAt`, it and all its processes get SIGKILL. */
  async osctl(words: string, killAt?: RegExp): Promise<RunResult> {
    this.timeline.add("builder", `osctl ${words}`);
    let pid: number | undefined;
    const onStderrLine = (line: string) => {
      this.timeline.add("builder", line.trim());
      if (pid === undefined || !killAt?.test(line)) return;
      process.kill(pid, "SIGKILL");
      pid = undefined;
    };
    const argv = ["--pid", "--mount-proc", "--kill-child", join(ROOT, "bin/osctl"), ...words.split(" ")];
    return await run(["unshare", ...argv], {
      cwd: this.work.path,
      env: this.env,
      timeoutMs: scaled(RUN_MS),
      check: false,
      onStart: (own) => void (pid = own),
      onStderrLine,
    });
  }

  /** Runs osctl, which must succeed, and returns its output. */
  async must(words: string): Promise<string> {
    const { exitCode, stdout, lastOutput } = await this.osctl(words);
    if (exitCode !== 0) throw new Error(`osctl ${words}: exit code ${exitCode}\n${lastOutput}`);
    return stdout;
  }

  /** Returns the output of `osctl release status` after a run that must stop. */
  async stopped(flags = ""): Promise<string> {
    const [ran, status] = [await this.osctl(`release ${flags}`.trim()), await this.osctl("release status")];
    if (ran.exitCode !== 1 || status.exitCode !== 1) throw new Error(`the run has not stopped\n${ran.lastOutput}`);
    return status.stdout;
  }

  /** Returns the versions that a machine with 1.0.0 would get from a stream, by the agent's own client. Each must be complete and signed. */
  async offered(stream: string): Promise<string[]> {
    const clock = new SystemClock();
    const keys = [(await readFile(this.work.join("release.key.pub"), "utf8")).trim()];
    await using server = await UpdateServer.start({ root: this.root, port: 0, clock, logger: silentLogger });
    const client = new SignedGraphClient(new HttpGraphClient(server.url), {
      baseUrl: server.url,
      stream,
      keys: async () => keys,
      directory: this.work.join("seen"),
      clock,
    });
    const { commit: osChecksum } = await readManifest(this.work.join("image"));
    const query = {
      stream,
      osChecksum,
      osVersion: "1.0.0",
      basearch: "x86_64",
      group: "",
      nodeUuid: "",
      rolloutWariness: 0,
    };
    const [, ...targets] = (await client.fetch(query, AbortSignal.timeout(RUN_MS))).nodes;
    for (const { payload } of targets) {
      const script =
        'rm -rf copy; ostree init --repo=copy --mode=archive; ostree pull-local --repo=copy --untrusted served/repo "$1"';
      await run(["sh", "-ec", script, "sh", payload], { cwd: this.work.path, timeoutMs: scaled(RUN_MS) });
      // Debian's ostree is built without ed25519.
      await using copy = await openRepo(this.work.join("copy"));
      if (!(await verifyCommit(copy, payload, keys)).ok) throw new Error(`${payload} is not signed`);
    }
    return targets.map(({ version }) => version);
  }
}
