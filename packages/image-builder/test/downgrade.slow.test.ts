// Versions with one package, which dpkg-deb builds with its changelog.
import { hash } from "node:crypto";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { gzipSync } from "node:zlib";
import { generateKeys } from "@keelson/ostree";
import { tempDir } from "@keelson/testkit";
import type { Release } from "@keelson/update/release";
import { expect, it } from "vitest";
import { inheritFixes } from "../src/baseline.ts";
import { commitImage } from "../src/build-repo.ts";
import { type PublishOptions, publishImage } from "../src/publish.ts";
import { runTool } from "../src/run-tool.ts";
import { readStream } from "../src/streams.ts";

const { privateKey } = generateKeys();

/** Publishes a version with a revision of libssl. Revision N fixes CVE-2027-000N. */
async function publish(
  root: string,
  number: number,
  revision: number,
  node: string,
  more: Partial<PublishOptions> = {},
) {
  const write = async (path: string, content: string | Buffer) => {
    await mkdir(dirname(join(root, path)), { recursive: true });
    await writeFile(join(root, path), content);
  };
  await write("deb/DEBIAN/control", `Package: libssl\nVersion: ${revision}\nArchitecture: all\n`);
  await write(
    "deb/usr/share/doc/libssl/changelog.gz",
    gzipSync(`libssl (${revision}) stable;\n * CVE-2027-000${revision}\n`),
  );
  await runTool(["dpkg-deb", "--build", join(root, "deb")]);
  const deb = await readFile(join(root, "deb.deb"));
  const libssl = { version: String(revision), sha256: hash("sha256", deb) };
  await write(`cache/debs/${libssl.sha256}.deb`, deb);
  await write("tree/usr/lib/modules/6.1/vmlinuz", "kernel");
  await write("tree/usr/lib/keelson/node", node);
  await write(
    "tree/usr/share/keelson/packages.json",
    JSON.stringify({ suite: "s", architecture: "a", packages: { libssl } }),
  );
  await write("tree/usr/share/keelson/build.json", JSON.stringify({ node, packages: [], drop: [] }));
  const common = { cacheDir: join(root, "cache"), version: `${number}.0.0` };
  const { checksum } = await commitImage({
    ...common,
    tree: join(root, "tree"),
    ref: "keelson/x86_64/build",
    epoch: number,
  });
  await publishImage({ ...common, repository: root, root, commit: checksum, privateKey, ...more });
  return (await readStream(root, more.stream ?? "stable")).releases.at(-1) as Release;
}

it.each(["testing", "stable"])(
  "takes the fixes of testing back in %s only on request, and reopens their ids",
  async (stream) => {
    await using work = await tempDir("downgrade");
    await publish(work.path, 1, 1, "v26.9.0");
    await publish(work.path, 2, 2, "v26.10.0", { stream: "testing" });
    await expect(publish(work.path, 3, 1, "v26.9.0", { stream })).rejects.toThrow(
      "libssl 1 instead of 2; Node v26.9.0 instead of v26.10.0",
    );
    expect(await publish(work.path, 3, 1, "v26.9.0", { stream, allowOlder: true })).toMatchObject({
      reopens: ["CVE-2027-0002"],
    });
  },
);

it("does not require the packages of a withdrawn version, and does not claim its fixes", async () => {
  await using work = await tempDir("downgrade");
  await publish(work.path, 1, 1, "v26.9.0");
  await publish(work.path, 2, 2, "v26.9.0", { update: {} });
  expect(await publish(work.path, 3, 1, "v26.9.0")).toMatchObject({ reopens: ["CVE-2027-0002"] });
});

it("passes the packages and the Node of a version on to the next build", async () => {
  await using work = await tempDir("downgrade");
  const release = await publish(work.path, 1, 2, "v26.10.0");
  const { previousLock, previousNode } = await inheritFixes(work.path, release, work.join("node"));
  expect(previousLock?.packages).toMatchObject({ libssl: { version: "2" } });
  expect(await readFile((await previousNode?.extract()) ?? "", "utf8")).toBe("v26.10.0");
});
