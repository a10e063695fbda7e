import { randomBytes } from "node:crypto";
import { chmod, copyFile, mkdir, symlink, writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { findProgram } from "@keelson/image-builder";
import {
  freePort,
  type ProcessHandle,
  runProcess,
  startProcess,
  type TempDir,
  tempDir,
  upstreamPackage,
} from "@keelson/testkit";

const NEEDED = ["docker-registry", "umoci", "skopeo", "busybox"] as const;

/** Returns the command that installs the missing programs of the registry, or undefined if none is missing. */
export function whyNoRegistry(): string | undefined {
  const missing = NEEDED.filter((name) => findProgram(name) === undefined);
  return missing.length > 0 ? `apt-get install ${missing.join(" ").replace("busybox", "busybox-static")}` : undefined;
}

/** Description of an image with one layer, which also has a static busybox. */
export interface ImageRecipe {
  /** Contents by path in the image. */
  readonly files?: Readonly<Record<string, string>>;
  /** Programs of the host that the image has in /bin, with their libraries. */
  readonly programs?: readonly string[];
  readonly command: readonly string[];
  /** Exposed ports, such as `8080/tcp`. */
  readonly ports?: readonly string[];
  /** Paths that the image declares with VOLUME. */
  readonly volumes?: readonly string[];
  /** Size of an additional file of random bytes, which do not compress. */
  readonly ballastBytes?: number;
  /** A static busybox for arm64, which makes it an image for that architecture. */
  readonly arm64Busybox?: string;
}

/** Debian's docker-registry on loopback, filled by umoci and skopeo. */
export class TestRegistry implements AsyncDisposable {
  readonly port: number;
  readonly #directory: TempDir;
  #process: ProcessHandle;

  private constructor(port: number, directory: TempDir, process: ProcessHandle) {
    this.port = port;
    this.#directory = directory;
    this.#process = process;
  }

  static async start(): Promise<TestRegistry> {
    const directory = await tempDir("registry");
    const port = await freePort();
    const config = [
      "version: 0.1",
      "log: { level: warn }",
      `storage: { filesystem: { rootdirectory: ${directory.join("data")} }, delete: { enabled: true } }`,
      `http: { addr: "127.0.0.1:${port}" }`,
      "",
    ];
    await writeFile(directory.join("config.yml"), config.join("\n"));
    return new TestRegistry(port, directory, await launch(directory, port));
  }

  /** Address on the host: `127.0.0.1:port`. */
  get host(): string {
    return `127.0.0.1:${this.port}`;
  }

  /** Builds an image with umoci, and pushes it with skopeo as `name`, such as `web:1`. */
  async push(name: string, recipe: ImageRecipe): Promise<void> {
    await using work = await tempDir("image");
    await this.copy(await buildImage(work, recipe), name);
  }

  /** Pushes an image from a source in skopeo's notation, such as `oci:DIRECTORY:latest`, as `name`. */
  async copy(source: string, name: string): Promise<void> {
    await must("skopeo", ["copy", "-q", "--dest-tls-verify=false", source, `docker://${this.host}/${name}`], "/");
  }

  /** Returns how often each layer of an image was requested since the registry started, according to its access log. */
  async countLayerDownloads(name: string): Promise<number[]> {
    const { stdout } = await runProcess("skopeo", [
      "inspect",
      "--raw",
      "--tls-verify=false",
      `docker://${this.host}/${name}`,
    ]);
    const { layers }: { layers: { digest: string }[] } = JSON.parse(stdout);
    const log = this.#process.output("stdout");
    return layers.map(({ digest }) => log.match(new RegExp(`"GET \\S+/blobs/${digest} `, "g"))?.length ?? 0);
  }

  /** Kills the registry. Its images stay. */
  async kill(): Promise<void> {
    await this.#process[Symbol.asyncDispose]();
  }

  /** Kills the registry, and starts it with the same port and images. */
  async restart(): Promise<void> {
    await this.kill();
    this.#process = await launch(this.#directory, this.port);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    await this.#directory[Symbol.asyncDispose]();
  }
}

async function launch(directory: TempDir, port: number): Promise<ProcessHandle> {
  const registry = startProcess("docker-registry", ["serve", directory.join("config.yml")], { cwd: directory.path });
  await registry.waitForPort(port);
  return registry;
}

/** Builds an image with umoci in `work`, and returns where skopeo finds it. */
export async function buildImage(work: TempDir, recipe: ImageRecipe): Promise<string> {
  const umoci = (...args: string[]) => must("umoci", args, work.path);
  await umoci("init", "--layout", "layout");
  await umoci("new", "--image", "layout:latest");
  await umoci("unpack", "--image", "layout:latest", "bundle");
  await writeRootfs(work.join("bundle/rootfs"), recipe);
  await umoci("repack", "--image", "layout:latest", "bundle");
  const settings = [
    ...(recipe.arm64Busybox === undefined ? [] : ["--architecture", "arm64"]),
    ...recipe.command.flatMap((word) => ["--config.cmd", word]),
    ...(recipe.volumes ?? []).flatMap((path) => ["--config.volume", path]),
    ...(recipe.ports ?? []).flatMap((port) => ["--config.exposedports", port]),
  ];
  await umoci("config", "--image", "layout:latest", ...settings);
  return `oci:${work.join("layout")}:latest`;
}

/** The only path at which a {@link webImage} accepts POST. */
export const POST_PATH = "/cgi-bin/post";

/** Describes a web server that responds with `text` on `port`. */
export function webImage(text: string, port = 8080): ImageRecipe {
  return {
    files: {
      "www/index.html": `${text}\n`,
      // Without a length, each response would close the connection between two proxies, and emulated machines cannot afford that many TLS handshakes.
      // BusyBox closes its own connection after a CGI response, and leaves it to the script to announce that.
      [`www${POST_PATH}`]: `#!/bin/sh\nread -r body\nread -r text </www/index.html\nprintf 'Connection: close\\r\\nContent-Length: %s\\r\\n\\r\\n%s\\n' $((\${#text} + 1)) "$text"\n`,
    },
    command: ["/bin/busybox", "httpd", "-f", "-v", "-p", String(port), "-h", "/www"],
    ports: [`${port}/tcp`],
  };
}

/** Describes nginx, which responds to any request with `text`. Unlike a {@link webImage}, it starts no process for a request, which an emulated machine cannot afford. */
export async function nginxImage(text: string): Promise<ImageRecipe> {
  const nginx = await upstreamPackage("nginx", "bookworm");
  if (!nginx.ok) throw new Error(nginx.reason);
  const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((kind) => `${kind}_temp_path /tmp/${kind};`);
  const http = `access_log off; ${paths.join(" ")} server { listen 8080; return 200 "${text}\\n"; }`;
  return {
    programs: [join(nginx.dir, "usr/sbin/nginx")],
    files: {
      "etc/group": "root:x:0:\n",
      "etc/nginx.conf": `daemon off; master_process off; user root; pid /tmp/pid; events {} http { ${http} }\n`,
    },
    command: ["/bin/nginx", "-e", "stderr", "-c", "/etc/nginx.conf"],
    ports: ["8080/tcp"],
  };
}

async function writeRootfs(rootfs: string, recipe: ImageRecipe): Promise<void> {
  for (const directory of ["bin", "etc", "tmp", "proc", "sys", "dev"]) await mkdir(join(rootfs, directory));
  await copyFile(recipe.arm64Busybox ?? findProgram("busybox") ?? "busybox", join(rootfs, "bin/busybox"));
  await chmod(join(rootfs, "bin/busybox"), 0o755);
  await symlink("busybox", join(rootfs, "bin/sh"));
  await writeFile(join(rootfs, "etc/passwd"), "root:x:0:0:root:/:/bin/sh\n");
  for (const [path, content] of Object.entries(recipe.files ?? {})) {
    await mkdir(join(rootfs, path, ".."), { recursive: true });
    await writeFile(join(rootfs, path), content, { mode: content.startsWith("#!") ? 0o755 : 0o644 });
  }
  for (const program of recipe.programs ?? []) {
    await copyFile(program, join(rootfs, "bin", basename(program)));
    for (const library of (await runProcess("ldd", [program])).stdout.match(/\/\S+/g) ?? []) {
      await mkdir(join(rootfs, dirname(library)), { recursive: true });
      await copyFile(library, join(rootfs, library));
    }
  }
  if (recipe.ballastBytes !== undefined) await writeFile(join(rootfs, "ballast"), randomBytes(recipe.ballastBytes));
}

/** Runs a program in `cwd`. @throws Error with its messages if the exit code is not 0 */
export async function must(program: string, args: readonly string[], cwd: string): Promise<void> {
  const { code, stderr } = await runProcess(program, args, { cwd, timeoutMs: 120_000 });
  if (code !== 0) throw new Error(`${program} ${args.join(" ")} ended with ${code}: ${stderr}`);
}

/** The command that imports the file of {@link writeBusybox}, for machines without a way to a registry. */
export const FETCH_BUSYBOX = "rkt fetch --name=docker.io/library/busybox:1";

/** Writes an archive that stands in for the image of the manual's start pages. */
export async function writeBusybox(path: string): Promise<void> {
  await using work = await tempDir("image");
  await must("skopeo", ["copy", "-q", await buildImage(work, webImage("hello")), `oci-archive:${path}:busybox:1`], "/");
}
