import { once } from "node:events";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { text } from "node:stream/consumers";
import { tempDir } from "@keelson/testkit";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { readConfig } from "../src/core/config.ts";
import { type FoundConfig, findConfig } from "../src/index.ts";
import { checkIn } from "../src/providers/check-in.ts";
import { formatFound } from "../src/providers/found.ts";
import { makeDisk, whyNoMount } from "./disk.ts";
import { writeFolder } from "./folder.ts";
import { INSTANCES, KEYS } from "./instances.ts";

// Delays are those of the product, and the time of the tests runs fast. Sockets are real.
const FAKED = ["setTimeout", "clearTimeout", "setInterval", "clearInterval", "performance"] as const;
beforeEach(() => void vi.useFakeTimers({ toFake: [...FAKED] }));
afterEach(() => void vi.useRealTimers());

interface Service {
  readonly name: string;
  /** What the firmware says. */
  readonly vendor: string;
  readonly path: string;
  readonly header?: readonly [name: string, value: string];
  readonly isBase64?: boolean;
  /** What the status 404 means. By default, that there is no configuration. */
  readonly missing?: "repeat";
}

/** The providers' documentation, and what upstream makes of the answers. */
const SERVICES: readonly Service[] = [
  { name: "aws", vendor: "Amazon EC2", path: "/2019-10-01/user-data", header: ["x-aws-ec2-metadata-token", "secret"] },
  {
    name: "gcp",
    vendor: "Google",
    path: "/computeMetadata/v1/instance/attributes/user-data",
    header: ["metadata-flavor", "Google"],
  },
  {
    name: "azure",
    vendor: "7783-7084-3265-9085-8269-3286-77",
    path: "/metadata/instance/compute/userData?api-version=2021-01-01&format=text",
    header: ["metadata", "true"],
    isBase64: true,
    missing: "repeat",
  },
  { name: "hetzner", vendor: "Hetzner", path: "/hetzner/v1/userdata" },
  { name: "digitalocean", vendor: "DigitalOcean", path: "/metadata/v1/user-data" },
  { name: "vultr", vendor: "Vultr", path: "/user-data/user-data" },
  { name: "upcloud", vendor: "UpCloud", path: "/metadata/v1/user_data" },
  { name: "exoscale", vendor: "Exoscale Compute Platform", path: "/1.0/user-data" },
  {
    name: "oraclecloud",
    vendor: "OracleCloud.com",
    path: "/opc/v2/instance/metadata/user_data",
    header: ["authorization", "Bearer Oracle"],
    isBase64: true,
  },
  { name: "akamai", vendor: "Akamai", path: "/v1/user-data", header: ["metadata-token", "secret"], isBase64: true },
  {
    name: "aliyun",
    vendor: "Alibaba Cloud ECS",
    path: "/latest/user-data",
    header: ["x-aliyun-ecs-metadata-token", "secret"],
  },
  { name: "openstack", vendor: "OpenStack Nova", path: "/openstack/latest/user_data" },
];

const CONFIG = `{ "ignition": { "version": "3.4.0" }, "storage": { "files": [{ "path": "/a" }] } }`;

/** Answers a request. `n` counts those for the configuration, from 1. */
type Answer = (response: ServerResponse, body: string, n: number) => void;

const ok: Answer = (response, body) => void response.end(body);
const first =
  (count: number, fault: Answer): Answer =>
  (response, body, n) =>
    (n <= count ? fault : ok)(response, body, n);
const status =
  (code: number): Answer =>
  (response) =>
    void response.writeHead(code).end("no");

/** Sends a byte every 3 s: much slower than what counts as a broken download elsewhere. */
const slowly: Answer = (response, body) => {
  response.writeHead(200, { "content-length": body.length });
  const send = (at: number) => {
    if (at === body.length) return void response.end();
    response.write(body[at], () => void setTimeout(send, 3_000, at + 1));
  };
  send(0);
};

const breaksOff: Answer = (response, body) => {
  response.writeHead(200, { "content-length": body.length });
  response.write(body.slice(0, 5), () => response.destroy());
};

const fault = (message: string): unknown => expect.stringContaining(message);

/** What a service does, and what the machine finds: a text, nothing, or a fault. */
const BEHAVIOURS: readonly (readonly [name: string, answer: Answer, outcome: (service: Service) => unknown])[] = [
  ["answers", ok, () => CONFIG],
  ["answers slowly", slowly, () => CONFIG],
  ["has a fault for a while", first(3, status(500)), () => CONFIG],
  ["closes the connection in the middle", first(2, breaksOff), () => CONFIG],
  ["closes connections without an answer", first(2, (response) => response.destroy()), () => CONFIG],
  ["limits requests", first(2, status(429)), () => CONFIG],
  [
    "knows nothing of the machine at first",
    first(2, status(404)),
    ({ missing }) => (missing === "repeat" ? CONFIG : undefined),
  ],
  ["has an empty configuration", (response) => void response.end(), () => undefined],
  ["has no content", status(204), () => undefined],
  ["refuses", status(403), () => fault("answers 403")],
];

/** Ends a search that would last for ever. */
const HOUR_MS = 3_600_000;

interface Asked {
  readonly requests: readonly IncomingMessage[];
  readonly lines: readonly string[];
  readonly found: FoundConfig | Error | undefined;
}

/** Lets a machine of a cloud ask a service of this test. Time runs until the search ends. */
async function ask(
  service: Service,
  answer: Answer,
  options: {
    timeoutMs?: number;
    root?: string;
    token?: Answer;
    instance?: Answer;
    cmdline?: string;
    values?: Readonly<Record<string, string>>;
  } = {},
): Promise<Asked> {
  await using dir = await tempDir("metadata");
  const root = options.root ?? dir.path;
  writeFolder(root, { "sys/class/dmi/id/sys_vendor": `${service.vendor}\n`, "proc/cmdline": options.cmdline ?? "" });
  const requests: IncomingMessage[] = [];
  const lines: string[] = [];
  const encoded =
    service.isBase64 === true ? Buffer.from(CONFIG).toString("base64").replaceAll(/.{20}/g, "$&\n") : CONFIG;
  let [n, others] = [0, 0];
  await using server = await listen((request, response) => {
    if (request.method === "GET" && request.url !== service.path) {
      const [name = "host", value = request.headers.host] = service.header ?? [];
      const body = { ...INSTANCES[service.name], ...options.values }[request.url ?? ""];
      if (options.instance === undefined) return void response.end();
      return (request.headers[name] !== value ? status(401) : body === undefined ? status(404) : options.instance)(
        response,
        body ?? "",
        ++others,
      );
    }
    requests.push(request);
    if (request.method === "PUT") (options.token ?? ok)(response, "secret", 1);
    else answer(response, encoded, ++n);
  });
  const addresses = { [service.name]: `http://127.0.0.1:${server.port}` };
  const log = (line: string) => void lines.push(line);
  const search = findConfig({ root, addresses, log, timeoutMs: options.timeoutMs ?? HOUR_MS });
  return { found: await soon(search.catch((error: Error) => error)), requests, lines };
}

async function listen(listener: (request: IncomingMessage, response: ServerResponse) => void, port = 0) {
  const server: Server = createServer(listener).listen(port, "127.0.0.1");
  await once(server, "listening");
  return {
    port: (server.address() as AddressInfo).port,
    async [Symbol.asyncDispose]() {
      server.closeAllConnections();
      server.close();
      await once(server, "close");
    },
  };
}

/** Moves the time until a job is done. */
async function soon<T>(job: Promise<T>): Promise<T> {
  let isDone = false;
  const end = () => {
    isDone = true;
  };
  job.then(end, end);
  while (!isDone) {
    if (vi.isFakeTimers()) await vi.advanceTimersByTimeAsync(500);
    await new Promise((resolve) => void setImmediate(resolve));
  }
  return await job;
}

it.each(
  SERVICES.flatMap((service) =>
    BEHAVIOURS.map((behaviour) => [service.name, behaviour[0], service, behaviour] as const),
  ),
)("%s %s", async (_name, _what, service, [, answer, outcome]) => {
  const { found, requests } = await ask(service, answer);
  expect(found instanceof Error ? found.message : found?.text).toEqual(outcome(service));
  const { url, headers } = requests.at(-1) ?? {};
  const [name = "host", value = headers?.host] = service.header ?? [];
  expect([url, headers?.[name]]).toEqual([service.path, value]);
});

const [AWS, GCP, AZURE, HETZNER] = SERVICES as readonly [Service, Service, Service, Service];

it("asks without a token where the service has none", async () => {
  const { found, requests } = await ask(AWS, ok, { token: status(404) });
  expect(found).toMatchObject({ text: CONFIG });
  expect(requests.map(({ method, url }) => `${method} ${url}`)).toEqual([
    "PUT /latest/api/token",
    "GET /2019-10-01/user-data",
  ]);
  expect(requests[1]?.headers["x-aws-ec2-metadata-token"]).toBeUndefined();
});

it("waits for a service that does not run yet, and says so every 10 s", async () => {
  await using dir = await tempDir("metadata-late");
  writeFolder(dir.path, { "sys/class/dmi/id/sys_vendor": GCP.vendor });
  // The port of an outgoing connection belongs to this test, and refuses others until the service runs on it.
  await using target = await listen(() => undefined);
  // Without a local address, the kernel shares the port with connections to other targets.
  const holder = connect({ port: target.port, host: "127.0.0.1", localAddress: "127.0.0.1" });
  await once(holder, "connect");
  const port = holder.localPort ?? 0;
  const lines: string[] = [];
  const late = Promise.withResolvers<Awaited<ReturnType<typeof listen>>>();
  const start = () => {
    holder.once("close", () => late.resolve(listen((_, response) => void response.end("{}"), port)));
    holder.resetAndDestroy();
  };
  setTimeout(start, 35_000);
  const addresses = { gcp: `http://127.0.0.1:${port}` };
  const found = await soon(findConfig({ root: dir.path, addresses, log: (line) => void lines.push(line) }));
  await using _server = await late.promise;
  expect(found?.text).toBe("{}");
  expect(lines.slice(0, 3)).toEqual(
    ["10s", "20s", "30s"].map(
      (time) =>
        `retrying the metadata service of gcp: GET http://127.0.0.1:${port} failed: connect ECONNREFUSED 127.0.0.1:${port} (for ${time})`,
    ),
  );
});

it("ends after the timeout of all sources, with what was missing", async () => {
  const silent = await ask(GCP, () => undefined, { timeoutMs: 25_000 });
  expect(silent.found).toMatchObject({
    message: "found no configuration within 25s: waiting for the metadata service of gcp",
  });
  expect(silent.lines).toHaveLength(2);
  const broken = await ask(GCP, status(503), { timeoutMs: 60_000 });
  expect(broken.found).toMatchObject({
    message: "found no configuration within 1m0s: retrying the metadata service of gcp: status 503",
  });
});

it("ignores what is meant for cloud-init", async () => {
  const { found, lines } = await ask(GCP, (response) => void response.end("#cloud-config\nusers: []\n"));
  expect(found).toBeUndefined();
  expect(lines).toEqual([
    "passing over a #cloud-config for cloud-init, which the metadata service of gcp has; write a Butane or Ignition file instead",
  ]);
});

it("names a cloud whose address is not in the settings", async () => {
  await using dir = await tempDir("metadata-unknown");
  writeFolder(dir.path, { "sys/class/dmi/id/sys_vendor": "Hetzner\n" });
  const lines: string[] = [];
  expect(
    await soon(findConfig({ root: dir.path, addresses: {}, log: (line) => void lines.push(line) })),
  ).toBeUndefined();
  expect(lines).toContain("not asking hetzner: the settings have no address of its metadata service");
});

it.skipIf(whyNoMount() !== undefined)("reads the disc of Azure if its service has an empty configuration", async () => {
  // Mounting takes real time.
  vi.useRealTimers();
  const empty: Answer = (response) => void response.end();
  for (const [files, found] of [
    [
      { "ovf-env.xml": "<x/>", "CustomData.bin": "{}" },
      { text: "{}", from: "CustomData.bin on the disc of azure" },
    ],
    [
      { "ovf-env.xml": "<ns1:CustomData>e30=</ns1:CustomData>" },
      { text: "{}", from: "ovf-env.xml on the disc of azure" },
    ],
    [{ "ovf-env.xml": "<x/>" }, undefined],
    [{ "CustomData.bin": "{}" }, undefined],
  ] as const) {
    await using dir = await tempDir("metadata-disc");
    writeFolder(dir.path, { dev: "/" });
    makeDisk(dir.join("dev/sr0"), "x", files);
    expect((await ask(AZURE, empty, { root: dir.path })).found).toEqual(found);
  }
});

const late: Answer = (response, body) => void setTimeout(() => response.end(body), 8_000);
const KNOWN = { hostname: "m1", sshKeys: KEYS };

describe.each(SERVICES)("the keys and the host name of $name", (service) => {
  it.each<[string, Answer, object]>([
    ["are read", ok, KNOWN],
    ["are awaited", late, KNOWN],
    ["are asked for again", first(3, status(503)), KNOWN],
    ["can be refused", status(403), {}],
    ["can fail for good", status(500), {}],
    ["can be missing", status(404), {}],
  ])("%s", async (_what, instance, want) => {
    expect((await ask(service, ok, { instance })).found).toEqual({
      from: `the metadata service of ${service.name}`,
      text: CONFIG,
      ...want,
    });
  });

  it("go to core without a configuration, too", async () => {
    const { found } = await ask(service, status(204), { instance: ok });
    expect(readConfig(formatFound(found as FoundConfig)).config?.passwd.users).toMatchObject([
      { name: "core", sshAuthorizedKeys: KEYS },
    ]);
  });
});

it("leaves out the keys of a project that the instance blocks", async () => {
  const instance: Answer = (response, body) => void response.end(body === "FALSE" ? "TRUE" : body);
  expect((await ask(GCP, ok, { instance })).found).toMatchObject({ sshKeys: [KEYS[0]] });
});

it.each([
  { instance: "", project: "TRUE", keys: undefined },
  { instance: "1", project: "false", keys: undefined },
  { instance: "FALSE", project: "TRUE", keys: KEYS },
])(
  "follows OS Login, with $instance for the instance and $project for the project",
  async ({ instance, project, keys }) => {
    const values = {
      "/computeMetadata/v1/instance/attributes/enable-oslogin": instance,
      "/computeMetadata/v1/project/attributes/enable-oslogin": project,
    };
    const { found } = await ask(GCP, ok, { instance: ok, values });
    expect(found).toMatchObject({ text: CONFIG });
    expect((found as FoundConfig).sshKeys).toEqual(keys);
  },
);

it.each([
  ["hypervisor/uuid", "ec2e1916-9099-7caf-fd21-012345abcdef", CONFIG],
  ["class/dmi/id/product_uuid", "45E12AEC-DCD1-B213-94ED-012345ABCDEF", CONFIG],
  ["class/dmi/id/product_uuid", "12345678-DCD1-B213-94ED-012345ABCDEF", undefined],
])("tells EC2 from other hosts with Xen by %s %s", async (path, uuid, want) => {
  await using dir = await tempDir("xen");
  writeFolder(dir.path, { [`sys/${path}`]: uuid });
  const { found } = await ask({ ...AWS, vendor: "Xen" }, ok, { root: dir.path });
  expect((found as FoundConfig | undefined)?.text).toBe(want);
});

const HETZNER_NETWORK = `version: 1
config:
- { type: physical, name: eth0, mac_address: "96:00:00:00:00:01", subnets: [
    { type: dhcp, ipv4: true }, { type: static, ipv6: true, address: "2001:db8::1/64", gateway: "fe80::1" }] }`;

it.each([
  ["/2019-10-01/meta-data/mac", AWS, "02:00:00:00:00:01", /MACAddress=02:00:00:00:00:01.*DHCP=yes.*RouteMetric=100/s],
  [
    "/hetzner/v1/metadata/network-config",
    HETZNER,
    HETZNER_NETWORK,
    /DHCP=ipv4.*Address=2001:db8::1\/64\nGateway=fe80::1/s,
  ],
])("configures the network from %s", async (path, service, body, want) => {
  const { found } = await ask(service, ok, { instance: ok, values: { [path]: body } });
  expect((found as FoundConfig).files?.[0]?.content).toMatch(want);
});

it("tries the second address of a service when the first one fails", async () => {
  await using dir = await tempDir("metadata-ipv6");
  writeFolder(dir.path, { "sys/class/dmi/id/sys_vendor": AWS.vendor });
  await using broken = await listen((_, response) => void response.destroy());
  await using working = await listen(({ url }, response) => void response.end(url === AWS.path ? CONFIG : ""));
  const addresses = { aws: `http://127.0.0.1:${broken.port}`, "aws-ipv6": `http://127.0.0.1:${working.port}` };
  expect(await soon(findConfig({ root: dir.path, addresses, log() {} }))).toMatchObject({ text: CONFIG });
});

it("takes the platform of the kernel command line before that of the firmware", async () => {
  expect(
    (await ask({ ...GCP, vendor: "Hetzner" }, ok, { cmdline: "quiet ignition.platform.id=gce" })).found,
  ).toMatchObject({ text: CONFIG });
  expect(await ask(GCP, ok, { cmdline: "ignition.platform.id=metal" })).toMatchObject({
    found: undefined,
    requests: [],
  });
});

it.each<[string, Answer, RegExp]>([
  [
    "answers",
    ok,
    /^POST \/machine\?comp=health 2012-11-30 .*Incarnation>7<.*ContainerId>c1<.*InstanceId>i1._m1<.*>Ready</,
  ],
  ["is slow", late, /^POST .*>Ready</],
  ["fails at first", first(3, status(410)), /^POST .*>Ready</],
  ["answers nothing", status(204), /check-in at azure has failed: its goal state has no Incarnation/],
])("checks in at Azure's WireServer, which %s", async (_what, answer, want) => {
  await using dir = await tempDir("check-in");
  writeFolder(dir.path, { "sys/class/dmi/id/chassis_asset_tag": AZURE.vendor });
  const goal =
    "<GoalState><Incarnation>7</Incarnation><Container><ContainerId>c1</ContainerId><RoleInstanceList><RoleInstance><InstanceId>i1._m1</InstanceId></RoleInstance></RoleInstanceList></Container></GoalState>";
  const seen: string[] = [];
  let n = 0;
  await using server = await listen((request, response) => {
    if (request.url === "/machine?comp=goalstate") return answer(response, goal, ++n);
    void text(request).then((body) => {
      seen.push([request.method, request.url, request.headers["x-ms-version"], body].join(" "));
      response.end();
    });
  });
  await soon(
    checkIn({
      root: dir.path,
      addresses: { "azure-wireserver": `http://127.0.0.1:${server.port}` },
      log: (line) => void seen.push(line),
    }),
  );
  expect(seen).toContainEqual(expect.stringMatching(want));
});
