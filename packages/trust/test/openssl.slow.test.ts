import { createPublicKey, X509Certificate } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { connect, createServer } from "node:tls";
import { runProcess, tempDir } from "@keelson/testkit";
import type { KeyPair } from "@keelson/tls/internal";
import { expect, it } from "vitest";
import { keyIdOf, newPrivateKey } from "../src/certificates/keys.ts";
import { decodeRecovery, encodeRecovery } from "../src/certificates/recovery.ts";
import {
  bareCertificate,
  caCertificate,
  linkCertificate,
  type MemberOptions,
  memberCertificate,
} from "../src/certificates/statements.ts";
import { chainOf } from "../src/core/ca.ts";

const DAY_MS = 86_400_000;
const nowMs = Date.now();

function newCa(name = "prod"): KeyPair {
  const key = newPrivateKey();
  return { key, certificate: caCertificate(name, key, nowMs) };
}

function member(issuer: KeyPair, options: Partial<MemberOptions> = {}): KeyPair {
  const key = newPrivateKey();
  const statement = { name: "m1", role: "worker", hosts: ["10.0.0.11", "fd00::7:0:1"], nowMs, ...options } as const;
  return { key, certificate: memberCertificate(issuer, createPublicKey(key), statement) };
}

/** Returns what `openssl verify` says, with the strictest checks that it has. */
async function verify(trusted: string, certificate: string, ...options: readonly string[]): Promise<string> {
  await using dir = await tempDir();
  const [ca, leaf] = [dir.join("ca"), dir.join("leaf")];
  writeFileSync(ca, trusted);
  writeFileSync(leaf, certificate);
  const strict = ["-x509_strict", "-check_ss_sig", "-CAfile", ca, "-untrusted", leaf];
  const { code, stdout, stderr } = await runProcess("openssl", ["verify", ...strict, ...options, leaf]);
  return code === 0 ? "OK" : (/error \d+ at .*: (.*)|verification failed/.exec(stdout + stderr)?.[1] ?? stderr);
}

it("issues certificates that openssl verifies strictly", async () => {
  const ca = newCa();
  expect(await verify(ca.certificate, ca.certificate)).toBe("OK");
  const machine = member(ca).certificate;
  expect(await verify(ca.certificate, machine, "-purpose", "sslserver", "-verify_ip", "10.0.0.11")).toBe("OK");
  expect(await verify(ca.certificate, machine, "-purpose", "sslclient", "-verify_ip", "fd00::7:0:1")).toBe("OK");
  expect(await verify(ca.certificate, machine, "-verify_ip", "10.0.0.12")).toBe("IP address mismatch");
  const user = member(ca, { role: "read", hosts: ["10.0.0.11"] }).certificate;
  expect(await verify(ca.certificate, user, "-purpose", "sslclient")).toBe("OK");
  expect(await verify(ca.certificate, user, "-purpose", "sslserver")).toMatch(/certificate purpose/);
  expect(await verify(ca.certificate, user, "-verify_ip", "10.0.0.11")).toBe("IP address mismatch");
  expect(await verify(newCa().certificate, machine)).toMatch(/signature failure|unable to get/);
});

it("dates certificates from an hour ago to seven days ahead", async () => {
  const ca = newCa();
  const { certificate } = member(ca);
  const at = (ms: number) => ["-attime", String(Math.floor((nowMs + ms) / 1_000))];
  expect(await verify(ca.certificate, certificate, ...at(-DAY_MS / 25))).toBe("OK");
  expect(await verify(ca.certificate, certificate, ...at(-DAY_MS / 23))).toBe("certificate is not yet valid");
  expect(await verify(ca.certificate, certificate, ...at(6.9 * DAY_MS))).toBe("OK");
  expect(await verify(ca.certificate, certificate, ...at(7.1 * DAY_MS))).toBe("certificate has expired");
});

it("sends a chain that verifies with the CA file from before each of two rotations", async () => {
  const make = () => ((pair) => ({ ...pair, id: keyIdOf(pair.key) }))(newCa());
  const [first, second, third] = [make(), make(), make()];
  const link = (from: typeof first, to: typeof first) => ({
    from,
    to: to.id,
    certificate: linkCertificate(from, to.certificate),
  });
  const links = [link(first, second), link(second, third)];
  const chain = member(third).certificate + chainOf({ trusted: [third], issuing: third.id, links });
  for (const { certificate } of [first, second, third]) expect(await verify(certificate, chain)).toBe("OK");
});

it("refuses a machine's certificate as a CA", async () => {
  const ca = newCa();
  const attacker = member(ca);
  const forged = member(attacker, { name: "ann", role: "admin" }).certificate + attacker.certificate;
  expect(await verify(ca.certificate, forged)).toMatch(/invalid CA certificate|invalid purpose/);
});

it("shows a key by a certificate that states nothing", async () => {
  const key = newPrivateKey();
  const certificate = bareCertificate("m2", key);
  const { subject, validTo } = new X509Certificate(certificate);
  expect([subject, validTo]).toEqual(["CN=m2", "Dec 31 23:59:59 9999 GMT"]);
  const server = createServer({ cert: certificate, key, requestCert: true, rejectUnauthorized: false }, (socket) =>
    socket.end(),
  ).listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as { port: number };
  const options = { port, host: "127.0.0.1", cert: certificate, key, rejectUnauthorized: false };
  const socket = connect({ ...options, maxVersion: "TLSv1.2" });
  await once(socket, "secureConnect");
  expect(socket.getPeerX509Certificate()?.publicKey.equals(createPublicKey(key))).toBe(true);
  socket.destroy();
  server.close();
});

it("writes a recovery file that openssl opens with the passphrase", async () => {
  const ca = newCa();
  const passphrase = "ein schöner Tag";
  const file = encodeRecovery(ca, passphrase);
  expect(file).toMatch(/^Recovery file of the cluster prod\./);
  expect(file).not.toContain("BEGIN PRIVATE KEY");
  const env = { ...process.env, PASS: passphrase };
  const { stdout } = await runProcess("openssl", ["pkey", "-passin", "env:PASS"], { input: file, env });
  expect(stdout.trim()).toBe(ca.key.trim());
  const windows = `\uFEFF${file.replaceAll("\n", "\r\n")}`;
  for (const text of [passphrase, passphrase.normalize("NFD"), `${passphrase}\r\n`]) {
    expect(decodeRecovery(windows, text)).toMatchObject({ key: ca.key });
  }
  expect(new X509Certificate(decodeRecovery(file, passphrase).certificate).subject).toBe("CN=prod");
});

it("explains why a recovery file cannot be used", () => {
  const ca = newCa();
  const file = encodeRecovery(ca, "passphrase");
  expect(() => encodeRecovery(ca, "short")).toThrow("the passphrase needs at least 8 characters");
  expect(() => decodeRecovery(file, "Passphrase")).toThrow("the passphrase is wrong, or the recovery file is damaged");
  expect(() => decodeRecovery(file.slice(0, -60), "passphrase")).toThrow("it has no encrypted key");
  const other = file.replace(/-----BEGIN C[^-]+-----[^-]+/, newCa().certificate.replace(/-----END[^]*/, ""));
  expect(() => decodeRecovery(other, "passphrase")).toThrow("does not belong to its certificate");
});
