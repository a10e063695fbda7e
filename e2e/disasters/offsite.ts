// An S3 server that can be switched off, behind a proxy that counts its requests.
import { once } from "node:events";
import { readFileSync } from "node:fs";
import type { IncomingMessage, ServerResponse } from "node:http";
import { createServer, request, type Server } from "node:https";
import { freePort } from "@keelson/log/system";
import { type StorageServer, startS3Server, type TestCa, type TestCertificate } from "@keelson/testkit";

const LOOPBACK = "127.0.0.1";

export class OffSite implements AsyncDisposable {
  readonly port: number;
  /** Number of requests so far. */
  requests = 0;
  readonly #directory: string;
  readonly #ca: Buffer;
  readonly #certificate: TestCertificate;
  #running: { readonly s3: StorageServer; readonly proxy: Server } | undefined;

  private constructor(directory: string, ca: TestCa, host: string, port: number) {
    this.port = port;
    this.#directory = directory;
    this.#ca = readFileSync(ca.caFile);
    this.#certificate = ca.issue("s3", { hosts: [host, "s3.test"] });
  }

  /** `host` is the address at which the machines reach the server. */
  static async start(directory: string, ca: TestCa, host: string): Promise<OffSite> {
    const offSite = new OffSite(directory, ca, host, await freePort());
    await offSite.switchOn();
    return offSite;
  }

  get isUp(): boolean {
    return this.#running !== undefined;
  }

  async switchOn(): Promise<void> {
    if (this.isUp) return;
    const { certFile, keyFile } = this.#certificate;
    const s3 = await startS3Server(this.#directory, this.#certificate);
    const proxy = createServer({ cert: readFileSync(certFile), key: readFileSync(keyFile) });
    proxy.on("request", (incoming, response) => this.#forward(incoming, response, s3.port));
    this.#running = { s3, proxy };
    await once(proxy.listen(this.port, LOOPBACK), "listening");
  }

  async switchOff(): Promise<void> {
    const running = this.#running;
    if (running === undefined) return;
    this.#running = undefined;
    running.proxy.close();
    running.proxy.closeAllConnections();
    await running.s3[Symbol.asyncDispose]();
  }

  #forward(incoming: IncomingMessage, response: ServerResponse, port: number): void {
    this.requests++;
    const { method, url: path, headers } = incoming;
    const outgoing = request({ host: LOOPBACK, port, method, path, headers, ca: this.#ca, servername: "s3.test" });
    outgoing.on("response", (answer) => {
      response.writeHead(answer.statusCode ?? 502, answer.headers);
      answer.on("error", () => response.destroy());
      answer.pipe(response);
    });
    outgoing.on("error", () => response.destroy());
    incoming.on("error", () => outgoing.destroy());
    incoming.pipe(outgoing);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.switchOff();
  }
}
