import { writeFile } from "node:fs/promises";
import { generateKeys, parsePrivateKey } from "@keelson/ostree";
import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { checkTrust, readTrustedKeys } from "./keys.ts";

const [own, other] = [generateKeys(), generateKeys()];
const signer = parsePrivateKey(own.privateKey);
const trusted = (name: string, keys: typeof own) => ({ name, text: `${keys.publicKey}\n` });

it("refuses --public-key with a private key, with another file, or with two keys of one name", async () => {
  await using dir = await tempDir("keys");
  await writeFile(dir.join("release.key"), own.privateKey);
  await writeFile(dir.join("release.key.pub"), `\uFEFF${own.publicKey}\r\n`);
  await writeFile(dir.join("ssh.pub"), "ssh-ed25519 AAAA me@example");
  for (const name of ["release.key", "ssh.pub"]) {
    const reading = readTrustedKeys([dir.join(name)]);
    await expect(reading).rejects.toThrow(`--public-key ${dir.join(name)}: not a public key`);
    await expect(reading).rejects.not.toThrow(own.privateKey);
  }
  const file = dir.join("release.key.pub");
  expect((await readTrustedKeys([file])).map(({ name }) => name)).toEqual(["release.key.pub"]);
  await expect(readTrustedKeys([file, file])).rejects.toThrow("two keys are named release.key.pub");
});

it("refuses a version whose machines could not verify the next one", () => {
  const before = [trusted("a.pub", own)];
  expect(() => checkTrust("2.0.0", [], before, signer)).toThrow("2.0.0 trusts no key, unlike the version before it");
  const wrong = [trusted("b.pub", other)];
  expect(() => checkTrust("2.0.0", wrong, before, signer)).toThrow("trusts b.pub, but not the key that signs it");
  expect(() => checkTrust("1.0.0", wrong, [], signer)).toThrow("trusts b.pub, but not the key that signs it");
});

it("accepts a change of keys over a version that trusts both, and versions for machines with keys of their own", () => {
  const both = [trusted("a.pub", own), trusted("b.pub", other)];
  checkTrust("2.0.0", both, [trusted("a.pub", own)], signer);
  checkTrust("3.0.0", [trusted("b.pub", other)], both, parsePrivateKey(other.privateKey));
  checkTrust("1.0.0", [], [], signer);
});
