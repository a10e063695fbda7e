// docs/guides/system-disk.md: a server with a database loses one disk after the other. With BIOS, it is the only server of its cluster.
// With UEFI, it is a worker, and its mirror is also encrypted.

import { scaled } from "@keelson/testkit";
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { blockWith } from "../harness/manual.ts";
import { GUIDE, MEDIUM, MirroredServer } from "../harness/mirrored-server.ts";
import type { MtlsSite } from "../harness/mtls-site.ts";
import { STEP_MS } from "../harness/server.ts";
import { ShopImages } from "../harness/shop-images.ts";
import { whyNoTpm } from "../harness/tpm.ts";
import { whyNoUpdatingSite } from "../harness/updating-site.ts";

const reason = (await whyNoUpdatingSite()) ?? (await ShopImages.whyNot()) ?? whyNoTpm();
if (reason !== undefined) process.stdout.write(`skipped: a mirrored system disk: ${reason}\n`);

const [FIRST, SECOND, NEW] = ["S4X1", "S4X2", "S4X3"];
const SECRET = "a-secret-that-only-the-database-knows";
const POLL = { interval: 5_000, timeout: scaled(STEP_MS / 3) };

describe.skipIf(reason !== undefined).each([
  { title: "a mirror on BIOS", name: "m1", firmware: "bios", isEncrypted: false },
  { title: "an encrypted mirror on UEFI", name: "m2", firmware: "uefi", isEncrypted: true },
] as const)("$title", { timeout: scaled(2 * STEP_MS) }, (options) => {
  const { name, isEncrypted } = options;
  const isAlone = name === "m1";
  let machine: MirroredServer;
  let site: MtlsSite;
  let recoveryKey = "";
  let hasFailed = false;
  const expectOutput = (command: string) => expect.poll(async () => (await site.try(`${command} 2>&1`)).stdout, POLL);
  const expectMirrored = (...serials: string[]) =>
    expectOutput("osctl disks").toMatch(
      new RegExp(serials.map((serial) => `(?=.*${serial} [^\\n]* current)`).join(""), "s"),
    );
  const runs = (version: string) =>
    machine.machines.follow(`runs ${version}`, (status) => status.startsWith(`${version} idle`), STEP_MS);

  beforeAll(async () => {
    machine = await MirroredServer.create(options);
    site = machine.machines.site;
  }, scaled(STEP_MS));
  afterAll(async () => await machine?.[Symbol.asyncDispose](), scaled(STEP_MS));
  // Each step continues the one before it.
  beforeEach(({ skip, onTestFailed }) => {
    skip(hasFailed);
    onTestFailed(() => void (hasFailed = true));
  });
  keepEvidenceOfFailures(`mirror-${options.firmware}`, () => site);

  it("is installed on two disks, and runs a database", async () => {
    const live = await machine.assemble([MEDIUM, FIRST, SECOND]);
    await live.boot();
    const flags = isEncrypted ? "--recovery-key /tmp/key" : "";
    expect(await live.output(`osctl install serial=${FIRST} serial=${SECOND} --yes ${flags}`)).toContain(
      "Keelson OS is installed",
    );
    if (isEncrypted) recoveryKey = (await live.output("cat /tmp/key")).trim();
    await (await machine.assemble([FIRST, SECOND])).boot();
    await site.sh("osctl cluster bootstrap");
    await machine.deployDatabase();
    await machine.commit(SECRET);
    await expectMirrored(FIRST, SECOND);
    await site.on(name, 'systemctl is-active mdcheck_start.timer; test -z "$(systemctl --failed --no-legend)"');
  });

  it("goes on when the first disk dies, and names it by its serial number", async () => {
    const start = await machine.readDatabaseStart();
    await machine.server.monitor("human-monitor-command", { "command-line": "drive_del d0" });
    await machine.commit();
    await expectOutput("osctl status").toContain(`serial number ${FIRST} (QEMU HARDDISK) has failed`);
    expect(await machine.readDatabaseStart()).toBe(start);
  });

  it("updates and rolls back without that disk", async () => {
    await machine.bootWith([SECOND]);
    await machine.machines.publish("2.0.0");
    await runs("2.0.0");
    await machine.expectCommits();
    await site.sh(`osctl update rollback -n ${name}`);
    await runs("1.0.0");
    await machine.expectCommits();
  });

  it("says so when it boots from the outdated disk, and with a server to ask, it starts no unit", async () => {
    await (await machine.assemble([FIRST])).boot();
    await expectOutput("osctl status").toContain(isAlone ? "started with older data" : "whose data is older than");
    if (isAlone) return;
    await site.eventuallyOn(name, "grep -x 0 /run/keelson/mirror/epoch", POLL.timeout);
    await site.on(name, "! pgrep postgres");
  });

  it("prefers the current disk to the outdated one, although both have run alone", async () => {
    await machine.bootWith([FIRST, NEW, SECOND]);
    // A disk that knows it is outdated needs no decision.
    expect((await machine.server.serial()).includes("both disks of the mirror have run alone")).toBe(isAlone);
    await expectOutput("osctl status").toContain("is left out because its data has a different history");
    expect(await site.on(name, "cat /proc/mdstat")).toContain("[_U]");
  });

  it("mirrors itself on a new disk", async () => {
    const command = blockWith("disks replace", GUIDE).trim().replace("m1", name);
    expect((await site.try(`${command.replace(NEW, SECOND)} --yes 2>&1`)).stdout).toContain(
      "has the only complete copy",
    );
    expect(await site.sh(`${command} --yes`)).toContain("is mirrored again");
    expect(await site.sh(`${command} --yes`)).toContain("is part of the mirror already");
    await expectMirrored(NEW, SECOND);
    await site.eventually("osctl status");
    await machine.commit();
  });

  it("runs on the new disk alone, even if the firmware starts the replaced one", async () => {
    await machine.bootWith([FIRST, NEW]);
    expect(await site.on(name, "cat /proc/cmdline")).toContain("keelson.entry=keelson-3");
    await expectOutput("osctl status").toContain(`serial number ${SECOND}`);
  });

  if (!isEncrypted) {
    it("takes back a disk that has only missed writes", async () => {
      await machine.bootWith([SECOND, NEW]);
      await expectMirrored(NEW, SECOND);
      await site.eventually("osctl status");
    });
    return;
  }

  it("has its secrets on no raw disk", async () => {
    await site.on(name, `sync; grep -rqa ${SECRET} /var/lib/rkt/volumes`);
    const token = (await site.on(name, "tail -n 1 /etc/keelson/join.env | tail -c 20")).trim();
    const count = (text: string) => site.sh(`grep -caF -e '${text}' ${FIRST} ${SECOND} ${NEW} | cut -d: -f2 | xargs`);
    for (const text of [SECRET, token, recoveryKey]) expect(await count(text)).toBe("0 0 0\n");
    // The same search finds what is not encrypted.
    expect(await count("keelson-bootlog next=")).not.toMatch(/\b0\b/);
  });

  it("waits with a new TPM, until the recovery key brings it back", async () => {
    const locked = await machine.assemble([NEW], "second-tpm");
    expect(await locked.bootUntil(/the TPM does not unlock.*recovery key|reached multi-user/)).toContain("--recover");
    const live = await machine.assemble([MEDIUM, NEW], "second-tpm");
    await live.boot();
    const recover = (key: string) =>
      live.output(`echo ${key} >/tmp/m1.recovery-key; cd /tmp; ${blockWith("osctl install --recover", GUIDE)}`);
    expect(await recover(recoveryKey.split("-").toReversed().join("-"))).toContain("does not open this system disk");
    expect(await recover(recoveryKey)).toContain("Keelson OS is recovered");
    await machine.bootWith([NEW], "second-tpm");
  });
});
