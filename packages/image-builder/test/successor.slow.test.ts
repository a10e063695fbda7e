import { mkdir, readdir, rm, writeFile } from "node:fs/promises";
import { resolve } from "node:path";
import { generateKeys, openRepo } from "@keelson/ostree";
import { scaled, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { commitImage } from "../src/build-repo.ts";
import { lockOf } from "../src/debs.ts";
import { defaultCacheDir, whyNotBuild } from "../src/index.ts";
import { trustedKeysOf } from "../src/keys.ts";
import { publishImage } from "../src/publish.ts";
import { readStream } from "../src/streams.ts";

const { privateKey, publicKey } = generateKeys();

/** Returns a function that publishes a small tree with this public key and these lines of passwd. */
async function publisher(directory: string, cacheDir = `${directory}/cache`) {
  const [tree, root] = [`${directory}/tree`, `${directory}/served`];
  let epoch = 0;
  const publish = async (version: string, key: string | undefined, passwd = "", stream = "stable") => {
    await rm(tree, { recursive: true, force: true });
    await mkdir(`${tree}/usr/share/keelson/keys`, { recursive: true });
    await mkdir(`${tree}/usr/etc`);
    await mkdir(`${tree}/usr/lib/modules/6.1`, { recursive: true });
    await writeFile(`${tree}/usr/lib/modules/6.1/vmlinuz`, "kernel");
    await writeFile(`${tree}/usr/version`, version);
    await writeFile(`${tree}/usr/etc/passwd`, passwd);
    if (key !== undefined) await writeFile(`${tree}/usr/share/keelson/keys/release.pub`, `${key}\n`);
    const { checksum } = await commitImage({ cacheDir, tree, ref: `test/${version}`, version, epoch: ++epoch });
    return await publishImage({ repository: directory, cacheDir, root, commit: checksum, version, privateKey, stream });
  };
  return { publish, root };
}

it("refuses a version after which machines could not update", async () => {
  await using work = await tempDir("successor");
  const { publish, root } = await publisher(work.path);
  await publish("1.0.0", publicKey);
  await expect(publish("1.0.1", undefined)).rejects.toThrow("1.0.1 trusts no key, unlike the version before it");
  await expect(publish("1.0.1", generateKeys().publicKey)).rejects.toThrow("but not the key that signs it");
  expect((await readStream(root, "stable")).releases.map(({ version }) => version)).toEqual(["1.0.0"]);
  await publish("1.0.1", publicKey);
});

it("refuses a version that gives the id of a system user to another one", async () => {
  await using work = await tempDir("successor");
  const { publish } = await publisher(work.path);
  await publish("1.0.0", undefined, "etcd:x:230:230:::\nweb:x:990:990:::\n");
  const changed = publish("1.0.1", undefined, "web:x:989:989:::\nnew:x:990:990:::\n");
  await expect(changed).rejects.toThrow('web has the id 989 and had 990: put "web:x:990:990:::" in image/passwd');
  await publish("1.0.1", undefined, "web:x:990:990:::\nnew:x:991:991:::\n");
});

it("checks the first version of a stream against the other streams", async () => {
  await using work = await tempDir("successor");
  const { publish } = await publisher(work.path);
  await publish("1.0.0", publicKey, "web:x:990:990:::\n");
  await expect(publish("1.0.1", undefined, "", "testing")).rejects.toThrow("1.0.1 trusts no key");
  await expect(publish("1.0.1", publicKey, "web:x:989:989:::\n", "testing")).rejects.toThrow("web has the id 989");
});

const problem = whyNotBuild();
if (problem !== undefined) process.stdout.write(`skipped: the keys of a version that is built: ${problem}\n`);

it.skipIf(problem !== undefined)(
  "builds a version of a new stream with the keys of the version before, and keeps its Debian packages",
  async () => {
    await using work = await tempDir("successor");
    const { publish, root } = await publisher(work.path, defaultCacheDir());
    await publish("1.0.0", publicKey);
    const repository = resolve(import.meta.dirname, "../../..");
    const { commit } = await publishImage({
      repository,
      root,
      version: "1.0.1",
      privateKey,
      deltas: 0,
      stream: "testing",
    });
    await using repo = await openRepo(`${root}/repo`);
    expect(await trustedKeysOf(repo, commit)).toEqual([{ name: "release.pub", text: `${publicKey}\n` }]);
    const packages = Object.values((await lockOf(repo, commit))?.packages ?? {});
    expect((await readdir(`${root}/debs`)).toSorted()).toEqual(
      packages.map(({ sha256 }) => `${sha256}.deb`).toSorted(),
    );
    expect(packages.length).toBeGreaterThan(100);
  },
  scaled(600_000),
);
