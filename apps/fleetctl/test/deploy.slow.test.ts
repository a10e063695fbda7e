// fleetctl against a fleetd with services and the embedded unit manager, in one process.
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { Readable } from "node:stream";
import { setTimeout as delay } from "node:timers/promises";
import { decodeText } from "@keelson/cli";
import { readDefinitions } from "@keelson/deploy";
import { Fleetd, MemoryAgentMemory, MemoryEtcd, MemoryStore } from "@keelson/fleet/testing";
import { run } from "@keelson/host/command";
import { ignoreMissing } from "@keelson/host/optional";
import { EmbeddedUnitManager } from "@keelson/linux";
import { SystemClock } from "@keelson/log/system";
import { EmbeddedProxyServer } from "@keelson/proxy/embedded";
import { readQuadletFiles } from "@keelson/quadlet";
import { openServices } from "@keelson/services";
import { eventually, scaled, type TempDir, tempDir, upstreamPackage } from "@keelson/testkit";
import { silentLogger } from "@keelson/types";
import { formatOptions } from "@keelson/unit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { Io } from "../src/io.ts";
import { runProgram } from "../src/program.ts";

const age = await upstreamPackage("age", "bookworm");
if (!age.ok) process.stdout.write(`skipped: Debian's age: ${age.reason}\n`);

const UNIT = "[Service]\nExecStart=/bin/sleep 1000\n";
const CONTAINER = "[Container]\nImage=localhost/web:1\n";
const clock = new SystemClock();
const etcd = new MemoryEtcd(clock);
let directory: TempDir;
let machine: AsyncDisposableStack | undefined;
let [endpoint, machines] = ["", 0];

/** Starts a machine with a new id and a new disk, in place of the previous one. */
async function replaceMachine(): Promise<void> {
  await machine?.disposeAsync();
  machine = new AsyncDisposableStack();
  const id = `m${++machines}`;
  const [stateDirectory, proxySocket] = [directory.join(id), directory.join(`${id}.sock`)];
  const manager = machine.use(await EmbeddedUnitManager.open({ directory: stateDirectory }));
  machine.use(await EmbeddedProxyServer.open(proxySocket, `${stateDirectory}/run`));
  const fleetd = await Fleetd.start({
    store: new MemoryStore(etcd),
    manager,
    memory: new MemoryAgentMemory(id),
    clock,
    logger: silentLogger,
    machine: { id },
    ttlMs: 60_000,
    listen: ["http://127.0.0.1:0"],
    openServices: (context) => openServices(context, { stateDirectory, proxySocket }),
  });
  machine.defer(() => fleetd.stop({ drain: true }));
  [endpoint = ""] = fleetd.urls;
  await eventually(() => fleetd.engine.isLeader && fleetd.agent.isReady);
}

async function write(files: Readonly<Record<string, string | Uint8Array>>): Promise<void> {
  for (const [name, content] of Object.entries(files)) {
    await mkdir(dirname(name), { recursive: true });
    await writeFile(name, content);
  }
}

function ioOf(output: string[], input = ""): Io {
  return {
    out: (text) => void output.push(text),
    err: (line) => void output.push(`${line}\n`),
    isWatched: false,
    readFile: (path) => readFile(path).then((bytes) => decodeText(bytes, path), ignoreMissing),
    quadletFiles: (path) => readQuadletFiles([path], { isRecursive: false, onError: () => {} }),
    input: () => Readable.from([Buffer.from(input)]),
    sleep: (ms) => delay(ms / 5),
    nowMs: () => performance.now(),
    signal: new AbortController().signal,
  };
}

/** Returns the exit code and all output, such as `1: …`. */
async function fleetctl(line: string, input?: string): Promise<string> {
  const output: string[] = [];
  return `${await runProgram(line.split(" "), { FLEETCTL_ENDPOINT: endpoint }, ioOf(output, input))}: ${output.join("")}`;
}

beforeAll(async () => {
  directory = await tempDir("deploy");
  process.chdir(directory.path);
  await replaceMachine();
});
afterAll(async () => {
  await machine?.disposeAsync();
  process.chdir("/");
  await directory[Symbol.asyncDispose]();
});

describe("bad input changes nothing and names its place", () => {
  const fleet = (lines: string) => `${UNIT}[X-Fleet]\n${lines}\n`;
  const many = (count: number, line: (i: number) => string) => Array.from({ length: count }, (_, i) => line(i + 1));
  beforeAll(() =>
    write({
      "other.service": `${fleet("Port=80/http\nHost=a.example\nListen=25:80")}[Unit]\nAfter=bad.service\n`,
      big: Buffer.alloc((1 << 20) + 1),
      "export.env": "A=1\nexport PASSWORD=hidden\n",
    }),
  );

  it.each([
    [fleet("Replica=3\nProt=80"), /4: Replica=3 has an unknown key; did you mean Replicas\?\nbad.service:5: Prot=80/],
    [fleet("Replicas=256"), /4: Replicas=256 is not a number from 0 to 255/],
    [fleet("Replicas=2 # two"), /4: .* a comment needs a line of its own/],
    [`${UNIT}Replicas=2`, /3: Replicas=2 belongs in the section \[X-Fleet\]/],
    [`${UNIT}[x-fleet]\nReplicas=2`, /3: \[x-fleet\] is spelled/],
    [fleet("Port=53/udp"), /4: .* for UDP use PublishPort=/],
    [fleet(many(17, (i) => `Port=${i}`).join("\n")), /20: Port=17 is one too many/],
    [fleet("Host=b.example"), /4: Host= needs an HTTP port/],
    [fleet("Port=80/http\nHost=https://b.example"), /5: .* without scheme and port/],
    [fleet("Port=80/http\nHost=A.example."), /5: Host=a.example conflicts with the service other/],
    [fleet("Port=80/http\nHealthPath=/up \\\n  server evil"), /5: HealthPath=.* is not a path/],
    [fleet("Port=81\nListen=25:81"), /5: Listen=25 conflicts with the service other/],
    [fleet("Schedule=@daily"), /4: Schedule= needs Type=oneshot/],
    [`${fleet("Schedule=0 3 * * * Mars/Base")}[Service]\nType=oneshot`, /4: Schedule= is invalid/],
    [fleet("Schedule=*-*-* 03:00"), /4: .* the fields of cron/],
    [`${fleet("Replicas=2")}[Service]\nType=oneshot`, /4: Replicas= cannot be used in a job/],
    [fleet("Reserve=512M"), /4: .* such as memory=512M/],
    [fleet("AtMostOnce=2s"), /4: .* from 6s to 1h/],
    [fleet("AtMostOnce=yes"), /4: AtMostOnce= needs machines with systemd/],
    [fleet("Alias=other"), /4: Alias=other conflicts/],
    [fleet("Port=80/http\nCertificate=tls"), /5: Certificate=tls does not exist/],
    [fleet("MachineOf=db.service"), /4: .* cannot be used in a service/],
    [fleet("MachineMetadata=disk=ssd"), /4: MachineMetadata= fits no machine/],
    [`${UNIT}[Unit]\nAfter=other.service`, /8: After= has a cycle among bad, other/],
    [`${UNIT}LoadCredential=token`, /3: the secret token does not exist: fleetctl secret set token/],
    [`${UNIT}EnvironmentFile=none.env`, /3: .* none.env does not exist/],
    [`${UNIT}LoadCredential=a:./big`, /3: .* at most 1 MiB/],
    [`${CONTAINER}Volume=./none.conf:/a`, /3: .* none.conf does not exist/],
    [`${CONTAINER}EnvironmentFile=export.env`, /3: .* export.env:2 is not NAME=VALUE(?!.*hidden)/],
    [`[X-Fleet]\nReplicas=2\n${CONTAINER}Imgae=x`, /5: Imgae=/],
    [`${CONTAINER}Pod=a.pod`, /3: .* use fleetctl start/],
  ])("%j", async (text, message) => {
    const [{ revision }, name] = [etcd, text.includes("[Container]") ? "bad.container" : "bad.service"];
    await write({ [name]: text });
    expect(await fleetctl(`deploy other.service ${name}`)).toMatch(
      new RegExp(`^1: (?:Error: )?(?:bad|other)\\.\\w+:${message.source}`),
    );
    expect(etcd.revision).toBe(revision);
  });

  it("and neither does a dry run", async () => {
    const { revision } = etcd;
    expect(await fleetctl("deploy --dry-run other.service")).toMatch(
      /^0: other: revision 1: created\n.*nothing was changed/s,
    );
    expect(etcd.revision).toBe(revision);
  });
});

describe("a project", () => {
  const define = (command: string, fleet = "") =>
    `[Service]\nExecStart=${command}\n[X-Fleet]\nProject=wiki\nMinReadySec=0\n${fleet}\n`;
  const site = (fleet: string) =>
    define("/bin/true", `Replicas=0\nPort=auto/http\nHost=wiki.test wiki.test/admin\n${fleet}`);
  const LOGIN = `BasicAuth=wiki.test/admin owner:{SHA}${"a".repeat(27)}=`;

  it("shows who can reach it, warns when it becomes public, and is closed again by a rollback", async () => {
    await write({ "site.service": site(`AllowIP=wiki.test 192.0.2.0/24\n${LOGIN}`) });
    const table =
      /HOST +SERVICE +LOGIN +ADDRESSES\nwiki.test +wiki-site +not needed +192.0.2.0\/24\nwiki.test\/admin +wiki-site +owner +192.0.2.0\/24\n/;
    expect(await fleetctl("deploy --dry-run site.service")).toMatch(table);
    expect(await fleetctl("deploy site.service")).toMatch(/^0: /);
    await write({ "site.service": site(LOGIN) });
    expect(await fleetctl("deploy site.service")).toMatch(/^0: .*WARNING: wiki.test BECOMES PUBLIC/s);
    expect(await fleetctl("rollback wiki")).toMatch(/^0: .*wiki-site: rollback to release 1/s);
    for (const name of ["wiki", "wiki-site"]) expect(await fleetctl(`status ${name}`)).toMatch(table);
  });

  it("reverts an atomic deploy whose replica crashes after its rollout", async () => {
    await write({ "worker.service": define("/bin/sleep 1000") });
    expect(await fleetctl("deploy worker.service")).toMatch(/^0: /);
    await write({
      "worker.service": define(`/bin/sh -c 'until [ -e ${directory.join("crash")} ]; do sleep 0.2; done; exit 7'`),
    });
    const deploying = fleetctl("deploy --atomic worker.service");
    await expect.poll(() => fleetctl("status wiki-worker")).toContain("waiting for 45 s without a crash");
    await write({ crash: "" });
    expect(await deploying).toMatch(
      /^1: .*revision 2 failed: wiki-worker@1 on m1 exited with status 7.*revision 1 serves/s,
    );
    expect(await fleetctl("history wiki")).toMatch(/\n4 .* wiki-worker +1 +current .*\n5 .* wiki-worker +2 +failed /);
    expect(await fleetctl("destroy wiki-site wiki-worker")).toMatch(/^0: /);
  });
});

it("gives advice once, from any directory, and all of it in a dry run", async () => {
  const define = (fleet: string) => `${UNIT}[X-Fleet]\nReplicas=0\n${fleet}\n`;
  const ADVICE = "blog: Alias= has no effect";
  await write({ "blog.service": define("Alias=journal") });
  expect(await fleetctl("deploy --dry-run blog.service")).toContain(ADVICE);
  expect(await fleetctl("deploy blog.service")).toContain(ADVICE);
  await write({ "clone/blog.service": define("Alias=diary") });
  expect(await fleetctl("deploy clone/blog.service")).not.toContain(ADVICE);
  expect(await fleetctl("deploy --dry-run clone/blog.service")).toContain(`blog: unchanged\n${ADVICE}`);
  expect(await fleetctl("destroy blog")).toMatch(/^0: /);
});

describe("a .container file", () => {
  const read = async (path: string) =>
    (
      await readDefinitions({ ...ioOf([]), warn: () => {} }, [path], {
        existing: [{ name: "db", history: [] }],
        image: undefined,
        isResolving: true,
      })
    ).definitions[0];
  const TEXT = `[Unit]\nRequires=db.service\n${CONTAINER}ContainerName=front\nNetwork=app.network\nEnvironment=B=own\nEnvironmentFile=app.env\n[X-Fleet]\nPort=8080/HTTP, 9000\nHost=Bücher.example/api/\n`;

  it("gives the same service with a BOM and CRLF, and keeps variables out of the unit", async () => {
    await write({ "app.container": TEXT, "app.env": "A=hidden\nB=2\n" });
    const plain = await read("app.container");
    await write({ "app.container": `\uFEFF${TEXT.replaceAll("\n", "\r\n")}`, "app.env": "\uFEFFA=hidden\r\nB=2" });
    expect(await read("app.container")).toEqual(plain);
    expect(plain).toMatchObject({
      after: ["db"],
      settings: { aliases: ["front"], hosts: [{ host: "xn--bcher-kva.example", prefix: "/api" }] },
    });
    expect(formatOptions(plain?.options ?? [])).toContain("target=A");
    expect(formatOptions(plain?.options ?? [])).not.toMatch(/hidden|db\.service|target=B/);
  });

  it("may have capitals in its name, and that name in a path", async () => {
    await write({
      "myApp.container": `[Unit]\nAfter=DB.service\n${CONTAINER}EnvironmentFile=./%N.env\n`,
      "myApp.env": "A=1",
    });
    expect(await read("myApp.container")).toMatchObject({ name: "myapp", after: ["db"] });
  });

  it("has its drop-ins, whose errors name them", async () => {
    await write({ "app.container.d/10.conf": "[X-Fleet]\nReplicas=4\n" });
    expect((await read("app.container"))?.settings.replicas).toBe(4);
    await write({ "app.container.d/20.conf": "[Container]\nUser=\nMemory=lots\n" });
    await expect(read("app.container")).rejects.toThrow(/^app.container.d\/20.conf:3: Memory=/);
  });
});

it("prints the files of a Compose project, and reports the errors of both steps together", async () => {
  await write({
    "Shop/compose.yaml": "services:\n  web:\n    image: localhost/web\n",
    "Shop/compose.override.yaml": "services: {web: {user: ann}}",
  });
  expect(await fleetctl("deploy --print Shop")).toMatch(
    /^0: Reading .*override.yaml\n# web.container\n.*User=ann\n.*Project=shop\n/s,
  );
  await write({
    "Shop/compose.yaml":
      "services:\n  web:\n    image: localhost/web\n    volumes: [./a.conf:/a]\n    gpus: all\n    x-fleet: {Hots: a}\n    stop_signal: NO",
  });
  expect((await fleetctl("deploy Shop")).match(/(?<=^(?:1: )?Shop\/compose.yaml:)\d+/gm)).toEqual(["4", "5", "6", "7"]);
});

it("activates a service of another profile when it is named, with what it requires", async () => {
  await write({
    "tools.yaml": `services:
  setup: {image: a, profiles: [tools], depends_on: {db: {condition: service_started}, debug: {required: false}}}
  db: {image: a, profiles: [tools]}
  debug: {image: a, profiles: [tools]}`,
  });
  const printed = await fleetctl("deploy --print --service setup tools.yaml");
  expect(printed.match(/\w+(?=\.container)/g)).toEqual(["setup", "db"]);
});

it("destroys a project by the path of its directory, but not by its name", async () => {
  await write({
    "blog/compose.yaml": "services: {idle: {image: a}}",
    "idle.service": "[Service]\nExecStart=/bin/sleep 600\n[X-Fleet]\nProject=blog\n",
  });
  expect(await fleetctl("deploy --no-block idle.service")).toMatch(/^0: /);
  expect(await fleetctl("destroy blog")).toMatch(/^1: blog is a project: .* fleetctl destroy blog-idle/);
  expect(await fleetctl("destroy ./blog")).toBe("0: Destroyed blog-idle\n");
});

describe("in the directory of a project", () => {
  const talker = (text: string, more = "") =>
    `[Service]\nExecStart=/bin/sh -c 'echo ${text} one; echo ${text} two; exec sleep 600'\n[X-Fleet]\nMinReadySec=0\n${more}`;
  const atTerminal = async (line: string) => {
    const output: string[] = [];
    const code = await runProgram(
      line.split(" "),
      { FLEETCTL_ENDPOINT: endpoint },
      { ...ioOf(output), isWatched: true },
    );
    return `${code}: ${output.join("")}`;
  };
  beforeAll(async () => {
    await write({
      "zoo/db.service": talker("db", "Project=zoo"),
      "zoo/web.service": talker("web", "Project=zoo\nReplicas=2\n[Unit]\nAfter=db.service"),
      "zoo/new.service": talker("new", "Project=zoo"),
      "other/db.service": talker("other"),
      "checkout/compose.yaml": "name: $NAME\nservices: {web: {imagee: a}}",
      "checkout/.env": "NAME=zoo",
    });
    process.chdir("checkout");
    await fleetctl("deploy ../zoo/db.service ../zoo/web.service");
  }, scaled(30_000));
  afterAll(async () => {
    process.chdir("..");
    await fleetctl("destroy zoo-db zoo-web zoo-new db");
  }, scaled(30_000));

  it("lists, completes and suggests names", async () => {
    expect(await fleetctl("ps -q")).toBe("0: zoo-db@1\nzoo-web@1\nzoo-web@2\n");
    expect(await fleetctl("ps web@2")).toMatch(/^0: NAME.*\nzoo-web@2 +- +web +m1 +ready +-\n$/);
    expect(await fleetctl("__complete project service")).toBe("0: zoo\ndb\nzoo-db\nweb\nzoo-web\n");
    for (const command of ["restart", "logs", "ps", "history", "events", "status", "journal", "why", "run"])
      expect(await fleetctl(`${command} wep`)).toMatch(/^1: .*did you mean web\?/is);
    expect(await fleetctl("stop wep")).toBe("0: Units not found in registry\n(Did you mean web?)\n");
    expect(await fleetctl("destroy web")).toBe("1: nothing was destroyed, because destroy needs full names: zoo-web\n");
  });

  it("prints the logs of all replicas", async () => {
    await expect
      .poll(() => fleetctl("logs"))
      .toMatch(/^0: db@1 {3}\| db one\ndb@1 {3}\| db two\n(?:web@\d {2}\| web \w+\n){4}$/);
    expect(await fleetctl("logs --tail 1 --no-log-prefix")).toBe("0: db two\nweb two\nweb two\n");
    expect(await fleetctl("logs -t -n 1 --index 2 web")).toMatch(/^0: web@2 {2}\| 20[\d-]+T[\d:]+\.\d{9}Z web two\n$/);
    expect(await fleetctl("logs --until 1h")).toBe("0: ");
    expect(await fleetctl("journal --output cat --grep db.two zoo")).toBe("0: zoo-db@1 | db two\n");
  });

  it(
    "stops and starts the project, and follows its logs through that and into a new service",
    async () => {
      const [output, interrupted] = [[] as string[], new AbortController()];
      const io = { ...ioOf(output), signal: interrupted.signal };
      const following = runProgram(["logs", "-f", "--no-log-prefix"], { FLEETCTL_ENDPOINT: endpoint }, io);
      await expect.poll(() => output.length).toBe(6);
      expect(await fleetctl("stop")).toMatch(/^0: (?:zoo-\w+: stopped .*\n){2}$/);
      expect(await fleetctl("list-services --no-legend --fields state")).toBe("0: stopped\nstopped\n");
      expect(await fleetctl("status web")).toMatch(/^0: .*stopped, revision 1.*brings back 2/s);
      expect(await fleetctl("ps --services")).toBe("0: ");
      expect(await fleetctl("scale web=1")).toContain("zoo-web: stays stopped");
      expect(await fleetctl("start web")).toMatch(/^0: (?=.*zoo-db: 1 of 1 ready).*zoo-web: 1 of 1 ready/s);
      expect(await fleetctl("deploy ../zoo/new.service")).toMatch(/^0: /);
      await expect.poll(() => output.slice(6).join("")).toBe("db one\ndb two\nweb one\nweb two\nnew one\nnew two\n");
      interrupted.abort();
      expect(await following).toBe(0);
    },
    scaled(30_000),
  );

  it("keeps the meaning of a full name in a script, and lets a person choose", async () => {
    expect(await fleetctl("deploy ../other/db.service")).toMatch(/^0: /);
    expect(await fleetctl("ps -q db")).toMatch(/^0: WARNING: db means the service db.*write zoo-db.\ndb@1\n$/);
    expect(await atTerminal("stop db")).toMatch(/^1: db has two meanings here.*write zoo-db.*write db.service/);
    expect(await fleetctl("ps -q -p zoo db")).toBe("0: zoo-db@1\n");
  });

  it("needs a readable Compose file only for short names", async () => {
    await write({ "compose.yaml": "services: [" });
    expect(await fleetctl("ps -q zoo-web db")).toBe("0: zoo-web@1\ndb@1\n");
    expect(await fleetctl("logs web")).toMatch(/^1: .*did you mean zoo-web.*\n.*directory is unknown: compose.yaml:1/);
  });
});

it("runs a job at its deploy and by hand, and keeps its lines and results", async () => {
  await write({
    "count.service": `[Service]\nType=oneshot\nWorkingDirectory=${directory.path}\nExecStart=/bin/sh -c 'echo >>runs; n=$$(wc -l <runs); echo Run $$n; test $$n -lt 3 || exit 9'`,
  });
  expect(await fleetctl("deploy count.service")).toMatch(/^0: .*revision 1 has run on m1/s);
  expect(await fleetctl("run count")).toBe("0: Run 2\n");
  expect(await fleetctl("run count")).toBe("9: Run 3\ncount: run 3 on m1 exited with status 9\n");
  expect(await fleetctl("journal --since 1h --grep ^run.[13] --output cat cou*")).toBe(
    "0: count@1 | Run 1\ncount@1 | Run 3\n",
  );
  expect(await fleetctl("history count")).toMatch(/deploy .*succeeded\n.*manual .*succeeded\n.*status 9\n$/);
  expect(await fleetctl("destroy count")).toBe("0: Destroyed count\n");
});

// Each test goes on with the cluster of the previous one.
describe("a service with a secret", () => {
  const shows = (value: string) =>
    expect.poll(() => fleetctl("journal --output cat show")).toContain(`show@1 | is ${value}`);

  it("gets it, and returns to the old value when the new one fails", async () => {
    await write({
      "show.service": `[Service]\nLoadCredential=token\nExecStart=/bin/sh -ec 'v=$$(cat $$CREDENTIALS_DIRECTORY/token); echo is $$v; test $$v != bad; exec sleep 1000'\n`,
    });
    expect(await fleetctl("secret set token", "first-value")).toBe("0: secret token is set\n");
    expect(await fleetctl("deploy show.service")).toMatch(/^0: .*1 of 1 ready/s);
    expect(await fleetctl("secret set token", "bad")).toMatch(
      /^1: .*show@1 on m1 exited with status 1.*is bad.*revision 1 serves/s,
    );
    expect(await fleetctl("secret list")).toContain("an earlier value is still used by show");
    expect(await fleetctl("secret set token", "first-value")).toBe("0: secret token is set\n");
    expect(await fleetctl("deploy show.service")).toBe("0: show: unchanged\n");
    expect(await fleetctl("status show")).not.toContain("Failure");
  });

  it.each([
    "secret rm token",
    "unload show",
    "stop show@1",
    "destroy show@1",
    "start show.service",
    "rollback show",
    "rollback show 9",
    "scale show=x",
  ])("refuses %s", async (line) => {
    const { revision } = etcd;
    expect(await fleetctl(line)).toMatch(/^1: .*show/);
    expect(etcd.revision).toBe(revision);
  });

  it.skipIf(!age.ok)("has it in etcd only as a file that Debian's age opens", async () => {
    await write({ "cluster.key": (await fleetctl("secret export-key")).slice(3) });
    const { entries } = etcd.read([{ prefix: "" }]);
    expect(entries.map(({ value }) => value).join()).not.toMatch(/first-value|AGE-SECRET-KEY|PRIVATE KEY/);
    const files = entries.filter(({ key }) => key.includes("-data/files/"));
    const opened = await Promise.all(
      files.map(({ value }) =>
        run([age.ok ? age.binary("age") : "", "--decrypt", "--identity=cluster.key"], { input: value }),
      ),
    );
    expect(opened.map(({ stdout }) => stdout)).toContain("first-value");
  });

  it("waits on a new machine until the present key is imported", async () => {
    await write({ "old.key": (await fleetctl("secret export-key")).slice(3) });
    await fleetctl("secret rekey");
    await write({ "new.key": (await fleetctl("secret export-key")).slice(3).replaceAll("\n", "\r\n") });
    await replaceMachine();
    await expect.poll(() => fleetctl("status show")).toMatch(/^3: .*import-key.*it waits for the secret token/s);
    expect(await fleetctl("secret import-key old.key")).toMatch(/^1: .*lacks the key/);
    expect(await fleetctl("secret import-key new.key")).toMatch(/^0: /);
    await shows("first-value");
  });

  it("names the secrets to set again when the key is lost", async () => {
    await replaceMachine();
    expect(await fleetctl("secret rekey")).toMatch(/^1: .*--forget/);
    expect(await fleetctl("secret rekey --forget")).toMatch(/token .* its key is lost/);
    await fleetctl("secret set --no-block token", "again");
    await shows("again");
    expect(await fleetctl("destroy show")).toBe("0: Destroyed show\n");
    // Only the record of its project stays, which keeps its name and its log from other projects.
    const left = etcd.read([{ prefix: "" }]).entries.flatMap(({ key }) => (key.includes("show") ? key : []));
    expect(left).toEqual(["/_coreos.com/fleet/services/owner/show"]);
  });
});

it("reads the files in COMPOSE_FILE instead of the override file, and names them", async () => {
  const stage = (user: string) => `services: {db: {image: db, user: ${user}}}`;
  await write({
    "stages/compose.yaml": stage("base"),
    "stages/compose.override.yaml": stage("development"),
    "stages/prod.yaml": stage("production"),
    "stages/.env": "COMPOSE_FILE=compose.yaml:prod.yaml",
  });
  expect(await fleetctl("deploy --print stages")).toMatch(
    /^0: Reading stages\/compose.yaml, stages\/prod.yaml\n.*User=production/s,
  );
  expect(await fleetctl("deploy --print stages/compose.yaml")).toMatch(
    /^0: WARNING: stages\/prod.yaml is not read.*User=base/s,
  );
  await write({ "stages/.env": "COMPOSE_FILE=compose.yaml:gone.yaml" });
  expect(await fleetctl("deploy stages")).toMatch(/^1: .*COMPOSE_FILE names "gone.yaml"/);
});
