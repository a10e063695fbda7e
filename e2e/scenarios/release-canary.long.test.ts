import { readStream } from "@keelson/image-builder";
import { scaled } from "@keelson/testkit";
import { expect, it } from "vitest";
import { Builder } from "../harness/builder.ts";
import { addFile } from "../harness/debian-archive.ts";
import { fileEntry } from "../harness/hypervisors.ts";
import { whyNot } from "../harness/kinds.ts";
import { whyNoLan } from "../harness/lan.ts";
import { whyNoRegistry } from "../harness/registry.ts";
import { UpdateServerProcess } from "../harness/update-server.ts";
import { UpdatingSite } from "../harness/updating-site.ts";

const reason = whyNot("qemu") ?? whyNoRegistry() ?? (await whyNoLan());
if (reason !== undefined) process.stdout.write(`skipped: a canary: ${reason}\n`);

it.skipIf(reason !== undefined)(
  "a version reaches stable only through a canary that is healthy on it and answers",
  { timeout: scaled(7_200_000) },
  async () => {
    await using parts = new AsyncDisposableStack();
    const builder = await Builder.create(parts);
    const server = parts.use(await UpdateServerProcess.start(builder.root));
    const machines = parts.use(await UpdatingSite.following(builder.work.join("image"), { updates: server.port }));
    const { site } = machines;
    parts.defer(() => site.keepEvidence("release-canary"));
    builder.timeline = site.timeline;
    machines.names = ["m1"];
    await machines.describe("osctl cluster create prod --machines 1 --addresses 192.168.122.11", () =>
      fileEntry(
        "/etc/systemd/system/updated.service.d/trial.conf",
        "[Service]",
        "Environment=UPDATED_IDENTITY_STREAM=testing UPDATED_HEALTH_DEADLINE_SECS=200",
      ),
    );
    await machines.boot();
    await site.sh("osctl cluster bootstrap; osctl user add builder --role read >builder.token");
    await builder.must(`login ${site.work.join("builder.token")}`);
    builder.env = { ...builder.env, KEELSON_RELEASE_WITHOUT_CANARIES: "false", KEELSON_RELEASE_SOAK: "0s" };

    const check = '#!/bin/sh\n[ "$(hostname)" != m1 ]';
    await builder.archive.upload(
      "netbase",
      "Fix CVE-2099-0001.",
      addFile("usr/lib/keelson/checks.d/required.d/hardware", check),
    );
    await builder.must("release");
    await machines.follow("has it on trial", (status) => status.includes("on trial"), 1_800_000);
    await builder.osctl("release");
    await machines.follow("is back", (status) => /^1\.0\.0 idle.*(rolled back|denied)/.test(status), 1_800_000);
    expect(await builder.stopped()).toMatch(
      /Stopped at withdraw: +1\.0\.0\+\S+ is withdrawn \(m1: health gate: .*hardware/,
    );
    expect([await builder.offered("testing"), await builder.offered("stable")]).toEqual([[], []]);
    expect(await (await fetch(`${server.url}/metrics`)).text()).toContain('keelson_release_stopped{step="withdraw"} 1');

    await builder.archive.upload("netbase", "Fix CVE-2099-0001 on all hardware.");
    await builder.must("release");
    const [version = ""] = await builder.offered("testing");
    await machines.follow("runs the next version", (status) => status === `${version} idle`, 1_800_000);
    await site.machine("m1").kill();
    expect(await builder.stopped()).toMatch(/Stopped at promote: +waits for the canaries: m1 does not answer/);
    expect(await builder.offered("stable")).toEqual([]);

    await site.machine("m1").restart();
    await machines.follow("is back", (status) => status === `${version} idle`);
    await site.eventually("osctl status");
    await builder.must("release");
    expect((await readStream(builder.root, "stable")).releases).toMatchObject([
      { version: "1.0.0" },
      { version, fixes: ["CVE-2099-0001"] },
    ]);
  },
);
