// Clusters of Debian's etcd with a past: what they list before `migrate-from` is what Keelson lists after it.
import { cp, readdir, readFile, writeFile } from "node:fs/promises";
import { Etcd } from "@keelson/etcd";
import {
  type EtcdVersion,
  eventually,
  freePort,
  memoryDir,
  type ProcessHandle,
  runEtcdctl,
  startProcess,
  type TempDir,
  type UpstreamPackage,
  upstreamEtcdServer,
} from "@keelson/testkit";
import { describe, expect, it } from "vitest";
import { etcdutl } from "./support.ts";

interface Member {
  readonly name: string;
  readonly clientUrl: string;
  peerUrl: string;
  process?: ProcessHandle;
}

const url = async () => `http://127.0.0.1:${await freePort()}`;
const newMember = async (name: string): Promise<Member> => ({ name, clientUrl: await url(), peerUrl: await url() });
const listOf = (members: readonly Member[]) => members.map((m) => `${m.name}=${m.peerUrl}`).join(",");

/** Members of upstream's etcd that are started and stopped one by one. */
class Upstream implements AsyncDisposable {
  readonly #started = new Set<Member>();
  readonly version: EtcdVersion;
  readonly server: UpstreamPackage;
  readonly dir: TempDir;
  readonly flags: readonly string[];

  constructor(version: EtcdVersion, server: UpstreamPackage, dir: TempDir, flags: readonly string[] = []) {
    [this.version, this.server, this.dir, this.flags] = [version, server, dir, flags];
  }

  async start(member: Member, cluster: readonly Member[]): Promise<void> {
    if (!this.server.ok) throw new Error(this.server.reason);
    const flags = [
      "--enable-v2",
      "--strict-reconfig-check=false",
      "--heartbeat-interval=20",
      "--election-timeout=200",
      `--name=${member.name}`,
      `--data-dir=${this.dir.join(member.name)}`,
      `--initial-cluster=${listOf(cluster)}`,
      `--listen-client-urls=${member.clientUrl}`,
      `--advertise-client-urls=${member.clientUrl}`,
      `--listen-peer-urls=${member.peerUrl}`,
      `--initial-advertise-peer-urls=${member.peerUrl}`,
      `--initial-cluster-state=${cluster.length > 1 ? "existing" : "new"}`,
    ];
    member.process = startProcess(this.server.binary("etcd"), [...flags, ...this.flags], { env: this.server.env });
    this.#started.add(member);
    await member.process.waitForLine(/published|serving (?:insecure )?client/, 60_000);
  }

  /** Runs etcdctl until it succeeds, since a cluster refuses changes for a moment after one. */
  async ctl(via: Member, ...args: string[]): Promise<string> {
    const attempt = async () => {
      const { code, stdout, stderr } = await runEtcdctl(this.version, [via.clientUrl], args);
      if (code !== 0) throw new Error(stderr);
      return { stdout };
    };
    return (await eventually(attempt, { timeoutMs: 60_000, what: `etcdctl ${args.join(" ")}` })).stdout;
  }

  async idOf(via: Member, member: Member): Promise<string> {
    const lines = (await this.ctl(via, "member", "list")).split("\n");
    return lines.find((line) => line.includes(member.peerUrl))?.split(",")[0] ?? "";
  }

  async stop(members: Iterable<Member> = this.#started): Promise<void> {
    for (const member of members) await member.process?.[Symbol.asyncDispose]();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
  }
}

/** Sends a request of the v2 API, and returns the answer. */
async function v2(clientUrl: string, method: string, path: string, form = "") {
  const headers = { "content-type": "application/x-www-form-urlencoded" };
  const response = await fetch(`${clientUrl}/v2/${path}`, { method, headers, ...(form === "" ? {} : { body: form }) });
  const body = JSON.parse((await response.text()) || "{}") as { node?: { modifiedIndex: number }; errorCode?: number };
  return { status: response.status, index: Number(response.headers.get("x-etcd-index")), body };
}

/** Writes v2 keys in all ways. Some requests fail, and some depend on exact indexes. */
async function writeV2({ clientUrl }: Member, round: number): Promise<void> {
  const send = (method: string, path: string, form = "") => v2(clientUrl, method, `keys/${path}`, form);
  const { body } = await send("PUT", `lock${round}`, "value=a");
  expect(await send("PUT", `lock${round}?prevIndex=${body.node?.modifiedIndex}`, "value=b")).toMatchObject({
    status: 200,
  });
  expect(await send("PUT", `lock${round}?prevIndex=${body.node?.modifiedIndex}`, "value=c")).toMatchObject({
    status: 412,
  });
  await send("PUT", `lock${round}?prevExist=false`, "value=d");
  await send("POST", "queue", `value=${encodeURIComponent(`job ${round} ü`)}`);
  await send("PUT", `_coreos.com/fleet/m${round}`, "value=hidden&ttl=1000");
  await send("PUT", `_coreos.com/fleet/m${round}?prevExist=true`, "ttl=2000&refresh=true");
  await send("PUT", `dir${round}`, "dir=true&ttl=1000");
  await send("PUT", `dir${round}?prevExist=true`, "dir=true&ttl=3000");
  await send("PUT", `gone${round}/a/b`, "value=x");
  await send("DELETE", `gone${round}?recursive=true`);
  await send("DELETE", "?recursive=true");
}

/** Returns the members without their ids and client URLs, the v3 keys, and the v2 keys without their remaining TTLs. */
async function contentOf(clientUrl: string) {
  const ctl = async (...args: string[]) => (await runEtcdctl("3.5", [clientUrl], args)).stdout;
  const rows = (await ctl("member", "list")).trim().split("\n");
  const members = rows
    .map((row) =>
      row
        .split(", ")
        .filter((_, i) => [2, 3, 5].includes(i))
        .join(" "),
    )
    .toSorted();
  const trees = await Promise.all(
    ["", "_coreos.com"].map((path) => v2(clientUrl, "GET", `keys/${path}?recursive=true&sorted=true&quorum=true`)),
  );
  const stable = (key: string, value: unknown) =>
    key === "ttl" ? undefined : key === "expiration" ? Math.floor((Date.parse(String(value)) + 1) / 60_000) : value;
  return {
    members,
    keys: await ctl("get", "", "--prefix"),
    v2: JSON.parse(
      JSON.stringify(
        trees.map((t) => t.body),
        stable,
      ),
    ) as unknown,
  };
}

/** Migrates a copy of the first member's directory for all members, and starts them. */
async function migrate(dir: TempDir, members: readonly Member[], stack: AsyncDisposableStack): Promise<string> {
  await cp(dir.join(members[0]?.name ?? ""), dir.join("copy"), { recursive: true });
  let said = "";
  for (const { name } of members) {
    const { code, stderr } = await etcdutl(
      "migrate-from",
      dir.join("copy"),
      "--data-dir",
      dir.join(name),
      "--name",
      name,
    );
    expect({ code, stderr }).toMatchObject({ code: 0 });
    said = stderr;
  }
  await Promise.all(members.map(async (member) => stack.use(await startOurs(dir.join(member.name), member))));
  return said;
}

const startOurs = (dataDir: string, { name, clientUrl, peerUrl }: Member) =>
  Etcd.start({ name, dataDir, enableV2: true, listenClientUrls: [clientUrl], listenPeerUrls: [peerUrl] });

describe.each<EtcdVersion>(["3.4", "3.5"])("a cluster of etcd %s", async (version) => {
  const server = await upstreamEtcdServer(version);
  if (!server.ok) process.stderr.write(`skipped: clusters of ${version} with a past: ${server.reason}\n`);

  it.skipIf(!server.ok).each([
    ["in the log", []],
    ["in .snap files", ["--snapshot-count=9"]],
  ])("keeps added, removed, moved and promoted members, a learner and v2 keys, with its past %s", async (_, flags) => {
    await using dir = await memoryDir("past");
    await using old = new Upstream(version, server, dir, flags);
    const [m1, m2, m3, m4] = [
      await newMember("m1"),
      await newMember("m2"),
      await newMember("m3"),
      await newMember("m4"),
    ];
    const add = async (member: Member, cluster: Member[], ...more: string[]) => {
      await old.ctl(m1, "member", "add", member.name, `--peer-urls=${member.peerUrl}`, ...more);
      await old.start(member, cluster);
    };
    await old.start(m1, [m1]);
    await v2(m1.clientUrl, "PUT", "keys/expires/soon", "value=x&ttl=1");
    await writeV2(m1, 1);
    await add(m2, [m1, m2]);
    await add(m3, [m1, m2, m3], "--learner");
    await old.ctl(m1, "member", "promote", await old.idOf(m1, m3));
    await writeV2(m1, 2);
    await old.ctl(m1, "member", "remove", await old.idOf(m1, m2));
    // Refused, but in the log.
    expect(
      await runEtcdctl(version, [m1.clientUrl], ["member", "add", "twin", `--peer-urls=${m3.peerUrl}`]),
    ).toMatchObject({ code: 1 });
    const moved = await url();
    await old.ctl(m1, "member", "update", await old.idOf(m1, m3), `--peer-urls=${moved}`);
    await old.stop([m3]);
    m3.peerUrl = moved;
    await old.start(m3, [m1, m3]);
    await add(m4, [m1, m3, m4], "--learner");
    await old.ctl(m1, "put", "key", "value");
    await expect.poll(async () => (await v2(m1.clientUrl, "GET", "keys/expires/soon")).status).toBe(404);
    await writeV2(m1, 3);
    const before = await contentOf(m1.clientUrl);
    const { index } = await v2(m1.clientUrl, "GET", "keys/");
    expect(before.members.map((row) => row.replace(/ \S+/, ""))).toEqual(["m1 false", "m3 false", "m4 true"]);
    await old.stop();

    await using ours = new AsyncDisposableStack();
    expect(await migrate(dir, [m1, m3, m4], ours)).toMatch(/^learners: m4\nmigrated 9 v2 keys/m);
    expect(await contentOf(m3.clientUrl)).toEqual(before);
    expect(await v2(m1.clientUrl, "GET", `keys/lock1?wait=true&waitIndex=${index}`)).toMatchObject({
      body: { errorCode: 401 },
    });
    expect(await v2(m1.clientUrl, "PUT", "keys/next", "value=1")).toMatchObject({ index: index + 2 });
  });

  it.skipIf(!server.ok)(
    "that was restored from a snapshot has neither its former members nor one that never started",
    async () => {
      await using dir = await memoryDir("past");
      await using old = new Upstream(version, server, dir);
      const [former, m1, never] = [await newMember("former"), await newMember("m1"), await newMember("never")];
      await old.start(former, [former]);
      await old.ctl(former, "put", "key", "value");
      await old.ctl(former, "snapshot", "save", dir.join("backup.db"));
      await old.stop();
      const as = ["--name=m1", `--initial-cluster=${listOf([m1])}`, `--initial-advertise-peer-urls=${m1.peerUrl}`];
      await old.ctl(former, "snapshot", "restore", dir.join("backup.db"), `--data-dir=${dir.join("m1")}`, ...as);
      await old.start(m1, [m1]);
      await writeV2(m1, 1);
      const before = await contentOf(m1.clientUrl);
      await old.ctl(m1, "member", "add", "never", `--peer-urls=${never.peerUrl}`, "--learner");
      await old.stop();

      await using ours = new AsyncDisposableStack();
      expect(await migrate(dir, [m1], ours)).toContain(`${never.peerUrl} has never started and is left out`);
      expect(await contentOf(m1.clientUrl)).toEqual(before);

      // A backup of ours has the v2 keys, and upstream still restores it.
      await runEtcdctl("3.5", [m1.clientUrl], ["snapshot", "save", dir.join("ours.db")]);
      await ours.disposeAsync();
      expect(
        await etcdutl("snapshot", "restore", dir.join("ours.db"), `--data-dir=${dir.join("again")}`, ...as),
      ).toMatchObject({ code: 0 });
      await using _again = await startOurs(dir.join("again"), m1);
      expect(await contentOf(m1.clientUrl)).toEqual(before);
      await old.ctl(former, "snapshot", "restore", dir.join("ours.db"), `--data-dir=${dir.join("back")}`);

      const fromSnapshot = await etcdutl("migrate-from", dir.join("backup.db"), "--data-dir", dir.join("other"));
      expect(fromSnapshot.stderr).toMatch(/^members: former=.*\n.*--initial-cluster\n.*has no v2 keys/m);
    },
  );

  it.skipIf(!server.ok)("is refused with v2 authentication, and with a damaged .snap file", async () => {
    await using dir = await memoryDir("past");
    await using old = new Upstream(version, server, dir, ["--snapshot-count=5"]);
    const m1 = await newMember("m1");
    await old.start(m1, [m1]);
    await writeV2(m1, 1);
    const headers = { "content-type": "application/json" };
    const body = JSON.stringify({ user: "root", password: "secret" });
    await expect
      .poll(async () => (await fetch(`${m1.clientUrl}/v2/auth/users/root`, { method: "PUT", headers, body })).status)
      .toBe(201);
    expect(await v2(m1.clientUrl, "PUT", "auth/enable")).toMatchObject({ status: 200 });
    await old.stop();
    const run = (to: string, ...more: string[]) =>
      etcdutl("migrate-from", dir.join("m1"), "--data-dir", dir.join(to), ...more);
    expect(await run("a")).toMatchObject({ code: 1, stderr: expect.stringContaining("--drop-v2-auth") });
    expect(await run("a", "--drop-v2-auth")).toMatchObject({ code: 0 });

    for (const name of (await readdir(dir.join("m1/member/snap"))).filter((file) => file.endsWith(".snap"))) {
      const path = dir.join("m1/member/snap", name);
      await writeFile(path, (await readFile(path)).fill("x", 100, 110));
    }
    expect(await run("b", "--drop-v2-auth")).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/\.snap is damaged/),
    });
  });
});
