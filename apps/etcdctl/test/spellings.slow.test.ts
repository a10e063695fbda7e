import {
  freePort,
  runEtcdctl,
  runProcess,
  startUpstreamEtcd,
  type UpstreamEtcd,
  upstreamEtcdctl,
} from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { run } from "../src/cli.ts";
import { captureIo } from "./capture-io.ts";
import { upstreamMissing } from "./upstream.ts";

/** Read-only commands in the spellings of scripts; `{live}` is the endpoint, nothing listens at `{dead}`. */
const LINES = [
  "get k -w json",
  "get k -wjson",
  "get k -w=json",
  "get k --write-out json",
  "get k --write-out=json",
  "-w=json get k",
  "--write-out json get k --hex",
  "--rev=2 get k",
  "--rev 2 get k",
  "--prefix get k",
  "--prefix=true get k",
  "get --rev 0x2 k",
  "get --limit=01 --prefix k",
  "get --limit=08 --prefix k",
  "get --limit=0_1 --prefix k",
  "get --limit=-9223372036854775809 k",
  "get k --keys-only=false",
  "get k --keys-only=T",
  "get k --keys-only=maybe",
  "get k --keys-only false",
  "get -- k",
  "get -- -dash",
  "get k --rev=-1",
  "get k --rev -1",
  "get -dash",
  "get k -5",
  "get k --nosuch",
  "get k --nosuch=1",
  "get k -q",
  "get k -wq",
  "get k -w",
  "get k --rev",
  "get k ---rev",
  "get k --=x",
  "get k --rev=x",
  "nosuch k",
  "--nosuch get k",
  "ge k",
  "mem li -wjson",
  "member -w json list",
  "-w json member list",
  "lease -w json list",
  "--endpoints {dead},{live} get k",
  "--endpoints {dead} --endpoints {live} get k",
  "get k --endpoints={live}",
  '--endpoints "{live}" get k',
  '--endpoints "{live} get k',
  '--endpoints a"b get k',
  "get k --command-timeout=.5m",
  "get k --command-timeout=1m1s",
  "get k --command-timeout=1000h --dial-timeout=1000h --keepalive-time=1000h --keepalive-timeout=1000h",
  "get k --command-timeout=5",
  "get k --command-timeout=x",
  "get k --dial-timeout=1e3s",
  "txn --interactive=false",
  "txn -i=false",
  "txn -i",
  "txn x",
];

describe.skipIf(upstreamMissing !== undefined)("spellings of flags on one etcd 3.5", () => {
  let etcd: UpstreamEtcd;
  let dead: string;
  beforeAll(async () => {
    dead = `127.0.0.1:${await freePort()}`;
    etcd = await startUpstreamEtcd({ version: "3.5", members: 1 });
    for (const key of ["k", "k2", "-dash"]) await runEtcdctl("3.5", etcd.endpoints, ["put", "--", key, "v"]);
  });
  afterAll(() => etcd?.[Symbol.asyncDispose]());

  const input = "\n\nget k\n\n";
  const outcome = (code: number | null, stdout: string, stderr: string) => ({
    code,
    stdout: code === 0 ? stdout : "",
    error: /^Error: .*/m.exec(stderr)?.[0] ?? "",
  });
  const theirs = async (version: "3.4" | "3.5", args: readonly string[]) => {
    const client = await upstreamEtcdctl(version);
    if (!client.ok) throw new Error(client.reason);
    const env = { ...client.env, ETCDCTL_API: "3" };
    const { code, stdout, stderr } = await runProcess(client.binary("etcdctl"), args, { env, input });
    return outcome(code, stdout, stderr);
  };
  const ours = async (args: readonly string[]) => {
    const captured = captureIo(input);
    const code = await run(args, captured.io);
    const { stdout, stderr } = captured.result();
    return outcome(code, stdout, stderr);
  };

  it.each(LINES)("%s", async (line) => {
    const [endpoint = ""] = etcd.endpoints;
    const words = line.replace("{dead}", dead).replace("{live}", endpoint).split(" ");
    const args = line.includes("--endpoints") ? words : [`--endpoints=${endpoint}`, ...words];
    const plain = (result: ReturnType<typeof outcome>) => ({
      ...result,
      stdout: result.stdout.replace(/took = .*/, ""),
    });
    const got = plain(await ours(args));
    expect(got).toEqual(plain(await theirs("3.5", args)));
    expect(got).toEqual(plain(await theirs("3.4", args)));
  });
});
