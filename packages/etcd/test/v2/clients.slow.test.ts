import {
  type EtcdVersion,
  eventually,
  runProcess,
  scaled,
  startUpstreamEtcd,
  type UpstreamEtcd,
  upstreamEtcdctl,
  upstreamEtcdServer,
  upstreamPackage,
} from "@keelson/testkit";
import { afterAll, beforeAll, expect, it, type TestContext } from "vitest";
import { Etcd } from "../../src/index.ts";
import { parseRequest, summary } from "./answers.ts";
import { type CurlResponse, curl } from "./curl.ts";

// Programs of etcd 2's time do the same to Debian's etcd 3.5 and to ours, and say the same.

let theirs: UpstreamEtcd;
let ours: Etcd;
let missing = "";

beforeAll(async () => {
  const found = await upstreamEtcdServer("3.5");
  if (!found.ok) {
    missing = found.reason;
    process.stderr.write(`skipped: programs of others against the v2 API: ${missing}\n`);
    return;
  }
  theirs = await startUpstreamEtcd({ version: "3.5", members: 1, flags: ["--enable-v2"] });
  ours = await Etcd.start({ inMemory: true, enableV2: true });
}, scaled(300_000));

afterAll(async () => {
  await ours?.close();
  await theirs?.[Symbol.asyncDispose]();
});

const urls = () => [ours.clientUrls[0] as string, theirs.endpoints[0] as string];

/** Runs the same for both. Indexes go on from test to test, and stay alike. */
async function both<T>({ skip }: TestContext, run: (url: string) => Promise<T>): Promise<[ours: T, upstream: T]> {
  if (missing !== "") skip(missing);
  return (await Promise.all(urls().map(run))) as [T, T];
}

const ETCDCTL = [
  "set /ctl/a 1",
  "get /ctl/a",
  "-o extended get /ctl/a",
  "-o json get /ctl/a",
  "mk /ctl/a 2",
  "mk /ctl/b 2",
  "update /ctl/a 3",
  "update /ctl/none 3",
  "mkdir /ctl/dir",
  "setdir /ctl/dir2 --ttl 1000",
  "mk --in-order /ctl/queue x",
  "ls --sort -r -p /ctl",
  "set /ctl/a 5 --swap-with-value 3",
  "set /ctl/a 6 --swap-with-value 3",
  "watch --after-index 3 /ctl/a",
  "rmdir /ctl/dir",
  "rm /ctl/a",
  "rm /ctl/queue",
  "rm -r /ctl",
  "ls /ctl",
  "cluster-health",
  "user list",
  "role list",
];

it.for<EtcdVersion>(["3.4", "3.5"])("etcdctl %s with ETCDCTL_API=2", async (version, context) => {
  const [own, upstream] = await both(context, async (url) => {
    const client = await upstreamEtcdctl(version);
    if (!client.ok) return context.skip(client.reason);
    let transcript = "";
    for (const line of ETCDCTL) {
      const env = { ...client.env, ETCDCTL_API: "2", ETCDCTL_ENDPOINTS: url };
      const { code, stdout, stderr } = await runProcess(client.binary("etcdctl"), line.split(" "), { env });
      transcript += `$ etcdctl ${line}\n${stdout}${stderr}[${code}]\n`;
    }
    return transcript.replaceAll(/member \w+ is|http:\S+/g, "…");
  });
  expect(own).toBe(upstream);
  expect(own).toContain("cluster is healthy");
});

const PYTHON = `
import etcd, sys, threading
host, port = sys.argv[1].split(":")
c = etcd.Client(host=host, port=int(port), allow_reconnect=True)
show = lambda r: print(r.action, r.key, r.value, r.dir, r.createdIndex, r.modifiedIndex, r.newKey)
show(c.write("/py/a", "ü <&>", ttl=1000))
show(c.read("/py/a"))
show(c.write("/py/q", "one", append=True))
show(c.write("/py/a", "two", prevExist=True))
show(c.test_and_set("/py/a", "three", "two"))
show(c.refresh("/py/a", 2000))
r = c.read("/py/a"); r.value = "four"; show(c.update(r))
for e in [lambda: c.test_and_set("/py/a", "x", "two"), lambda: c.read("/py/none"), lambda: c.delete("/py"), lambda: c.write("/py/a/b", 1)]:
    try: e()
    except etcd.EtcdException as error: print(type(error).__name__, error)
print(sorted(leaf.key for leaf in c.read("/py", recursive=True, sorted=True).leaves))
show(c.watch("/py/a", index=c.read("/py/a").modifiedIndex))
threading.Timer(0.2, lambda: c.write("/py/later", "x")).start()
show(c.watch("/py", recursive=True, timeout=20))
lock = etcd.Lock(c, "py"); print(lock.acquire(blocking=True, lock_ttl=60), lock.is_acquired); lock.release()
show(c.delete("/py", recursive=True))
print(len(c.machines), len(c.members), c.leader["name"] != "", c.stats["state"], c.leader_stats["followers"])
`;

it("python3-etcd", async (context) => {
  const names = ["python3-etcd", "python3-urllib3", "python3-dnspython", "python3-six"];
  const packages = [];
  for (const name of names) packages.push(await upstreamPackage(name, "bookworm"));
  const paths = packages.map((p) => (p.ok ? `${p.dir}/usr/lib/python3/dist-packages` : context.skip(p.reason)));
  const [own, upstream] = await both(context, async (url) => {
    const env = { ...process.env, PYTHONPATH: paths.join(":"), PYTHONIOENCODING: "utf-8" };
    return runProcess("/usr/bin/python3", ["-W", "ignore", "-c", PYTHON, new URL(url).host], { env });
  });
  expect(own).toEqual(upstream);
  expect(own).toMatchObject({ code: 0, stderr: "" });
});

const HOLD = (holders: string) => encodeURIComponent(`{"semaphore":0,"max":1,"holders":${holders}}`);
const FLEET = "/_coreos.com/fleet";

/** What the programs of CoreOS send. `$` is the index of the node in the answer before. */
const COREOS: readonly (readonly [title: string, requests: readonly string[]])[] = [
  [
    "locksmith's semaphore",
    ["", "/groups/a%252Fb"].flatMap((group) => {
      const key = `/coreos.com/updateengine/rebootlock${group}/semaphore`;
      return [
        `PUT ${key}?prevExist=false value=${encodeURIComponent('{"semaphore":1,"max":1,"holders":null}')}`,
        `PUT ${key}?prevExist=false value=again`,
        `GET ${key}`,
        `PUT ${key}?prevIndex=$ value=${HOLD('["one"]')}`,
        `PUT ${key}?prevIndex=5 value=${HOLD('["two"]')}`,
        `GET ${key}`,
        `PUT ${key}?prevIndex=$ value=${HOLD("[]")}`,
      ];
    }),
  ],
  [
    "fleet's registry",
    [
      `PUT ${FLEET}/lease/engine-leader?prevExist=false value=%7B%22MachineID%22%3A%22m1%22%7D&ttl=1000`,
      `PUT ${FLEET}/lease/engine-leader?prevIndex=$ value=%7B%22MachineID%22%3A%22m1%22%7D&ttl=1000`,
      `DELETE ${FLEET}/lease/engine-leader?prevIndex=$`,
      `GET ${FLEET}/engine/version?quorum=true`,
      `PUT ${FLEET}/engine/version?prevExist=false value=0`,
      `PUT ${FLEET}/engine/version?prevValue=0 value=1`,
      `PUT ${FLEET}/machines/m1/object?prevExist=true value=%7B%7D&ttl=1000`,
      `PUT ${FLEET}/machines/m1/object?prevExist=false value=%7B%7D&ttl=1000`,
      `PUT ${FLEET}/machines/m1/object?prevExist=true value=%7B%7D&ttl=1000`,
      `PUT ${FLEET}/unit/0a4d?prevExist=false value=%7B%22Raw%22%3A%22%5BService%5D%22%7D`,
      `PUT ${FLEET}/job/web.service/object?prevExist=false value=%7B%22Name%22%3A%22web.service%22%7D`,
      `PUT ${FLEET}/job/web.service/target-state value=launched`,
      `PUT ${FLEET}/job/web.service/target?prevExist=false value=m1`,
      `PUT ${FLEET}/job/web.service/job-state value=m1&ttl=1000`,
      `PUT ${FLEET}/states/web.service/m1 value=%7B%22loadState%22%3A%22loaded%22%7D&ttl=1000`,
      `GET ${FLEET}/job?recursive=true&sorted=true&quorum=true`,
      `GET ${FLEET}/states?recursive=true&sorted=true`,
      `GET ${FLEET}/machines?recursive=true&sorted=true`,
      `DELETE ${FLEET}/job/web.service/target?prevValue=m1`,
      `DELETE ${FLEET}/job/web.service?recursive=true`,
      `GET ${FLEET}/job/web.service/object`,
    ],
  ],
];

it.for(COREOS)("%s", async ([, requests], context) => {
  const [own, upstream] = await both(context, async (url) => {
    const answers: string[] = [];
    let index = "0";
    for (const request of requests) {
      const [answer] = await curl(url, [parseRequest(request.replace("$", index))]);
      index = /"modifiedIndex":(\d+)/.exec(answer?.body ?? "")?.[1] ?? index;
      answers.push(`${request}: ${summary(answer as CurlResponse)}`);
    }
    return answers;
  });
  expect(own).toEqual(upstream);
  expect(own.filter((line) => / 20[01] /.test(line)).length).toBeGreaterThan(requests.length / 2);
});

it("fleet's watch receives the jobs below its hidden prefix", async (context) => {
  const [own, upstream] = await both(context, async (url) => {
    const watch = await fetch(`${url}/v2/keys${FLEET}/job?wait=true&recursive=true`);
    await curl(url, [parseRequest(`PUT ${FLEET}/job/db.service/target-state value=loaded`)]);
    return watch.text();
  });
  expect(own).toBe(upstream);
  expect(own).toContain("/job/db.service/target-state");
  await eventually(() => ours.server.v2?.watchers.size === 0);
});
