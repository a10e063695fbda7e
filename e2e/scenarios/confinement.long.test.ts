// One VM that was installed from 0.5.0, the last release without AppArmor, updates to this version and rolls back.
import { scaled, tempDir } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import {
  CONFINED,
  deployProject,
  expectConfined,
  expectNewStoreToWork,
  formatMounter,
  formatNewStore,
  formatStore,
  inside,
  TRY_MOUNT,
} from "../harness/confined-project.ts";
import { EarlierStream, earlierClone } from "../harness/earlier.ts";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import type { MtlsSite } from "../harness/mtls-site.ts";
import { webImage } from "../harness/registry.ts";
import { UpdateServerProcess } from "../harness/update-server.ts";
import { UpdatingSite, whyNoUpdatingSite } from "../harness/updating-site.ts";

const reason = await whyNoUpdatingSite();
if (reason !== undefined) process.stdout.write(`skipped: confined containers on Keelson OS: ${reason}\n`);

const STEP_MS = 2_400_000;

// Each test goes on with the machine of the previous one.
describe.skipIf(reason !== undefined)("a machine that was installed from 0.5.0", { timeout: scaled(STEP_MS) }, () => {
  const parts = new AsyncDisposableStack();
  let stream: EarlierStream;
  let machines: UpdatingSite;
  let site: MtlsSite;
  let image: string;
  let earlierTools: MtlsSite["variables"];
  const sh = (script: string) => site.sh(script);

  beforeAll(async () => {
    const clone = await earlierClone("d5316283");
    stream = await EarlierStream.create(clone, parts.use(await tempDir("earlier")).path);
    const server = parts.use(await UpdateServerProcess.start(stream.served));
    machines = parts.use(await UpdatingSite.following(stream.image, { updates: server.port }));
    site = machines.site;
    machines.names = ["m1"];
    earlierTools = { PATH: `${clone}/bin:${process.env["PATH"]}` };
    site.variables = earlierTools;
    image = `${machines.registryName}/box:1`;
    await machines.registry.push("box:1", webImage("hello"));
    await machines.describe(`osctl cluster create prod --addresses ${machines.vms.addressOf("m1")}`, () => "");
    await machines.boot();
    await sh("osctl cluster bootstrap");
    await site.eventually("fleetctl list-machines | grep -qw m1");
    await sh(
      deployProject("old", formatStore(image) + formatMounter("mounter", image, "security_opt: [apparmor=unconfined]")),
    );
    expect(await sh(inside("old-store", "echo old >/data/rows; cat /proc/1/attr/current"))).toBe("unconfined\n");
    site.variables = {};
  }, scaled(STEP_MS));
  afterAll(async () => await parts.disposeAsync());
  keepEvidenceOfFailures("confinement", () => site);

  it("updates to this version, and confines its containers unless they have asked otherwise", async () => {
    await stream.publishCurrent();
    await sh("osctl update now");
    await machines.follow("runs 2.0.0", (status) => status.startsWith("2.0.0 idle"), STEP_MS);
    expect(await site.eventually(inside("old-store", "test -s /tmp/health; cat /data/rows"))).toBe("old\n");
    await expectConfined(sh, "old-store");
    expect(await site.eventually(inside("old-mounter", TRY_MOUNT))).toBe("unconfined\nmounted\n");
  });

  it("confines new services, and logs what it denies them", async () => {
    await sh(deployProject("new", formatNewStore(image) + formatMounter("mounter", image)));
    expect(await sh(inside("new-mounter", TRY_MOUNT))).toBe(`${CONFINED}\ndenied\n`);
    expect(await site.eventually("osctl logs kernel --grep DENIED | grep mount")).toMatch(
      /operation="mount" .* profile="keelson-container" name="\/tmp\/"/,
    );
    expect(await sh(`osctl debug m1 ${image} -- busybox cat /proc/self/attr/current </dev/null`)).toBe("unconfined\n");
  });

  it("backs up and restores a service with a user namespace", () => expectNewStoreToWork(sh));

  it("rolls back to 0.5.0, where the same services start with their data", async () => {
    for (const service of ["old-store", "new-store"]) await sh(inside(service, "rm -f /data/signals"));
    await sh("osctl update rollback -n m1");
    await machines.follow("runs 1.0.0", (status) => /^1\.0\.0 (?!on trial)/.test(status), STEP_MS);
    site.variables = earlierTools;
    // The reboot has stopped the confined containers, so each has noted a SIGTERM.
    const look = "cat /proc/1/attr/current /data/signals /data/rows";
    expect(await site.eventually(inside("old-store", look))).toBe("unconfined\nTERM\nold\n");
    expect(await site.eventually(inside("new-store", `${look} /key`))).toBe("unconfined\nTERM\nnew\nprivate\n");
    for (const service of ["old-mounter", "new-mounter"])
      expect(await site.eventually(inside(service, TRY_MOUNT))).toBe("unconfined\nmounted\n");
  });
});
