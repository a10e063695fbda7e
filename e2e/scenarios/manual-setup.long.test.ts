import { scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { DebianServers, SERVERS, whyNoServers } from "../harness/debian-servers.ts";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { blockWith, readBlocks } from "../harness/manual.ts";

const reason = whyNoServers();
if (reason !== undefined) process.stdout.write(`skipped: the manual setup on Debian: ${reason}\n`);

const blocksForServers = (page: string) => readBlocks(page).filter((block) => block.startsWith("# on "));

// Each test goes on with the cluster of the previous one.
describe.skipIf(reason !== undefined)("Debian servers with certificates of their own", () => {
  let servers: DebianServers;
  const units = () => servers.on("m1", "fleetctl list-units --no-legend --fields=unit,active | xargs");

  beforeAll(async () => {
    servers = await DebianServers.create();
    for (const name of SERVERS) await servers.install(name, name === "m3" ? "bookworm" : "trixie");
  }, scaled(1_200_000));
  afterAll(async () => await servers?.[Symbol.asyncDispose]());
  keepEvidenceOfFailures("manual-setup", () => servers);

  it("form a cluster, and run units", async () => {
    const [certificates = "", ...rest] = blocksForServers("reference/manual-setup");
    await servers.type(certificates);
    await servers.on("m1", "cp pki/ca.crt pki/m?.crt pki/m?.key /disk");
    for (const name of SERVERS)
      await servers.on(name, `install -D -m 644 -t /etc/keelson/pki /disk/ca.crt /disk/${name}.{crt,key}`);
    for (const block of rest) await servers.type(block);
    await servers.on("m1", `until fleetctl list-machines; do sleep 1; done\n${blockWith("hello@", "guides/units")}`);
    expect(await units()).toBe("hello@1.service active hello@2.service active\n");
  });

  it("replace a member, restore a snapshot, and export their data", async () => {
    for (const block of ["reference/etcd", "migrate/etcd"].flatMap(blocksForServers)) {
      if (block === "# on each server\nsystemctl stop etcd\n") {
        await servers.on("m1", blockWith("snapshot status"));
        await servers.copy("backup.db", "m1", "m2", "m3");
      }
      await servers.type(block);
    }
  });

  it("migrate to automatic mTLS with their data", async () => {
    await servers.logOut("m1");
    await expect(servers.on("m1", "osctl cluster init")).rejects.toThrow("is a member of a cluster");
    await servers.type(blockWith("--snapshot before.db"));
    await servers.copy("join.token", "m1", "m2", "m3");
    await servers.type(blockWith("join --force"));
    expect(await servers.on("m3", "etcdctl get greeting --print-value-only")).toBe("hello\n");
    await expect
      .poll(units, { timeout: scaled(180_000), interval: 1_000 })
      .toBe("hello@1.service active hello@2.service active\n");
  });
});
