import { execFileSync } from "node:child_process";
import { copyFileSync, readFileSync } from "node:fs";
import { get } from "node:https";
import { Etcd, type EtcdOptions } from "@keelson/etcd";
import { replaceCertificate, type TempDir, type TestCertificate, tempDir } from "@keelson/testkit";
import type { Logger } from "@keelson/types";
import { afterAll, beforeAll, expect, it } from "vitest";

// OpenSSL accepts a certificate with a key of another type, and then refuses every handshake.

const MISMATCH = "tls: private key type does not match public key type";

let dir: TempDir;
let ec: TestCertificate;
let ed: TestCertificate;

beforeAll(async () => {
  dir = await tempDir("keys");
  const make = (name: string, ...key: string[]): TestCertificate => {
    const files = { certFile: dir.join(`${name}.crt`), keyFile: dir.join(`${name}.key`) };
    const subject = ["-subj", "/", "-addext", "subjectAltName=IP:127.0.0.1", "-days", "2"];
    const out = ["-nodes", "-keyout", files.keyFile, "-out", files.certFile];
    execFileSync("openssl", ["req", "-x509", "-newkey", ...key, ...subject, ...out], { stdio: "pipe" });
    return files;
  };
  ec = make("ec", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1");
  ed = make("ed", "ed25519");
});
afterAll(() => dir[Symbol.asyncDispose]());

/** Whether the server shows this certificate in a new connection. */
function shows(url: string, { certFile }: TestCertificate): Promise<boolean> {
  return new Promise((resolve) => {
    get(`${url}/version`, { ca: readFileSync(certFile), agent: false }, (response) => {
      response.resume();
      resolve(true);
    }).on("error", () => resolve(false));
  });
}

it.each<[string, (mixed: TestCertificate) => EtcdOptions]>([
  ["clients", (clientTls) => ({ clientTls })],
  ["peers", (peerTls) => ({ peerTls })],
  [
    "calls to peers",
    ({ certFile, keyFile }) => ({ peerTls: { ...ec, clientCertFile: certFile, clientKeyFile: keyFile } }),
  ],
])("does not start with a certificate for %s and a key of another type", async (_title, optionsOf) => {
  const mixed = { certFile: ec.certFile, keyFile: ed.keyFile };
  const starting = Etcd.start({ inMemory: true, ...optionsOf(mixed) });
  await expect(starting).rejects.toThrow(`cannot use the TLS files: ${MISMATCH} (${ec.certFile}, ${ed.keyFile})`);
});

it("keeps the last valid pair while another type of key is half replaced, and logs that once", async () => {
  const warnings: string[] = [];
  const note = (text: string, fields?: object) => void warnings.push(`${text}: ${JSON.stringify(fields)}`);
  const ignore = () => undefined;
  const logger: Logger = { debug: ignore, info: ignore, warn: note, error: note, child: () => logger };
  const files = { certFile: dir.join("live.crt"), keyFile: dir.join("live.key") };
  replaceCertificate(files, ec);
  const listenClientUrls = ["https://127.0.0.1:0"];
  await using etcd = await Etcd.start({ inMemory: true, logger, listenClientUrls, clientTls: files });
  const url = etcd.clientUrls[0] as string;
  copyFileSync(ed.certFile, files.certFile);
  for (let i = 0; i < 3; i++) expect(await shows(url, ec)).toBe(true);
  expect(warnings.filter((line) => line.includes("the last good ones stay in force"))).toHaveLength(1);
  copyFileSync(ed.keyFile, files.keyFile);
  expect([await shows(url, ec), await shows(url, ed)]).toEqual([false, true]);
});
