import { readStream } from "@keelson/image-builder";
import { scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Builder } from "../harness/builder.ts";
import { addFile } from "../harness/debian-archive.ts";
import { whyNot } from "../harness/kinds.ts";

// Versions that must not leave the builder.
const reason = whyNot("qemu");
if (reason !== undefined) process.stdout.write(`skipped: the gate of releases: ${reason}\n`);

describe.skipIf(reason !== undefined)("osctl release", { timeout: scaled(3_600_000) }, () => {
  const parts = new AsyncDisposableStack();
  let builder: Builder;
  let published: string[] = [];
  beforeAll(async () => void (builder = await Builder.create(parts)), scaled(1_800_000));
  afterAll(() => parts.disposeAsync(), scaled(600_000));

  it("stops a package that breaks the boot, and does not try it again", async () => {
    await builder.archive.upload("busybox-static", "Fix CVE-2099-0001.", "truncate -s 4096 usr/bin/busybox");
    expect(await builder.stopped()).toMatch(/Stopped at gate: .* rolled back from .*: no sign of life/);
    expect(await builder.offered("testing")).toEqual([]);
    expect((await readStream(builder.root, "stable")).pending).toEqual(["CVE-2099-0001"]);
    const again = await builder.osctl("release");
    expect([again.exitCode, again.stderr]).toEqual([
      1,
      expect.stringContaining("these inputs have failed in the gate"),
    ]);
  });

  it("publishes the next good input, with the fixes of those before", async () => {
    await builder.archive.upload("busybox-static", "Fix CVE-2099-0001.");
    await builder.archive.upload("netbase", "Fix CVE-2099-0002.");
    await builder.must("release");
    published = await builder.offered("testing");
    const [version] = published;
    expect(await builder.offered("stable")).toEqual([]);
    expect(await builder.must("release status")).toMatch(/\+\d{8}\.1 .* testing +CVE-2099-0001 CVE-2099-0002 /);
    expect(await builder.must(`diff --repo served 1.0.0 ${version}`)).toMatch(
      /^package netbase: .*, closes CVE-2099-0002$/m,
    );
  });

  it("publishes other fixes while a broken package is held, whose CVE id stays open", async () => {
    await builder.archive.upload("busybox-static", "Fix CVE-2099-0004.", "truncate -s 4096 usr/bin/busybox");
    await builder.archive.upload("netbase", "Fix CVE-2099-0005.");
    await builder.must("release --hold busybox-static");
    published = await builder.offered("testing");
    const { releases, pending } = await readStream(builder.root, "testing");
    expect([releases.at(-1)?.fixes, pending]).toEqual([["CVE-2099-0005"], ["CVE-2099-0004"]]);
    expect((await builder.osctl("release")).stderr).toContain("no news");
    expect(await builder.must("release status")).toMatch(/Held: +busybox-static at .*still open: CVE-2099-0004/);

    await builder.archive.upload("netbase", "Correct a typo.");
    await builder.must("release");
    expect(await builder.must("release status")).toMatch(/Batched: +netbase /);
    expect((await builder.osctl("release --dry-run --batch 0s")).stderr).toContain("would build");
  });

  it("stops a package with which the agent passes its health checks, but can never update again", async () => {
    await builder.archive.upload(
      "netbase",
      "Fix CVE-2099-0003 with a sandbox.",
      addFile(
        "usr/lib/systemd/system/updated.service.d/sandbox.conf",
        `[Service]
Environment=OBJECTS=/run/keelson/sysroot/ostree/repo/objects
ExecStart=
ExecStart=/usr/lib/keelson/with-sysroot sh -c 'mount -n --bind -o ro $$OBJECTS $$OBJECTS && exec updated'`,
      ),
    );
    expect(await builder.stopped()).toMatch(/Stopped at gate: .* one more update: abandoned /);
    expect(await builder.offered("testing")).toEqual(published);
  });
});
