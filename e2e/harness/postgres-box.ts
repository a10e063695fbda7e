// The image of the tests with the script of examples/postgres-pitr, in namespaces of its own and without a cluster.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, readFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { run } from "@keelson/host/command";
import { debianTree, eventually, postgresPrograms, scaled, type TempDir, tempDir } from "@keelson/testkit";
import { PACKAGES, POSTGRES_PATH, writeOfficialFiles } from "./shop-images.ts";
import { ROOT } from "./tools.ts";

export const PITR_EXAMPLE = join(ROOT, "examples/postgres-pitr");

export type Major = 17 | 18;

/** Where the official images declare their volume, and where they keep the database. */
export const LAYOUTS = {
  17: { volume: "/var/lib/postgresql/data", data: "/var/lib/postgresql/data" },
  18: { volume: "/var/lib/postgresql", data: "/var/lib/postgresql/18/docker" },
} as const;

/** Returns the directory with PostgreSQL's programs, unless they are among the image's Debian packages. */
async function findPrograms(major: Major): Promise<string | undefined> {
  if (major === 17) return undefined;
  const programs = await postgresPrograms();
  if (!programs.ok) throw new Error(programs.reason);
  return programs.bin;
}

/**
 * Arguments: the image's packages, the script, the mount point of `db`, and the command. Each start gets a fresh
 * root, and the volumes `db` and `log`.
 */
const ENTER = `mount -t tmpfs none scratch; mkdir scratch/upper scratch/work scratch/root
  mount -t overlay none -o "lowerdir=official:$1,upperdir=scratch/upper,workdir=scratch/work" scratch/root
  cd scratch/root; mkdir -p log proc dev ".$3"; touch pitr.sh; mount --bind -o ro "$2" pitr.sh; mount --bind ../../db ".$3"; shift 3
  if [ -n "$CONDA_PREFIX" ]; then mkdir -p ".$CONDA_PREFIX"; chmod 755 root; mount --bind -o ro "$CONDA_PREFIX" ".$CONDA_PREFIX"; fi
  mount --bind ../../log log; mount -t proc none proc; mount --rbind /dev dev
  ip link set lo up; PATH=$IMAGE_PATH exec "$(command -v chroot)" . "$@"`;

export class PostgresBox implements AsyncDisposable {
  /** Has the volumes `db` and `log`. */
  readonly dir: TempDir;
  /** What the container has printed since its last start. */
  output = "";
  /** Where the next start mounts the volume `db`. */
  mountPoint: string;
  readonly #tree: string;
  readonly #env: NodeJS.ProcessEnv;
  #container: { readonly pid: number; readonly exited: Promise<unknown>; isRunning(): boolean } | undefined;

  private constructor(dir: TempDir, tree: string, mountPoint: string, env: NodeJS.ProcessEnv) {
    this.dir = dir;
    this.#tree = tree;
    this.mountPoint = mountPoint;
    this.#env = env;
  }

  static async create(major: Major, variables: NodeJS.ProcessEnv = {}): Promise<PostgresBox> {
    const tree = await debianTree(PACKAGES.db, "trixie");
    if (!tree.ok) throw new Error(tree.reason);
    const programs = await findPrograms(major);
    const dir = await tempDir("postgres");
    await writeOfficialFiles(dir.join("official"), "var/lib/postgresql");
    for (const name of ["scratch", "db", "log"]) await mkdir(dir.join(name));
    return new PostgresBox(dir, tree.dir, LAYOUTS[major].volume, {
      PATH: process.env["PATH"],
      IMAGE_PATH:
        programs === undefined ? POSTGRES_PATH : POSTGRES_PATH.replace("/usr/lib/postgresql/17/bin", programs),
      // The programs of conda-forge only work at the path where they were installed.
      CONDA_PREFIX: programs && dirname(programs),
      LANG: "C.UTF-8",
      PG_MAJOR: String(major),
      PGDATA: LAYOUTS[major].data,
      POSTGRES_PASSWORD: "secret",
      ...variables,
    });
  }

  /** Starts the container, and does not wait for the database. */
  async launch(...command: string[]): Promise<void> {
    const namespaces = ["--mount", "--pid", "--net", "--ipc", "--fork", "--kill-child"];
    const words = [this.#tree, join(PITR_EXAMPLE, "pitr.sh"), this.mountPoint, "bash", "/pitr.sh", ...command];
    const child = spawn("unshare", [...namespaces, "sh", "-ec", ENTER, "sh", ...words], {
      cwd: this.dir.path,
      env: this.#env,
      stdio: ["ignore", "pipe", "pipe"],
    });
    this.output = "";
    for (const stream of [child.stdout, child.stderr]) stream.on("data", (text) => (this.output += text));
    let isRunning = true;
    const exited = once(child, "close").then(() => (isRunning = false));
    const pid = await eventually(async () => {
      const found = Number(await readFile(`/proc/${child.pid}/task/${child.pid}/children`, "utf8"));
      if (found === 0) throw new Error("the container has no process yet");
      return found;
    });
    this.#container = { pid, exited, isRunning: () => isRunning };
  }

  /** Starts the container, and waits until the database accepts connections by TCP. @throws Error with its output if it exits */
  async start(...command: string[]): Promise<void> {
    await this.launch(...command);
    await eventually(async () => !this.#container?.isRunning() || (await this.exec("pg_isready -h 127.0.0.1")), {
      timeoutMs: 120_000,
    });
    if (!this.#container?.isRunning()) throw new Error(`the container has exited:\n${this.output}`);
  }

  /** Signals the container's first process, and waits until it has exited. */
  async stop(signal: "SIGINT" | "SIGKILL" = "SIGINT"): Promise<void> {
    if (this.#container?.isRunning()) process.kill(this.#container.pid, signal);
    await this.#container?.exited;
  }

  /** Runs a script in the container, as root. */
  async exec(script: string): Promise<string> {
    const enter = [`--target=${this.#container?.pid}`, "--mount", "--pid", "--net", "--ipc", "--root", "--wd"];
    const argv = ["/usr/bin/bash", "-ec", `PATH=$IMAGE_PATH; test -e /pitr.sh; ${script}`];
    return (await run(["nsenter", ...enter, ...argv], { env: this.#env, timeoutMs: scaled(120_000) })).stdout.trim();
  }

  /** Runs a script on the host, beside the volumes. */
  async sh(script: string): Promise<string> {
    return (await run(["bash", "-ec", script], { cwd: this.dir.path, timeoutMs: scaled(120_000) })).stdout.trim();
  }

  /** Copies the volume `db` while all processes are stopped, as a backup does. */
  async copyFrozen(name: string): Promise<void> {
    await this.sh(`first=${this.#container?.pid}; kill -STOP $first; others=$(pgrep --parent $first); kill -STOP $others || :
      cp -a db ${name}; kill -CONT $first $others || :`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop("SIGKILL");
    await this.dir[Symbol.asyncDispose]();
  }
}
