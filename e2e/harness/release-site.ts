import { once } from "node:events";
import { createReadStream, statSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { extname, join } from "node:path";
import { type RunResult, run } from "@keelson/host/command";
import { findProgram } from "@keelson/image-builder";
import { scaled, type TempDir, tempDir } from "@keelson/testkit";
import { ROOT } from "./tools.ts";

const TYPES: Readonly<Record<string, string>> = { ".css": "text/css", ".html": "text/html", ".js": "text/javascript" };

/** Returns why no release can be made here, or undefined. */
export function whyNoRelease(): string | undefined {
  return ["apt-ftparchive", "gpg", "gpg-agent", "gpgv"].every((name) => findProgram(name))
    ? undefined
    : "apt-get install apt-utils gpg gpg-agent gpgv";
}

/** Writes a new secret key, as the manual makes it. */
export async function writeSigningKey(file: string, passphrase = ""): Promise<void> {
  await using home = await tempDir("gpg");
  // The default makes each use of a passphrase take a second.
  await writeFile(home.join("gpg-agent.conf"), "s2k-count 65536\n");
  const gpg = 'gpg --batch --pinentry-mode=loopback --passphrase "$1"';
  const script = `trap 'gpgconf --kill gpg-agent' EXIT
    ${gpg} --quick-generate-key "Keelson releases" ed25519 sign never
    ${gpg} --armor --export-secret-keys >"$0"`;
  await run(["sh", "-ec", script, file, passphrase], { env: { ...process.env, GNUPGHOME: home.path } });
}

/** A release directory with its signing key, and a web server on loopback that hosts it at /keelson. */
export class ReleaseSite implements AsyncDisposable {
  readonly work: TempDir;
  readonly port: number;
  /** The address at which its users reach the web server. */
  host = "127.0.0.1";
  readonly #server: Server;

  private constructor(work: TempDir, server: Server) {
    this.work = work;
    this.#server = server;
    this.port = (server.address() as AddressInfo).port;
  }

  static async start(): Promise<ReleaseSite> {
    const work = await tempDir("release");
    await writeSigningKey(work.join("release.key"));
    const server = createServer((request, response) => serveFile(work.join("www"), request, response));
    await once(server.listen(0, "127.0.0.1"), "listening");
    return new ReleaseSite(work, server);
  }

  get url(): string {
    return `http://${this.host}:${this.port}/keelson`;
  }

  /** Returns the path of a published file. */
  path(file = ""): string {
    return this.work.join("www/keelson", file);
  }

  /** Runs `npm run release` without compression. `args` can override the URL, the key and the directory. */
  async release(args: readonly string[], { check = true, env = {} } = {}): Promise<RunResult> {
    const flags = [`--url=${this.url}`, `--key=${this.work.join("release.key")}`, `--output=${this.path()}`];
    return await run([process.execPath, "scripts/release.ts", ...flags, ...args], {
      cwd: ROOT,
      check,
      timeoutMs: scaled(1_500_000),
      env: {
        ...process.env,
        NODE_ENV: undefined,
        DPKG_DEB_COMPRESSOR_LEVEL: "0",
        ZSTD_CLEVEL: "1",
        KEELSON_RECORD: this.work.join("record"),
        ...env,
      },
    });
  }

  /** Rejects unless all files match their signed checksums. */
  async verify(): Promise<void> {
    const script =
      'gpg --no-options --dearmor <keelson.asc >"$0"; gpgv --keyring "$0" SHA256SUMS.asc SHA256SUMS; sha256sum -c SHA256SUMS';
    await run(["sh", "-ec", script, this.work.join("public.gpg")], { cwd: this.path(), timeoutMs: scaled(300_000) });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.closeAllConnections();
    await this.#server[Symbol.asyncDispose]();
    await this.work[Symbol.asyncDispose]();
  }
}

function serveFile(root: string, { url = "/" }: IncomingMessage, response: ServerResponse): void {
  // Test machines have no way to Debian's mirror. They use this server as its proxy, and learn that their package lists are current.
  if (!url.startsWith("/")) return void response.writeHead(304).end();
  const file = join(root, join("/", decodeURIComponent(url.replace(/\?.*/, "")).replace(/\/$/, "/index.html")));
  const found = statSync(file, { throwIfNoEntry: false });
  if (found?.isFile() !== true) return void response.writeHead(404).end();
  response.writeHead(200, {
    "content-type": TYPES[extname(file)] ?? "application/octet-stream",
    "content-length": found.size,
  });
  createReadStream(file).pipe(response);
}
