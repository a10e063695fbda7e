import { copyFile, mkdir, readFile, writeFile } from "node:fs/promises";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { runProcess, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { type CredentialStore, RegistryConfig } from "../src/index.ts";
import { type MadeImage, ordinaryImage } from "./harness/make-image.ts";
import { type Seen, sendBlob, startRegistry } from "./harness/registry.ts";
import { testStore } from "./harness/store-helpers.ts";
import { must } from "./harness/upstream.ts";

const credentials: CredentialStore = { find: () => ({ kind: "basic", username: "web", password: "pw" }) };

interface TlsRegistry extends AsyncDisposable {
  readonly host: string;
  readonly seen: Pick<Seen, "url" | "authorization">[];
  /** Where it sends everybody, when it does; or the challenge that it answers with. */
  behave: { redirect?: string; challenge?: string };
}

/** A registry with a certificate that nobody signed. */
async function startTls(dir: string, image: MadeImage): Promise<TlsRegistry> {
  const subject = ["-subj", "/CN=localhost", "-addext", "subjectAltName=IP:127.0.0.1", "-days", "2"];
  await must(
    "openssl",
    ["req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", "key.pem", "-out", "cert.pem", ...subject],
    dir,
  );
  const seen: TlsRegistry["seen"] = [];
  const result = { seen, behave: {} as TlsRegistry["behave"] };
  const [key, cert] = [await readFile(`${dir}/key.pem`), await readFile(`${dir}/cert.pem`)];
  const server = createServer({ key, cert }, (request, response) => {
    seen.push({ url: request.url ?? "", authorization: request.headers.authorization });
    const { redirect, challenge } = result.behave;
    if (redirect !== undefined) response.writeHead(302, { location: redirect }).end();
    else if (challenge !== undefined) response.writeHead(401, { "www-authenticate": challenge }).end();
    else if (request.url?.includes("/manifests/") === true) response.end(image.manifestBytes);
    else sendBlob(image.blobs.get(request.url?.split("/").at(-1) ?? "") ?? new Uint8Array(0), undefined, response);
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return Object.assign(result, {
    host: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    async [Symbol.asyncDispose]() {
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  });
}

const rule = (host: string, tls: string) => new RegistryConfig({ registries: [{ prefix: host, tls }] });

it("trusts no certificate that nobody signed, unless the configuration or the caller says so", async () => {
  await using dir = await tempDir("tls");
  await using registry = await startTls(dir.path, ordinaryImage());
  using strict = await testStore(dir.join("strict"), {
    config: rule(registry.host, "verify"),
    retries: 0,
    credentials,
  });
  await expect(strict.store.pull(`${registry.host}/app`)).rejects.toMatchObject({
    problem: "certificate",
    message: `GET https://${registry.host} failed: self-signed certificate; put its CA into /etc/containers/certs.d/${registry.host}/ca.crt`,
  });
  expect(registry.seen).toEqual([]);
  using lax = await testStore(dir.join("lax"), { config: rule(registry.host, "skip-verify") });
  expect(await lax.store.pull(`${registry.host}/app`)).toMatchObject({ names: [`${registry.host}/app:latest`] });
  const image = await strict.store.pull(`${registry.host}/app`, { isAnyCertificateAllowed: true });
  expect(image.names).toEqual([`${registry.host}/app:latest`]);
});

it("trusts the certificates that the machine's administrator added", async () => {
  await using dir = await tempDir("tls-system");
  await using registry = await startTls(dir.path, ordinaryImage());
  const script = `
    import { openImageStore, RegistryClient, RegistryConfig } from "${import.meta.dirname}/../src/index.ts";
    using client = new RegistryClient({ config: new RegistryConfig({ registries: [{ prefix: "${registry.host}", tls: "verify" }] }) });
    const store = await openImageStore({ root: "${dir.join("store")}", client });
    console.log((await store.pull("${registry.host}/app")).names[0]);`;
  const env = { ...process.env, SSL_CERT_FILE: dir.join("cert.pem") };
  const result = await runProcess(process.execPath, ["--input-type=module-typescript", "-e", script], { env });
  expect(result.stderr + result.stdout).toBe(`${registry.host}/app:latest\n`);
});

it("trusts a registry by its directory in certs.d, and names a directory that cannot be used", async () => {
  await using dir = await tempDir("certs");
  await using registry = await startTls(dir.path, ordinaryImage());
  await mkdir(dir.join(`good/${registry.host}`), { recursive: true });
  await copyFile(dir.join("cert.pem"), dir.join(`good/${registry.host}/ca.crt`));
  await mkdir(dir.join(`bad/${registry.host}`), { recursive: true });
  await writeFile(dir.join(`bad/${registry.host}/client.cert`), "no certificate");
  const pull = async (...names: string[]) => {
    const certificateDirectories = ["none", ...names].map((name) => dir.join(name));
    const config = rule(registry.host, "verify");
    using opened = await testStore(dir.join("store"), { config, retries: 0, credentials, certificateDirectories });
    return (await opened.store.pull(`${registry.host}/app`)).names;
  };
  expect(await pull("good", "bad")).toEqual([`${registry.host}/app:latest`]);
  await expect(pull("bad")).rejects.toThrow(`the certificates in ${dir.join("bad")}`);
  await expect(pull()).rejects.toMatchObject({ problem: "certificate" });
});

it("refuses redirects and token servers that lead from HTTPS to HTTP", async () => {
  await using dir = await tempDir("tls-down");
  await using plain = await startRegistry({ latest: ordinaryImage() });
  await using registry = await startTls(dir.path, ordinaryImage());
  using opened = await testStore(dir.join("store"), {
    config: rule(registry.host, "skip-verify"),
    retries: 0,
    credentials,
  });
  registry.behave = { redirect: `http://${plain.host}/v2/app/manifests/latest` };
  await expect(opened.store.pull(`${registry.host}/app`)).rejects.toMatchObject({
    problem: "redirect",
    message: expect.stringMatching(/not encrypted/),
  });
  registry.behave = { challenge: `Bearer realm="http://${plain.host}/token"` };
  await expect(opened.store.pull(`${registry.host}/app`)).rejects.toMatchObject({
    problem: "protocol",
    message: expect.stringMatching(/not encrypted/),
  });
  expect(plain.seen).toEqual([]);
});

it("falls back to plain HTTP only when requested, and then without credentials", async () => {
  await using dir = await tempDir("plain");
  await using registry = await startRegistry({ latest: ordinaryImage() });
  using opened = await testStore(dir.join("store"), { config: rule(registry.host, "verify"), retries: 0, credentials });
  await expect(opened.store.pull(`${registry.host}/app`)).rejects.toMatchObject({ problem: "unreachable" });
  registry.misbehave = (request, response) => {
    if (request.headers.authorization !== undefined || !request.url?.includes("manifests")) return false;
    response.writeHead(401, { "www-authenticate": 'Basic realm="x"' }).end();
    return true;
  };
  const nobody: CredentialStore = {
    find: (host) => (host === "" ? undefined : { kind: "basic", username: "web", password: "pw" }),
  };
  using careful = await testStore(dir.join("careful"), {
    config: rule(registry.host, "verify"),
    retries: 0,
    credentials: nobody,
  });
  await expect(careful.store.pull(`${registry.host}/app`, { isPlainHttpAllowed: true })).rejects.toMatchObject({
    problem: "unauthorized",
  });
  expect(registry.seen.map((s) => s.authorization)).toEqual([undefined]);
  registry.misbehave = undefined;
  await careful.store.pull(`${registry.host}/app`, { isPlainHttpAllowed: true });
});
