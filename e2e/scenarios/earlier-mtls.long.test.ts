import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { EARLIER, earlierClone } from "../harness/earlier.ts";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { Containers } from "../harness/hypervisors.ts";
import { whyNot } from "../harness/kinds.ts";
import { addUser } from "../harness/mtls-clients.ts";
import { underLoad } from "../harness/mtls-load.ts";
import { MtlsSite } from "../harness/mtls-site.ts";

const reason = whyNot("container") ?? (EARLIER === undefined ? "npm run test:long -- earlier-mtls runs it" : undefined);
if (reason !== undefined) process.stdout.write(`skipped: the upgrade of a cluster with mTLS: ${reason}\n`);

const SERVERS = ["m1", "m2", "m3"];
const ALL = [...SERVERS, "m4"];
const DATABASE = `[Service]
StateDirectory=db
ExecStart=/bin/sh -c 'echo started >>/var/lib/db/log; exec sleep infinity'
`;

// Each test goes on with the cluster of the previous one.
describe.skipIf(reason !== undefined)("a cluster with mTLS of an earlier release", { timeout: scaled(900_000) }, () => {
  let containers: Containers;
  let site: MtlsSite;
  let clone: string;
  const failure = async (script: string, user?: string) => {
    const { code, stdout, stderr } = await site.try(script, user);
    return code === 0 ? `it worked: ${stdout}` : stdout + stderr;
  };
  const withEarlierTools = async (work: () => Promise<unknown>) => {
    site.variables = { PATH: `${join(clone, "bin")}:${process.env["PATH"]}` };
    await work().finally(() => (site.variables = {}));
  };
  /** Boots a machine with the version of a clone; by default with this one. */
  const reboot = async (name: string, version?: string) => {
    await containers.update(name, version);
    await site.machine(name).kill();
    await site.machine(name).restart();
    await site.eventually("osctl status; etcdctl endpoint health --cluster");
  };
  const databaseRuns = () =>
    site.eventually(`fleetctl list-units | grep 'db.service.*${containers.addressOf("m4")}.*running'`);

  beforeAll(async () => {
    clone = await earlierClone(EARLIER ?? "");
    containers = await Containers.create(ALL);
    containers.earlier = clone;
    site = await MtlsSite.create(containers);
    await withEarlierTools(async () => {
      const addresses = ALL.map((name) => containers.addressOf(name)).join();
      await site.sh(`osctl cluster create prod --machines 4 --addresses ${addresses}`);
      await site.sh("osctl cluster render");
      await Promise.all(ALL.map((name) => site.boot(name)));
      await site.sh("osctl cluster start; osctl trust rotate; etcdctl put kept yes");
      // Machines as containers have only the files of their configuration so far.
      await site.sh("osctl apply --yes prod/m1.bu");
      await addUser(site, "ann", "read");
      await addUser(site, "former", "admin");
      await site.sh("osctl user remove former; osctl user add bob --role operate > bob.token");
      await writeFile(site.work.join("db.service"), DATABASE);
      await site.sh("fleetctl start db.service; fleetctl move db.service m4");
      await databaseRuns();
    });
  }, scaled(1_500_000));
  afterAll(async () => await site?.[Symbol.asyncDispose]());
  keepEvidenceOfFailures("earlier-mtls", () => site);

  it("is operated with today's tools and the earlier profile", async () => {
    expect(await site.sh("osctl status; osctl user list; osctl trust status")).toMatch(/^m4 .*^ann /ms);
    await addUser(site, "carl", "read");
    await site.sh("osctl user remove carl");
    await expect.poll(() => failure("osctl status", "carl")).not.toContain("it worked");
    await site.sh("osctl apply --dry-run prod/m2.bu; osctl cluster render; osctl cluster start");
  });

  it("serves the tools of both versions while its machines have both", async () => {
    await underLoad(site, SERVERS, () => reboot("m1"), { isWatched: false, isCompared: false });
    await addUser(site, "dana", "operate");
    await withEarlierTools(() => site.sh("osctl status; fleetctl list-machines", "dana"));
    await site.sh("osctl user remove dana; osctl trust rotate --without ann; osctl status");
    expect(await failure("osctl status", "dana")).not.toContain("it worked");
  });

  it("keeps its data, users, removals and tokens when all machines are upgraded", async () => {
    for (const name of ["m2", "m3", "m4"]) await reboot(name);
    await databaseRuns();
    expect(await site.sh("etcdctl get kept --print-value-only")).toBe("yes\n");
    await site.sh("osctl logs etcd --since 1h", "ann");
    expect(await failure("osctl status", "former")).not.toContain("it worked");
    await site.sh("osctl login bob.token; fleetctl restart db.service", "bob");
    await withEarlierTools(() => site.sh("osctl status; osctl user list; fleetctl list-units"));
  });

  it("compares machines with what the earlier release has applied", async () => {
    // A machine as a container loses this file at each boot.
    const drift = /^m1 +\+ \/etc\/hostname\n.*removed by hand\n[\s\S]*Plan: 1 to add, 0 to change, 0 to remove/;
    expect(await failure("osctl apply --check -n m1")).toMatch(drift);
    expect(await site.sh("osctl apply --yes prod/m1.bu; osctl apply --check -n m1")).toContain("No changes");
  });

  it("keeps a unit of the earlier release with its data", async () => {
    await site.sh("fleetctl drain m4");
    expect(await failure("fleetctl why db.service")).toContain("volume /var/lib/db is on");
    await site.sh("fleetctl uncordon m4");
    await databaseRuns();
  });

  it("lets a server and a worker roll back", async () => {
    for (const name of ["m1", "m4"]) await reboot(name, clone);
    await databaseRuns();
    await addUser(site, "erin", "read");
    await site.sh("osctl status -n m1,m4", "erin");
  });
});
