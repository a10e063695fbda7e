import { cp, mkdir, readdir, rename, stat } from "node:fs/promises";
import { Etcd } from "@keelson/etcd";
import { Lease } from "@keelson/proto";
import { type EtcdVersion, runEtcdctl, runProcess, startProcess, tempDir, upstreamEtcdServer } from "@keelson/testkit";
import { describe, expect, it } from "vitest";
import { etcdutl, startEtcdutl, startUpstream, TestClient, upstreamEtcdutl } from "./support.ts";

const INITIAL = "default=http://localhost:2380";

/** The command in a message of etcd, as arguments of etcdutl. */
function commandIn(message: string): string[] {
  const found = /etcdutl (migrate-from \S+ --data-dir \S+)/.exec(message);
  if (found === null) throw new Error(`no command in: ${message}`);
  return (found[1] as string).split(" ");
}

async function refusalOf(dataDir: string): Promise<string> {
  const etcd = await Etcd.start({ dataDir, initialCluster: INITIAL }).catch((error: Error) => error);
  if (etcd instanceof Error) return etcd.message;
  await etcd.close();
  throw new Error(`etcd started in ${dataDir}`);
}

describe.each<EtcdVersion>(["3.4", "3.5"])("the data directory of etcd %s", async (version) => {
  const server = await upstreamEtcdServer(version);
  if (!server.ok) process.stderr.write(`skipped: migration in place from ${version}: ${server.reason}\n`);

  it.skipIf(!server.ok)(
    "is converted in place by the command that etcd names, and upstream etcd can have it back",
    async () => {
      await using dir = await tempDir("in-place");
      const data = dir.join("data");
      {
        await using upstreamEtcd = await startUpstream(data, false, server);
        await upstreamEtcd.client.fill(1_000, "value");
        await upstreamEtcd.client.channel.unary(Lease.method.leaseGrant, { ID: 7n, TTL: 3_600n });
        await upstreamEtcd.client.put("leased", "x", 7n);
        const setUp = ["user add root:top", "role add root", "user grant-role root root", "auth enable"];
        for (const line of setUp) {
          const done = await runEtcdctl("3.5", [upstreamEtcd.client.channel.target], line.split(" "));
          expect(done).toMatchObject({ code: 0 });
        }
        const running = await etcdutl("migrate-from", data, "--data-dir", data);
        expect(running).toMatchObject({ code: 1, stderr: expect.stringContaining("stop etcd first") });
      }
      const args = commandIn(await refusalOf(data));
      expect(await etcdutl(...args)).toMatchObject({
        code: 0,
        stderr: expect.stringContaining(`upstream's files are kept in ${data}/member/upstream`),
      });
      expect((await readdir(dir.join("data", "member"))).toSorted()).toEqual(["db", "snap", "upstream"]);
      const ask = async (target: string) => {
        const asked = ["--user=root:top", "get", "key/0000000", "--prefix", "--limit=3"];
        const { stdout } = await runEtcdctl("3.5", [target], asked);
        const lease = await runEtcdctl("3.5", [target], ["--user=root:top", "lease", "timetolive", "7", "--keys"]);
        return [stdout, lease.stdout.replace(/remaining\(\d+s\)/, "")];
      };
      let ours: string[];
      {
        await using etcd = await Etcd.start({ dataDir: data, initialCluster: INITIAL });
        ours = await ask(new URL(etcd.clientUrls[0] as string).host);
        expect(ours[0]).toContain("value0");
        expect(ours[1]).toContain("leased");
      }
      expect(await etcdutl(...args)).toMatchObject({ code: 1, stderr: expect.stringContaining("needs no migration") });

      // The program is swapped back, but not the data.
      if (!server.ok) return;
      await using refused = startProcess(server.binary("etcd"), [`--data-dir=${data}`], { env: server.env });
      expect((await refused.waitForExit(60_000)).code).not.toBe(0);
      expect(refused.output()).toContain(`${data}/member/snap`);
      await rename(dir.join("data", "member"), dir.join("data", "member.new"));
      await rename(dir.join("data", "member.new", "upstream"), dir.join("data", "member"));
      await using back = await startUpstream(data, true, server);
      expect(await ask(back.client.channel.target)).toEqual(ours);
    },
  );
});

const server = await upstreamEtcdServer("3.5");
describe.skipIf(!server.ok)("etcdutl migrate-from in place", () => {
  it("takes upstream's data where an earlier version began a store beside it, and keeps that store", async () => {
    await using dir = await tempDir("both");
    const data = dir.join("data");
    {
      await using upstreamEtcd = await startUpstream(data);
      await upstreamEtcd.client.put("theirs", "1");
    }
    {
      await using etcd = await Etcd.start({ dataDir: dir.join("began"), initialCluster: INITIAL });
      using client = new TestClient(etcd.clientUrls[0] as string);
      await client.put("ours", "1");
    }
    await cp(dir.join("began", "member", "db"), dir.join("data", "member", "db"), { recursive: true });
    const message = await refusalOf(data);
    expect(message).toContain("two sets of data");
    expect(await etcdutl(...commandIn(message))).toMatchObject({ code: 0 });
    expect((await readdir(dir.join("data", "member"))).toSorted()).toEqual(["db", "db.replaced", "snap", "upstream"]);
    await using etcd = await Etcd.start({ dataDir: data, initialCluster: INITIAL });
    using client = new TestClient(etcd.clientUrls[0] as string);
    expect(await client.revision()).toBe(2n);
  });

  it("survives kill -9 at any moment: etcd starts with all keys, or names the command again", async () => {
    await using dir = await tempDir("in-place-killed");
    const data = dir.join("data");
    {
      await using upstreamEtcd = await startUpstream(data);
      await upstreamEtcd.client.fill(5_000, "value");
    }
    /** What etcd said after each kill that left it without data. */
    const refusals: string[] = [];
    for (let delayMs = 300; ; delayMs *= 1.5) {
      await using run = startEtcdutl("migrate-from", data, "--data-dir", data);
      await Promise.race([run.exited, new Promise((resolve) => setTimeout(resolve, delayMs))]);
      run.killTree("SIGKILL");
      await run.exited;
      const etcd = await Etcd.start({ dataDir: data, initialCluster: INITIAL }).catch((error: Error) => error);
      if (etcd instanceof Error) {
        refusals.push(etcd.message);
        continue;
      }
      await using _started = etcd;
      using client = new TestClient(etcd.clientUrls[0] as string);
      expect(await client.revision()).toBe(6n);
      break;
    }
    expect(refusals.filter((message) => !message.includes("etcdutl migrate-from"))).toEqual([]);
    expect((await readdir(dir.join("data", "member"))).toSorted()).toEqual(["db", "snap", "upstream"]);
  });

  it("names the way from a copied data directory of ours, which has no member/snap/db", async () => {
    await using dir = await tempDir("cold-copy");
    const etcd = await Etcd.start({ dataDir: dir.join("data"), initialCluster: INITIAL });
    await etcd.close();
    const restore = ["snapshot", "restore", dir.join("data", "member", "snap", "db"), "--skip-hash-check"];
    expect(await etcdutl(...restore, "--data-dir", dir.join("new"))).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(`etcdutl export backup.db --data-dir ${dir.join("data")}`),
    });
  });

  it("reads what upstream's etcdutl restored from a snapshot of ours", async () => {
    await using dir = await tempDir("restored-by-upstream");
    const data = dir.join("data");
    {
      await using etcd = await Etcd.start({ inMemory: true });
      using client = new TestClient(etcd.clientUrls[0] as string);
      await client.put("k", "here");
      const saved = await runEtcdctl("3.5", [client.channel.target], ["snapshot", "save", dir.join("s.db")]);
      expect(saved).toMatchObject({ code: 0 });
    }
    expect(await upstreamEtcdutl("snapshot", "restore", dir.join("s.db"), "--data-dir", data)).toMatchObject({
      code: 0,
    });
    expect(await etcdutl(...commandIn(await refusalOf(data)))).toMatchObject({ code: 0 });
    await using etcd = await Etcd.start({ dataDir: data, initialCluster: INITIAL });
    const host = new URL(etcd.clientUrls[0] as string).host;
    expect((await runEtcdctl("3.5", [host], ["get", "k", "--print-value-only"])).stdout).toBe("here\n");
  });
});

const isRoot = process.getuid?.() === 0;
const hasUnshare = (await runProcess("unshare", ["--mount", "true"]).catch(() => undefined))?.code === 0;
const canMount = isRoot && hasUnshare;
if (!canMount)
  process.stderr.write("skipped: restores into a mount point and as another user: need root and unshare\n");
describe.skipIf(!canMount)("a restore into a volume", () => {
  it("fills a mount point with lost+found, and gives the files to the owner of the directory", async () => {
    await using dir = await tempDir("volume");
    await using etcd = await Etcd.start({ inMemory: true });
    using client = new TestClient(etcd.clientUrls[0] as string);
    await client.put("k", "here");
    const snapshot = dir.join("s.db");
    expect(await runEtcdctl("3.5", [client.channel.target], ["snapshot", "save", snapshot])).toMatchObject({ code: 0 });
    const volume = dir.join("volume");
    await mkdir(volume);
    const script = `mount -t tmpfs -o uid=65534 none "$1" && mkdir "$1/lost+found" && shift && "$@" && find ${volume} -user 65534 | sort`;
    const restore = [process.execPath, `${import.meta.dirname}/../src/main.ts`, "snapshot", "restore", snapshot];
    const run = await runProcess("unshare", [
      "--mount",
      "bash",
      "-c",
      script,
      "x",
      volume,
      ...restore,
      "--data-dir",
      volume,
    ]);
    expect(run).toMatchObject({ code: 0 });
    const owned = run.stdout.split("\n");
    expect(owned).toContain(`${volume}/member/db/CURRENT`);
    expect(owned).toContain(`${volume}/member`);
    expect((await stat(volume)).uid).toBe(0);
  });
});
