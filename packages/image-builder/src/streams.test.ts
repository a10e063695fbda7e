import { verify } from "node:crypto";
import { mkdirSync, renameSync } from "node:fs";
import { readFile, rename, rmdir } from "node:fs/promises";
import { generateKeys, type KeyPair, parsePublicKey } from "@keelson/ostree";
import { tempDir } from "@keelson/testkit";
import { addRelease, type StreamReleases } from "@keelson/update/release";
import { expect, it } from "vitest";
import { changeStream, readStream } from "./streams.ts";

const [current, former] = [generateKeys(), generateKeys()];
const add = (version: string) => (stream: StreamReleases) =>
  addRelease(stream, { version, commit: version.repeat(64), timestamp: 1 });

async function isSignedBy(root: string, { publicKey }: KeyPair): Promise<boolean> {
  const [text, lines] = [
    await readFile(`${root}/releases/stable.json`),
    await readFile(`${root}/releases/stable.json.sig`, "utf8"),
  ];
  return lines
    .split("\n")
    .some((line) => verify(null, text, parsePublicKey(publicKey).key, Buffer.from(line, "base64")));
}

it("loses none of several changes at once, and gives each a higher serial", async () => {
  await using root = await tempDir("streams");
  const serials: number[] = [];
  await Promise.all(
    ["1", "2", "3"].map((version) =>
      changeStream(root.path, "stable", current.privateKey, (before) => {
        serials.push(before.serial ?? 0);
        return add(version)(before);
      }),
    ),
  );
  expect((await readStream(root.path, "stable")).releases).toHaveLength(3);
  expect(serials).toEqual([...new Set(serials)].toSorted((a, b) => a - b));
});

it("signs with each key of a file", async () => {
  await using root = await tempDir("streams");
  await changeStream(root.path, "stable", `\uFEFF${current.privateKey}\r\n${former.privateKey}\r\n`, add("1"));
  expect([await isSignedBy(root.path, current), await isSignedBy(root.path, former)]).toEqual([true, true]);
  await changeStream(root.path, "stable", current.privateKey, add("2"));
  expect([await isSignedBy(root.path, current), await isSignedBy(root.path, former)]).toEqual([true, false]);
});

it("keeps the old content signed when the new one cannot be written", async () => {
  await using root = await tempDir("streams");
  const file = root.join("releases/stable.json");
  await changeStream(root.path, "stable", current.privateKey, add("1"));
  const blocked = changeStream(root.path, "stable", current.privateKey, (before) => {
    renameSync(file, `${file}.old`);
    mkdirSync(file);
    return add("2")(before);
  });
  await expect(blocked).rejects.toThrow("EISDIR");
  await rmdir(file);
  await rename(`${file}.old`, file);
  expect(await isSignedBy(root.path, current)).toBe(true);
});
