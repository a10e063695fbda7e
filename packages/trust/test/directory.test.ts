import { createPrivateKey, X509Certificate } from "node:crypto";
import { readFile, stat, writeFile } from "node:fs/promises";
import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { newState } from "../src/core/machine/state.ts";
import { TrustDirectory } from "../src/directory.ts";
import { CertificateSigner } from "../src/signer.ts";

it("keeps the state of a machine, for root only", async () => {
  await using dir = await tempDir();
  const disk = new TrustDirectory(dir.join("keelson/trust"));
  expect(await disk.load()).toBeUndefined();
  const state = newState(new CertificateSigner().newKey(), "m1");
  await disk.save(state);
  expect(await disk.load()).toEqual(state);
  const modes = [disk.path, `${disk.path}/state.json`].map(async (path) => (await stat(path)).mode & 0o777);
  expect(await Promise.all(modes)).toEqual([0o700, 0o600]);
});

it("writes a certificate for a machine without one, so that it can show its key", async () => {
  await using dir = await tempDir();
  const disk = new TrustDirectory(dir.path);
  const state = newState(new CertificateSigner().newKey(), "m1");
  await disk.publish({ ...state, revoked: ["a", "b"] });
  const pem = await readFile(dir.join("machine.pem"), "utf8");
  expect(new X509Certificate(pem).checkPrivateKey(createPrivateKey(state.key))).toBe(true);
  expect(await readFile(dir.join("revoked"), "utf8")).toBe("a\nb\n");
});

it("does not replace a damaged key by another one", async () => {
  await using dir = await tempDir();
  await writeFile(dir.join("state.json"), '{"id":');
  const remedy = "make the machine again: osctl cluster replace NAME";
  await expect(new TrustDirectory(dir.path).load()).rejects.toThrow(`${dir.join("state.json")} is damaged; ${remedy}`);
});
