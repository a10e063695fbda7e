import { stat } from "node:fs/promises";
import {
  commandOf,
  type EtcdVersion,
  eventually,
  type ProcessHandle,
  runEtcdctl,
  scaled,
  startProcess,
  startUpstreamEtcd,
  type TempDir,
  TestCa,
  tempDir,
  upstreamEtcdctl,
  upstreamEtcdctlCommands,
  upstreamEtcdServer,
} from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { EtcdCluster, type EtcdClusterOptions } from "../src/index.ts";
import { OFFLINE, SCRIPT, transcript } from "./interop-script.ts";
import { target } from "./support.ts";

// Upstream's own client must print the same with this server as with Debian's etcd 3.5, except for ids, times and addresses.

const found = await Promise.all([upstreamEtcdctl("3.4"), upstreamEtcdctl("3.5"), upstreamEtcdServer("3.5")]);
const missing = found.find((p) => !p.ok);
if (missing?.ok === false) process.stdout.write(`skipped: Debian's etcd is not available: ${missing.reason}\n`);

/** Each test runs about 80 processes sequentially, which takes minutes on a busy machine. */
const TIMEOUT_MS = 600_000;

/** The environment of a test of one command: one version of Debian's etcdctl, and three members of this server. */
interface Bench {
  readonly cluster: EtcdCluster;
  readonly endpoints: readonly string[];
  readonly run: (...args: string[]) => Promise<string>;
  readonly start: (...args: string[]) => ProcessHandle;
  /** Saves a snapshot of one member and returns its path. */
  readonly snapshot: (name: string) => Promise<string>;
}

/** Commands that run until they are interrupted, or that need several members. */
const CASES: Readonly<Record<string, (bench: Bench) => Promise<void>>> = {
  async watch({ run, start }) {
    await run("put", "w/1", "old");
    await run("put", "w/1", "new");
    await using watch = start("watch", "w/", "--prefix", "--rev=1", "--prev-kv");
    await watch.waitForLine(/^new$/);
    await run("put", "w/2", "live");
    await watch.waitForLine(/^live$/);
    await run("del", "w/1");
    await eventually(() => /DELETE\nw\/1\nnew\nw\/1\n/.test(watch.output("stdout")), { what: "the delete" });
    expect(watch.output("stdout").replace(/\n+/g, " ")).toMatch(
      /^PUT w\/1 old PUT w\/1 old w\/1 new PUT w\/2 live DELETE/,
    );
    await using exec = start("watch", "w/2", "--rev=1", "--", "sh", "-c", 'echo "ran $ETCD_WATCH_VALUE"');
    await exec.waitForLine(/^ran "live"$/);
  },
  async lock({ run, start }) {
    await using holder = start("lock", "l");
    const key = await holder.waitForLine(/^l\/[0-9a-f]+$/);
    await using waiter = start("lock", "l");
    await eventually(async () => (await run("get", "l/", "--prefix", "--keys-only")).split("\n\n").length === 2, {
      what: "two contenders",
    });
    expect(waiter.output("stdout")).toBe("");
    holder.kill("SIGINT");
    expect((await waiter.waitForLine(/^l\//))[0]).not.toBe(key[0]);
    waiter.kill("SIGINT");
    await waiter.waitForExit();
    expect(await run("lock", "l", "--", "sh", "-c", 'echo "$ETCD_LOCK_KEY"')).toMatch(/^l\/[0-9a-f]+$/);
  },
  async elect({ start }) {
    await using leader = start("elect", "e", "first");
    await leader.waitForLine(/^first$/);
    await using listener = start("elect", "-l", "e");
    await listener.waitForLine(/^first$/);
    await using next = start("elect", "e", "second");
    leader.kill("SIGINT");
    await next.waitForLine(/^second$/);
    await listener.waitForLine(/^second$/);
  },
  async "lease keep-alive"({ run, start }) {
    const id = /^lease ([0-9a-f]{16})/.exec(await run("lease", "grant", "3"))?.[1] ?? "";
    await using renewing = start("lease", "keep-alive", id);
    const renewals = () => renewing.output("stdout").match(/keepalived with TTL\(3\)/g)?.length ?? 0;
    await eventually(() => renewals() >= 3, { what: "three renewals" });
    await run("lease", "revoke", id);
    await renewing.waitForLine(new RegExp(`^lease ${id} expired or revoked\\.$`));
  },
  async "make-mirror"({ run, start, endpoints }) {
    await run("put", "from/old", "1");
    await using mirror = start("make-mirror", "--prefix=from/", "--dest-prefix=to/", endpoints[0] ?? "");
    const copied = (key: string, value: string) =>
      eventually(async () => (await run("get", `to/${key}`, "--print-value-only")) === value, { what: `to/${key}` });
    await copied("old", "1");
    await run("put", "from/new", "2");
    await copied("new", "2");
    expect(mirror.exit).toBeUndefined();
  },
  async "move-leader"({ run, cluster }) {
    const [leader, follower] = [cluster.leader, cluster.members.find((m) => !m.isLeader)].map((m) =>
      m?.server.id.toString(16),
    );
    expect(await run("move-leader", follower ?? "")).toBe(`Leadership transferred from ${leader} to ${follower}`);
    await eventually(() => cluster.leader?.server.id.toString(16) === follower, { what: "the new leader" });
  },
};

/** Snapshots of our members must be good for upstream's own programs. */
const SNAPSHOT_CASES: typeof CASES = {
  async "snapshot save"({ snapshot }) {
    // Pages of a database, and a checksum behind them.
    expect((await stat(await snapshot("saved"))).size % 512).toBe(32);
  },
  async "snapshot status"({ run, snapshot }) {
    await run("put", "kept", "1");
    const status: unknown = JSON.parse(await run("snapshot", "status", await snapshot("looked-at"), "-w", "json"));
    expect(status).toMatchObject({ revision: expect.any(Number), totalKey: expect.any(Number) });
  },
  async "snapshot restore"({ run, snapshot }) {
    const path = await snapshot("restored");
    await run("snapshot", "restore", path, `--data-dir=${path}.dir`);
    expect((await stat(`${path}.dir/member/snap/db`)).isFile()).toBe(true);
  },
};

/**
 * TLS between all, and certificates of both sides between members. Clients show none: its name would say who they are, and
 * other answers would come once authentication is on.
 */
function secured(dir: string): { options: EtcdClusterOptions; flags: readonly string[] } {
  const ca = new TestCa(dir);
  const member = ca.issue("member", { hosts: ["127.0.0.1"] });
  const peerTls = { ...member, trustedCaFile: ca.caFile };
  return { options: { clientTls: member, peerTls }, flags: [`--cacert=${ca.caFile}`] };
}

/** Only with KEELSON_INTEROP=full: upstream's lasts a minute. */
const SLOW_CASES: typeof CASES = {
  // The verdict and the exit code depend on the speed of the host. The writes must succeed on any host.
  async "check perf"({ run, start }) {
    await using check = start("check", "perf");
    await check.waitForExit(TIMEOUT_MS);
    const report = check.output("stdout");
    expect(report).toMatch(/(PASS: Throughput is|FAIL: Throughput too low:) [1-9]\d* writes\/s$/m);
    expect(report).not.toContain("too many errors");
    expect(await run("get", "/etcdctl-check-perf/", "--prefix", "--keys-only")).toBe("");
  },
  async "check datascale"({ run }) {
    expect(await run("check", "datascale")).toMatch(/^PASS: Approximate system memory used : [\d.-]+ MB\.$/m);
  },
};
const isFull = process.env["KEELSON_INTEROP"] === "full";

describe.skipIf(missing !== undefined).each<EtcdVersion>(["3.4", "3.5"])("etcdctl %s", (version) => {
  const wanted = (async () => {
    if (missing !== undefined) return "";
    await using theirs = await startUpstreamEtcd({ version: "3.5", members: 1 });
    return await transcript(({ args, ...rest }) => runEtcdctl(version, theirs.endpoints, args, rest));
  })();
  wanted.catch(() => undefined);

  it("has a test for every command that its help names", async () => {
    const commands = await upstreamEtcdctlCommands(version);
    const tested = new Set([
      ...SCRIPT.map((s) => commandOf(s.args, commands)),
      ...Object.keys({ ...CASES, ...SNAPSHOT_CASES, ...OFFLINE }),
    ]);
    expect(commands.filter((command) => !tested.has(command))).toEqual([]);
  });

  // All eight combinations are 700 processes; these two show as much.
  const all = [1, 3].flatMap((size) => ["plain", "TLS"].map((how) => [size, how] as const));
  const some = version === "3.4" ? [[1, "TLS"] as const] : [[3, "plain"] as const];
  it.each(isFull ? all : some)(
    "prints the same against %i Keelson members (%s) as against upstream",
    async (size, how) => {
      await using dir = await tempDir("interop-tls");
      const tls = how === "TLS" ? secured(dir.path) : undefined;
      await using ours = await EtcdCluster.start(size, tls?.options);
      const flags = tls?.flags ?? [];
      const got = await transcript(({ args, ...rest }) =>
        runEtcdctl(version, ours.endpoints, [...flags, ...args], rest),
      );
      expect(got).toBe(await wanted);
    },
    scaled(TIMEOUT_MS),
  );

  describe("against three of our members", () => {
    let bench: Bench;
    let dir: TempDir;
    beforeAll(async () => {
      dir = await tempDir("interop");
      const cluster = await EtcdCluster.start(3);
      const ctl = await upstreamEtcdctl(version);
      if (!ctl.ok) throw new Error(ctl.reason);
      // Whole URLs: etcdctl 3.4 then sends them as the CA of some calls.
      const { endpoints } = cluster;
      bench = {
        cluster,
        endpoints: endpoints.map(target),
        run: async (...args) => {
          const { code, stdout, stderr } = await runEtcdctl(version, endpoints, args, { timeoutMs: 180_000 });
          expect(code, `etcdctl ${args.join(" ")}: ${stdout}${stderr}`).toBe(0);
          return stdout.trim();
        },
        snapshot: async (name) => {
          const path = dir.join(`${name}.db`);
          const { code, stderr } = await runEtcdctl(version, endpoints.slice(0, 1), ["snapshot", "save", path]);
          expect({ code, stderr }).toMatchObject({ code: 0 });
          return path;
        },
        start: (...args) =>
          startProcess(ctl.binary("etcdctl"), [`--endpoints=${endpoints.join(",")}`, ...args], {
            env: { ...ctl.env, ETCDCTL_API: "3" },
          }),
      };
    });
    afterAll(async () => {
      await bench?.cluster.close();
      await dir?.[Symbol.asyncDispose]();
    });

    const cases = Object.entries({ ...CASES, ...SNAPSHOT_CASES, ...(isFull ? SLOW_CASES : {}) });
    it.each(cases)("%s", (_name, test) => test(bench), scaled(TIMEOUT_MS));
  });
});
