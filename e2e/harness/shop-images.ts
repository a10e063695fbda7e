import { chown, cp, mkdir, readFile, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { findProgram } from "@keelson/image-builder";
import { debianTree, type TempDir, tempDir } from "@keelson/testkit";
import { must, type TestRegistry } from "./registry.ts";
import { ROOT } from "./tools.ts";

/** The files of the application: `.container` files and what its images are made of. */
export const SHOP = join(ROOT, "e2e/application");
export const PATRONI = join(ROOT, "examples/patroni");

/** The programs of the official PostgreSQL image that scripts in it rely on. */
const POSTGRES_TOOLS = ["bash", "diffutils", "findutils", "gosu", "mawk", "zstd"];
export const POSTGRES_PATH = "/usr/local/bin:/usr/lib/postgresql/17/bin:/usr/sbin:/usr/bin";

/** Debian packages of each image. Their dependencies follow. */
export const PACKAGES = {
  db: ["base-files", "coreutils", "curl", "dash", "postgresql-17", "sed", ...POSTGRES_TOOLS],
  cache: ["base-files", "valkey-server"],
  redis: ["base-files", "coreutils", "dash", "redis-server", "sed"],
  node: ["base-files", "dash", "libc-bin", "nodejs"],
  python: ["base-files", "dash", "python3"],
  nginx: ["base-files", "nginx"],
  web: ["base-files", "node-pg", "node-redis", "nodejs"],
} as const;
type Suite = Parameters<typeof debianTree>[1];
type ImageName = keyof typeof PACKAGES;

/** Not needed by the programs. LLVM compiles expensive queries of PostgreSQL. */
export const LEFT_OUT = [
  "./usr/share/doc",
  "./usr/share/locale",
  "./usr/share/man",
  "./usr/lib/*/libLLVM*",
  "./usr/lib/*/libz3*",
  "./usr/lib/postgresql/*/lib/llvmjit*",
  "./usr/lib/postgresql/*/lib/bitcode",
];

/** Users of the images, which maintainer scripts would create. */
const PASSWD =
  "root:x:0:0:root:/root:/bin/sh\npostgres:x:999:999::/var/lib/postgresql:/bin/sh\nnonroot:x:65532:65532::/:/\n";
const GROUP = "root:x:0:\npostgres:x:999:\nnonroot:x:65532:\n";

/** Writes what an official image has besides its Debian packages. */
export async function writeOfficialFiles(root: string, dataDirectory: string): Promise<void> {
  await cp(join(SHOP, "official"), root, { recursive: true });
  for (const directory of ["etc", "usr/local/bin", dataDirectory])
    await mkdir(join(root, directory), { recursive: true });
  await chown(join(root, dataDirectory), 999, 999);
  await writeFile(join(root, "etc/passwd"), PASSWD);
  await writeFile(join(root, "etc/group"), GROUP);
  await symlink("/postgres-entrypoint", join(root, "usr/local/bin/docker-entrypoint.sh"));
  await symlink("/usr/bin/mawk", join(root, "usr/local/bin/awk"));
}

const configurePostgres = (major: number, volume: string, data: string) => ({
  entrypoint: ["/postgres-entrypoint"],
  user: "",
  env: [
    // The packages of Debian 12 still have programs in /bin.
    `PATH=${major === 15 ? `${POSTGRES_PATH.replace("17", "15")}:/bin` : POSTGRES_PATH}`,
    "LANG=C.UTF-8",
    `PG_MAJOR=${major}`,
    `PGDATA=${data}`,
  ],
  more: ["cmd=postgres", "stopsignal=SIGINT", `volume=${volume}`],
});

/** Builds and pushes the images of the application, each as its usual builder does. */
export class ShopImages implements AsyncDisposable {
  readonly #registry: TestRegistry;
  readonly #work: TempDir;

  private constructor(registry: TestRegistry, work: TempDir) {
    this.#registry = registry;
    this.#work = work;
  }

  /** Returns why the images cannot be built here, or undefined. Downloads the Debian packages if they are not in the cache. */
  static async whyNot(): Promise<string | undefined> {
    if (findProgram("podman") === undefined) return "apt-get install podman";
    for (const packages of Object.values(PACKAGES)) {
      const tree = await debianTree(packages, "trixie");
      if (!tree.ok) return tree.reason;
    }
    return undefined;
  }

  static async push(registry: TestRegistry): Promise<ShopImages> {
    const images = new ShopImages(registry, await tempDir("shop"));
    await images.#pushDatabase();
    await images.#pushCache();
    await images.pushWeb("1");
    return images;
  }

  /** Pushes the database, and releases of the web application in docs/guides/deploy.md, each with its name as the tag. */
  static async pushReplicas(registry: TestRegistry, releases: readonly string[]): Promise<void> {
    await using images = new ShopImages(registry, await tempDir("shop"));
    const pushWeb = async () => {
      const [layers, entrypoint] = [await images.#webLayers("all", {}), ["/usr/bin/node", "/app/replica.mjs"]];
      await images.#pushLayers(
        layers,
        Object.fromEntries(
          releases.map((tag) => [`shop/web:${tag}`, { entrypoint, user: "nonroot", env: [`RELEASE=${tag}`] }]),
        ),
      );
    };
    await Promise.all([images.#pushPostgres(), pushWeb()]);
  }

  static async pushPostgres(registry: TestRegistry): Promise<void> {
    await using images = new ShopImages(registry, await tempDir("shop"));
    await images.#pushPostgres();
  }

  /** Pushes `shop/db:v1` and so on. They are like `shop/db:17`, and differ only in a variable. */
  static async pushPostgresVersions(registry: TestRegistry, versions: readonly number[]): Promise<void> {
    await using images = new ShopImages(registry, await tempDir("shop"));
    const common = configurePostgres(17, "/var/lib/postgresql/data", "/var/lib/postgresql/data");
    const configs = versions.map((version) => {
      const env = [...common.env, `RELEASE=${version}`];
      return [`shop/db:v${version}`, { ...common, env }] as const;
    });
    await images.#pushLayers(await images.#officialLayers("db", "var/lib/postgresql"), Object.fromEntries(configs));
  }

  /** Pushes `shop/db:15`, which is like the official image, and contains Debian 12's PostgreSQL. */
  static async pushEarlierPostgres(registry: TestRegistry): Promise<void> {
    await using images = new ShopImages(registry, await tempDir("shop"));
    const packages = PACKAGES.db.map((name) => name.replace("-17", "-15"));
    await images.#pushLayers(await images.#officialLayers(packages, "var/lib/postgresql", "bookworm"), {
      "shop/db:15": configurePostgres(15, "/var/lib/postgresql/data", "/var/lib/postgresql/data"),
    });
  }

  static async pushNginx(registry: TestRegistry): Promise<void> {
    await using images = new ShopImages(registry, await tempDir("shop"));
    const layer = await images.#pack("nginx", images.#work.join("nginx.tar"));
    await writeFile(images.#work.join("passwd"), `${PASSWD}nobody:x:65534:65534::/:/\n`);
    await writeFile(images.#work.join("group"), `${GROUP}nogroup:x:65534:\n`);
    await must("tar", ["-rf", layer, "--transform=s,^,./etc/,", "passwd", "group"], images.#work.path);
    await images.#pushLayers([layer], {
      "shop/nginx:1": { entrypoint: ["/usr/sbin/nginx", "-g", "daemon off;"], user: "0" },
    });
  }

  /** Pushes `node:24-slim`. Like the official image it has a shell and glibc's tools, but its Node is Debian's. */
  static async pushNode(registry: TestRegistry): Promise<void> {
    await using images = new ShopImages(registry, await tempDir("shop"));
    await images.#pushLayers([await images.#pack("node", images.#work.join("node.tar"))], {
      "node:24-slim": { entrypoint: [], user: "", env: ["PATH=/usr/bin"], more: ["cmd=node"] },
    });
  }

  /** Pushes an image that contains nothing but some Debian packages. */
  static async pushPackages(registry: TestRegistry, name: string, packages: readonly string[]): Promise<void> {
    await using images = new ShopImages(registry, await tempDir("shop"));
    const layer = await images.#pack([...packages], images.#work.join("packages.tar"));
    await images.#pushLayers([layer], { [name]: { entrypoint: [], user: "", env: ["PATH=/usr/bin"] } });
  }

  /** Pushes `notes:1` and `notes:2`, two releases of an application with SQLite. */
  static async pushNotes(registry: TestRegistry): Promise<void> {
    await using images = new ShopImages(registry, await tempDir("shop"));
    const layer = await images.#pack("python", images.#work.join("python.tar"));
    await must("tar", ["-rf", layer, "./notes.py"], join(SHOP, "notes"));
    const configure = (release: number) => ({
      entrypoint: ["python3", "/notes.py"],
      user: "0",
      env: ["PATH=/usr/bin", `RELEASE=${release}`],
      more: ["volume=/unnamed"],
    });
    await images.#pushLayers([layer], { "notes:1": configure(1), "notes:2": configure(2) });
  }

  /** Pushes `redis:7`, with the volume, user and entrypoint of the official image. */
  static async pushRedis(registry: TestRegistry): Promise<void> {
    await using images = new ShopImages(registry, await tempDir("shop"));
    const more = ["cmd=redis-server", "volume=/data", "workingdir=/data"];
    await images.#pushLayers(await images.#officialLayers("redis", "data"), {
      "redis:7": { entrypoint: ["/redis-entrypoint"], user: "", env: ["PATH=/usr/sbin:/usr/bin"], more },
    });
  }

  /** Pushes `patroni:17`, with the packages, variables and user of the example's Dockerfile. Its base image cannot be pulled in a test. */
  static async pushPatroni(registry: TestRegistry): Promise<void> {
    await using images = new ShopImages(registry, await tempDir("shop"));
    const dockerfile = await readFile(join(PATRONI, "Dockerfile"), "utf8");
    const read = (pattern: RegExp) => Array.from(dockerfile.matchAll(pattern), ([, value = ""]) => value);
    const packages = [
      "base-files",
      "coreutils",
      "dash",
      ...read(/^ARG PACKAGES="(.*)"/gm)
        .join(" ")
        .split(" "),
    ];
    await images.#pushLayers(await images.#officialLayers(packages, "var/lib/postgresql"), {
      "patroni:17": { entrypoint: [], user: read(/^USER (.*)/gm).join(), env: read(/^ENV (.*)/gm) },
    });
  }

  /** Pushes `shop/db:17` and `shop/db:18`, with the volumes, user and entrypoint of the official images. Both contain Debian's PostgreSQL 17. */
  async #pushPostgres(): Promise<void> {
    await this.#pushLayers(await this.#officialLayers("db", "var/lib/postgresql"), {
      "shop/db:17": configurePostgres(17, "/var/lib/postgresql/data", "/var/lib/postgresql/data"),
      "shop/db:18": configurePostgres(18, "/var/lib/postgresql", "/var/lib/postgresql/18/docker"),
    });
  }

  async #officialLayers(image: ImageName | string[], dataDirectory: string, suite?: Suite): Promise<string[]> {
    const root = this.#work.join(`official-${String(image)}`);
    await writeOfficialFiles(root, dataDirectory);
    await must("tar", ["--numeric-owner", "-cf", `${root}.tar`, "-C", root, "."], "/");
    return [await this.#pack(image, `${root}-base.tar`, [], suite), `${root}.tar`];
  }

  /** As podman builds a Dockerfile with a user and a volume. */
  async #pushDatabase(): Promise<void> {
    const context = this.#work.join("db");
    await cp(join(SHOP, "db"), context, { recursive: true });
    await writeFile(join(context, "passwd"), PASSWD);
    await writeFile(join(context, "group"), GROUP);
    await this.#pack("db", join(context, "rootfs.tar"));
    const podman = (...args: string[]) =>
      must("podman", [`--root=${this.#work.join("podman")}`, `--runroot=${this.#work.join("run")}`, ...args], context);
    await podman("build", "--quiet", "--format=docker", "--isolation=chroot", "--network=host", "--tag=db", ".");
    await podman("push", "--quiet", "--tls-verify=false", "db", `docker://${this.#registry.host}/shop/db:17`);
    await podman("system", "reset", "--force");
  }

  /** As Kaniko and ko write layers: with absolute names. */
  async #pushCache(): Promise<void> {
    const layer = await this.#pack("cache", this.#work.join("cache.tar"), [
      "--absolute-names",
      "--transform=s,^\\.$,/,S;s,^\\./,/,S",
    ]);
    await this.#pushLayers([layer], { "shop/cache:8": { entrypoint: ["/usr/bin/valkey-server"], user: "65532" } });
  }

  /** As distroless images are: no shell, no package manager, and a user without a name for it. Pushes `release` of the web server as web:1. */
  async pushWeb(release: string, files: Readonly<Record<string, string>> = {}): Promise<void> {
    await this.#pushLayers(await this.#webLayers(release, files), {
      "shop/web:1": { entrypoint: ["/usr/bin/node", "/app/server.mjs"], user: "nonroot", env: [`RELEASE=${release}`] },
    });
  }

  async #webLayers(release: string, files: Readonly<Record<string, string>>): Promise<string[]> {
    const base = this.#work.join("web.tar");
    await this.#pack("web", base, ["--exclude=./usr/bin/*awk"]);
    const app = this.#work.join(`app-${release}`);
    await mkdir(join(app, "etc"), { recursive: true });
    await cp(join(SHOP, "web"), join(app, "app"), { recursive: true });
    await writeFile(join(app, "etc/passwd"), PASSWD);
    for (const [name, text] of Object.entries(files)) await writeFile(join(app, "app", name), text);
    await must("tar", ["-cf", `${app}.tar`, "-C", app, "."], "/");
    return [base, `${app}.tar`];
  }

  /** Writes the packages of an image to a tar file, and returns its path. */
  async #pack(
    image: ImageName | string[],
    file: string,
    options: readonly string[] = [],
    suite: Suite = "trixie",
  ): Promise<string> {
    const tree = await debianTree(Array.isArray(image) ? image : PACKAGES[image], suite);
    if (!tree.ok) throw new Error(tree.reason);
    const left = LEFT_OUT.map((path) => `--exclude=${path}`);
    await must("tar", [...left, ...options, "-cf", file, "-C", tree.dir, "."], "/");
    return file;
  }

  async #pushLayers(
    layers: readonly string[],
    configs: Readonly<
      Record<
        string,
        {
          readonly entrypoint: readonly string[];
          readonly user: string;
          readonly env?: readonly string[];
          readonly more?: readonly string[];
        }
      >
    >,
  ): Promise<void> {
    await using work = await tempDir("layout");
    const umoci = (...args: string[]) => must("umoci", args, work.path);
    await umoci("init", "--layout", "layout");
    await umoci("new", "--image", "layout:latest");
    for (const layer of layers) await umoci("raw", "add-layer", "--image", "layout:latest", layer);
    for (const [name, config] of Object.entries(configs)) {
      const settings = [
        ...config.entrypoint.map((word) => `--config.entrypoint=${word}`),
        ...(config.env ?? []).map((variable) => `--config.env=${variable}`),
        ...(config.more ?? []).map((setting) => `--config.${setting}`),
        `--config.user=${config.user}`,
      ];
      await umoci("config", "--image", "layout:latest", "--clear=config.volume", ...settings);
      await this.#registry.copy(`oci:${work.join("layout")}:latest`, name);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#work[Symbol.asyncDispose]();
  }
}
