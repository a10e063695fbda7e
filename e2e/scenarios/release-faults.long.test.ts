// One release, against which everything on the builder goes wrong.

import { readdir, rm, statfs } from "node:fs/promises";
import { join } from "node:path";
import { run } from "@keelson/host/command";
import { readStream } from "@keelson/image-builder";
import { KEYRING } from "@keelson/image-builder/internal";
import { releaseStatus } from "@keelson/release";
import { scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Builder } from "../harness/builder.ts";
import { whyNot } from "../harness/kinds.ts";

const reason = whyNot("qemu");
if (reason !== undefined) process.stdout.write(`skipped: faults of the builder: ${reason}\n`);

describe.skipIf(reason !== undefined)("osctl release", { timeout: scaled(3_600_000) }, () => {
  const parts = new AsyncDisposableStack();
  let builder: Builder;
  let version = "";

  async function mountDisk(path: string, size = "1G"): Promise<void> {
    await run(["mount", "--mkdir", "-t", "tmpfs", "-o", `size=${size}`, "none", path]);
    parts.defer(async () => {
      await run(["umount", path]);
    });
  }

  /** Fills the disk of the published versions, until the result is disposed of. */
  async function fillDisk(leftBytes: number): Promise<AsyncDisposable> {
    const { bavail, bsize } = await statfs(builder.root);
    const ballast = join(builder.root, "ballast");
    await run(["fallocate", "-l", String(bavail * bsize - leftBytes), ballast]);
    return { [Symbol.asyncDispose]: () => rm(ballast) };
  }

  beforeAll(async () => {
    builder = await Builder.create(parts, mountDisk);
    await builder.archive.upload("netbase", "Fix CVE-2099-0001.");
  }, scaled(1_800_000));
  afterAll(() => parts.disposeAsync(), scaled(600_000));

  it("changes nothing in a dry run, or with another key", async () => {
    const before = await readdir(builder.root, { recursive: true });
    expect((await builder.osctl("release --dry-run")).stderr).toMatch(/news: netbase .*would build 1\.0\.0\+/s);
    await builder.must("key other.key");
    expect((await builder.osctl("release --key other.key")).stderr).toContain("do not trust this key");
    expect(await readdir(builder.root, { recursive: true })).toEqual(before);
  });

  it("stops without space for a build, and when the archive goes down during it", async () => {
    await mountDisk(builder.work.join("small"));
    await builder.shareBundles("small");
    expect(await builder.stopped("--cache small")).toMatch(/Stopped at build: +no space in /);
    builder.archive.isDown = (path) => path.includes("upload-");
    expect(await builder.stopped()).toMatch(/Stopped at build: .*503/);
    builder.archive.isDown = () => false;
  });

  const killAt = async (line: RegExp) => {
    expect((await builder.osctl("release --verbose", line)).signal).toBe("SIGKILL");
    expect(await builder.offered("testing")).toEqual([]);
  };

  it.each([
    /look for news/,
    /I: installing essential/,
    /commit the tree/,
    /write the notes/,
    /gate, bios/,
    /publish 1/,
  ])("offers nothing after a kill at %s", killAt);

  it.each([0, 32_768])("offers nothing with %i bytes free", async (leftBytes) => {
    await using _ = await fillDisk(leftBytes);
    const { exitCode, stderr } = await builder.osctl("release");
    expect([exitCode, stderr]).toEqual([1, expect.stringMatching(/no space|less free space/)]);
    expect(await builder.offered("testing")).toEqual([]);
  });

  it("offers nothing after a kill between the commit and the metadata", () => killAt(/make a delta/));

  it("completes the release without a second gate, and then builds nothing", async () => {
    expect((await builder.osctl("release", /is in testing/)).stderr).not.toContain("gate");
    const { exitCode, stderr } = await builder.osctl("release");
    expect([exitCode, stderr]).toEqual([0, expect.stringMatching(/no news\n$/)]);
    [version = ""] = await builder.offered("testing");
    expect(version).toMatch(/^1\.0\.0\+\d{8}\.1$/);
    expect((await readStream(builder.root, "testing")).pending).toBeUndefined();
    expect(await readdir(builder.work.join("cache/release"))).not.toContain("builds");
  });

  it("takes no archive that is down, expired, older or signed by others for one without news", async () => {
    const { archive } = builder;
    const { lookedAt } = await releaseStatus(builder.root);
    archive.isDown = (path) => path.includes("-security");
    expect(await builder.stopped()).toMatch(/Stopped at look: .*503/);
    archive.isDown = () => false;
    await archive.sign({ validMs: -1_000 });
    expect(await builder.stopped()).toMatch(/Stopped at look: .* is expired/);
    await archive.sign({ isEmpty: true });
    expect(await builder.stopped()).toMatch(/Stopped at look: +the mirror is older than /);
    await archive.sign();
    expect(await builder.stopped(`--keyring ${KEYRING}`)).toMatch(/Stopped at look: .*signature/);
    expect(await builder.stopped(`--npm-registry http://127.0.0.1:${archive.port}`)).toMatch(
      /Stopped at look: .* answered 404/,
    );
    expect(await releaseStatus(builder.root)).toMatchObject({ lookedAt });
    await builder.must("release");
  });

  it("notices when an index that it already has expires", async () => {
    await builder.archive.sign({ validMs: 45_000 });
    await expect
      .poll(async () => (await builder.osctl("release")).stderr, { interval: 20_000, timeout: scaled(600_000) })
      .toContain("is expired");
    await builder.archive.sign();
  });

  it("completes a promotion that was killed", async () => {
    await builder.osctl("release --soak 0s", /promote/);
    await builder.must("release --soak 0s");
    expect(await builder.offered("stable")).toEqual([version]);
  });

  it("builds the version again in another directory, without the archive", async () => {
    builder.archive.isDown = () => true;
    expect(await builder.must(`release rebuild ${version} --cache elsewhere`)).toContain(`gives ${version} again`);
  });

  it("withdraws it from both streams, also twice", async () => {
    for (const _ of [1, 2]) await builder.must(`release withdraw ${version} slow`);
    expect([await builder.offered("testing"), await builder.offered("stable")]).toEqual([[], []]);
    expect((await builder.osctl(`release promote ${version}`)).stderr).toContain("is withdrawn (slow)");
  });
});
