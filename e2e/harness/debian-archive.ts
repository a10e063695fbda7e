import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { dirname, join, normalize } from "node:path";
import { run } from "@keelson/host/command";
import { defaultCacheDir, ensureImage } from "@keelson/image-builder";
import { isKernel, type PackageLock } from "@keelson/image-builder/internal";
import { scaled, type TempDir, tempDir } from "@keelson/testkit";
import { quoteShellWord } from "@keelson/types";
import { ROOT } from "./tools.ts";

const DAY_MS = 86_400_000;

/** Writes a package with the next version to `$2`: the files of `$1` after the script `$3`, and `$4` in its changelog. */
const REPACK = `rm -rf tree; dpkg-deb -R "$1" tree; cd tree; eval "$3"
name=$(dpkg-deb -f "$1" Package) version=$(dpkg-deb -f "$1" Version)+sec$5
sed -i -e "s/^Version: .*/Version: $version/" -e 's/^\\(Source: [^ ]*\\) .*/\\1/' DEBIAN/control
log=$(ls usr/share/doc/$name/changelog.Debian.gz 2>/dev/null || echo usr/share/doc/$name/changelog.gz)
{ printf '%s (%s) stable-security; urgency=high\\n\\n  * %s\\n\\n -- Test <test@keelson.example>  %s\\n\\n' $name $version "$4" "$(date -R)"; zcat $log; } | gzip >../log
mv ../log $log; dpkg-deb -Zgzip -b . "$2"`;

/** A signed Debian archive on loopback with the packages of the image, and a security archive to which a test uploads. */
export class DebianArchive implements AsyncDisposable {
  /** Returns whether a request gets the status 503. */
  isDown = (_path: string): boolean => false;
  readonly #work: TempDir;
  readonly #server: Server;
  readonly #lock: PackageLock;
  /** Files of the security archive by package. */
  readonly #uploads = new Map<string, string>();
  #count = 0;

  private constructor(work: TempDir, lock: PackageLock) {
    this.#work = work;
    this.#lock = lock;
    this.#server = createServer(({ url = "" }, response) => {
      const file = work.join("served", normalize(url).replace(/^\/debian(-security)?/, ""));
      if (this.isDown(url)) response.writeHead(503).end();
      else if (!existsSync(file)) response.writeHead(404).end();
      else response.end(readFileSync(file));
    });
  }

  static async start(): Promise<DebianArchive> {
    await using image = await ensureImage({ repository: ROOT });
    const lock = JSON.parse(
      await readFile(join(image.directory, "rootfs/usr/share/keelson/packages.json"), "utf8"),
    ) as PackageLock;
    const archive = new DebianArchive(await tempDir("archive"), lock);
    const kernel = Object.keys(lock.packages).find(isKernel) ?? "";
    const metapackage = `Package: linux-image-cloud-amd64\nVersion: ${lock.packages[kernel]?.version}\nArchitecture: amd64\nDepends: ${kernel}\nMaintainer: Test\nDescription: kernel`;
    await archive.#sh(
      `mkdir -m 700 gnupg; gpg -q --batch --passphrase '' --quick-generate-key test@keelson.example ed25519 sign never; gpg --export >keyring.gpg
      mkdir -p served kernel/DEBIAN; ln -s "$1" served/pool; echo "$2" >kernel/DEBIAN/control; dpkg-deb -b kernel served/kernel.deb`,
      join(defaultCacheDir(), "debs"),
      metapackage,
    );
    await archive.#index("", ["kernel.deb", ...Object.values(lock.packages).map(({ sha256 }) => `pool/${sha256}.deb`)]);
    await archive.#index("-updates", []);
    await archive.sign();
    await once(archive.#server.listen(0, "127.0.0.1"), "listening");
    return archive;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  get keyring(): string {
    return this.#work.join("keyring.gpg");
  }

  /** Uploads a new version of a package, made of the original by a script in its unpacked tree. */
  async upload(name: string, changelog: string, script = ":"): Promise<void> {
    const file = `upload-${++this.#count}.deb`;
    const original = this.#work.join(`served/pool/${this.#lock.packages[name]?.sha256}.deb`);
    await this.#sh(REPACK, original, this.#work.join("served", file), script, changelog, String(this.#count));
    this.#uploads.set(name, file);
    await this.sign();
  }

  /** Writes the index of the security archive. */
  async sign({ validMs = 7 * DAY_MS, isEmpty = false } = {}): Promise<void> {
    await this.#index("-security", isEmpty ? [] : [...this.#uploads.values()], validMs);
  }

  async #index(suffix: string, files: readonly string[], validMs = 7 * DAY_MS): Promise<void> {
    const suite = this.#lock.suite + suffix;
    const dates = `Date: ${new Date().toUTCString()}\nValid-Until: ${new Date(Date.now() + validMs).toUTCString()}`;
    await this.#sh(
      `cd served; release=$1 dist=dists/${suite} index=main/binary-amd64/Packages; shift; mkdir -p $dist/main/binary-amd64
      for file; do dpkg-deb -f $file; printf 'Filename: %s\\nSize: %s\\nSHA256: %.64s\\n\\n' $file $(stat -c %s $file) "$(sha256sum $file)"; done >$dist/$index
      cd $dist; printf '%s\\nSHA256:\\n %.64s %s %s\\n' "$release" "$(sha256sum $index)" $(stat -c %s $index) $index | gpg --clearsign >InRelease`,
      `Suite: ${suite}\nCodename: ${suite}\n${dates}\nArchitectures: amd64\nComponents: main`,
      ...files,
    );
  }

  async #sh(script: string, ...args: readonly string[]): Promise<void> {
    const env = { ...process.env, GNUPGHOME: this.#work.join("gnupg") };
    await run(["sh", "-ec", `trap 'gpgconf --kill all' EXIT\n${script}`, "sh", ...args], {
      cwd: this.#work.path,
      env,
      timeoutMs: scaled(600_000),
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.close().closeAllConnections();
    await this.#work[Symbol.asyncDispose]();
  }
}

/** Returns a script for {@link DebianArchive.upload} that adds a file. */
export function addFile(path: string, text: string): string {
  const mode = text.startsWith("#!") ? 755 : 644;
  return `mkdir -p ${dirname(path)}; printf '%s\\n' ${quoteShellWord(text)} >${path}; chmod ${mode} ${path}`;
}
