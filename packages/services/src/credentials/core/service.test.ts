import { Definition, Runtime, Settings } from "@keelson/service-records/schemas";
import { describe, expect, it } from "vitest";
import type { SimService } from "../../testing/sim-services.ts";
import { propose, TestCluster } from "../../testing/test-cluster.ts";
import { ALLOWED_RUNTIME, ALLOWED_SETTINGS, type Candidate, explainExcess } from "./service.ts";

const DIGEST = `@sha256:${"a".repeat(64)}`;
const reserve = (value: string) => ({ options: [...ISOLATION, { section: "X-Fleet", name: "Reserve", value }] });
const ISOLATION = ["PrivateMounts=yes", "PrivateNetwork=yes", "DevicePolicy=closed"].map((line) => {
  const [name = "", value = ""] = line.split("=");
  return { section: "Service", name, value };
});

/** What the credential of a project may do with each key. A key that is added to the schema needs a row, and is refused until it is allowed. */
const KEYS: Record<keyof Settings | keyof Runtime, "yes" | "no" | "only its own"> = {
  aliases: "yes",
  allowFrom: "yes",
  allowedClients: "yes",
  archives: "only its own",
  backup: "yes",
  backupCommand: "yes",
  backupLive: "yes",
  backupLog: "yes",
  backupLogCommand: "yes",
  certificate: "only its own",
  checkErrorRate: "yes",
  drainMs: "yes",
  ejectOutliers: "yes",
  failOpen: "yes",
  fenceMs: "yes",
  compose: "yes",
  files: "yes",
  healthIntervalMs: "yes",
  healthPath: "yes",
  healthRestartMs: "yes",
  healthRetries: "yes",
  healthTimeoutMs: "yes",
  hosts: "only its own",
  isContainer: "only its own",
  isGlobal: "yes",
  isGrpc: "yes",
  isJob: "yes",
  isSticky: "yes",
  layerBytesMax: "no",
  listeners: "only its own",
  localNames: "yes",
  logins: "yes",
  withoutLogin: "yes",
  maxConnections: "yes",
  migrate: "yes",
  minReadyMs: "yes",
  network: "only its own",
  networks: "only its own",
  nameServers: "yes",
  ipv6Ports: "only its own",
  parallelism: "yes",
  ports: "yes",
  project: "only its own",
  redirects: "yes",
  replicas: "yes",
  restoreCheck: "yes",
  schedule: "yes",
  secrets: "only its own",
  spread: "yes",
  stripPrefixes: "yes",
  surge: "yes",
  timeoutMs: "yes",
};

/** The same for the fields around them. `confineHandlers` refuses none by default, so a new one that is not harmless needs a check there. */
const FIELDS: Record<keyof Definition, "yes" | "only its own"> = {
  adopted: "yes",
  advice: "yes",
  after: "only its own",
  afterStart: "only its own",
  dataDirectory: "yes",
  dependsOn: "only its own",
  entrypointWords: "yes",
  home: "yes",
  image: "only its own",
  imageConfig: "yes",
  isImageConfined: "yes",
  isOneOff: "yes",
  name: "only its own",
  options: "only its own",
  places: "yes",
  reliesOnRestarts: "yes",
  runtime: "only its own",
  settings: "only its own",
};

it("has a decision for every field of a definition", () => {
  expect(Object.keys(FIELDS).sort()).toEqual(Definition.keyof().options.toSorted());
});

it("has a decision for every key of a service", () => {
  const fields = [...Settings.keyof().options, ...Runtime.keyof().options];
  expect(Object.keys(KEYS).sort()).toEqual(fields.sort());
  expect([...ALLOWED_SETTINGS, ...ALLOWED_RUNTIME].sort()).toEqual(fields.filter((field) => KEYS[field] !== "no"));
});

describe("next to the project blog", () => {
  const blog: Partial<SimService> = {
    name: "blog-web",
    image: `ghcr.io/team/blog${DIGEST}`,
    hosts: [{ host: "blog.example", prefix: "" }],
    listeners: [{ port: 2525, target: 80 }],
  };
  const api = propose({ name: "blog-api", image: `registry.example:5000/api${DIGEST}` }, { project: "blog" });
  const front = propose({ name: "shop-front" }, { project: "shop" });
  const certified = { ...front, settings: { ...front.settings, certificate: "wildcard" } };
  const { view } = new TestCluster()
    .run(propose(blog, { project: "blog" }))
    .run(api)
    .run(certified);

  function explain({
    settings,
    runtime,
    ...rest
  }: {
    settings?: object;
    runtime?: Partial<Candidate["runtime"]>;
    image?: string;
    options?: Candidate["options"];
  }) {
    const plain = propose({ name: "shop-web" }, { project: "shop", isContainer: true, network: "bridge" });
    const { image = `docker.io/library/node${DIGEST}`, options = ISOLATION } = rest;
    const prepare = `/usr/lib/rkt/rt-prepare %N --net=none ${image}`;
    const candidate: Candidate = {
      name: plain.name,
      image,
      options: [...options, { section: "Service", name: "ExecStartPre", value: prepare }],
      files: [],
      settings: { ...plain.settings, ...settings },
      runtime: { ...plain.runtime, secrets: [], ...runtime },
    };
    return explainExcess(candidate, {
      view,
      project: "shop",
      privateRegistries: ["private.example"],
      usages: [],
      privileged: [],
      decode: String,
    });
  }

  it.each([
    {},
    {
      settings: {
        hosts: [{ host: "shop.example", prefix: "" }],
        certificate: "shop.tls",
        listeners: [{ port: 8000, target: 80 }],
      },
    },
    { runtime: { secrets: ["shop.key"] } },
    { settings: { certificate: "wildcard" } },
    { runtime: { archives: [{ path: "files/site", image: `fleet.internal/shop/files:1${DIGEST}` }] } },
    reserve("memory=1G port=8000/udp"),
    { image: `fleet.internal/shop/web${DIGEST}` },
  ])("allows %j", (changes) => {
    expect(explain(changes)).toBeUndefined();
  });

  it.each<[string, Parameters<typeof explain>[0]]>([
    ["laterKey=", { settings: { laterKey: true } }],
    ["WritableLayerMax=", { settings: { layerBytesMax: 0 } }],
    ["the project blog", { runtime: { project: "blog" } }],
    ["outside a container", { runtime: { isContainer: false } }],
    ["the network of the machine", { runtime: { network: "host" } }],
    ["the secret blog.key", { runtime: { secrets: ["blog.key"] } }],
    [
      "the files in",
      { runtime: { archives: [{ path: "files/site", image: `fleet.internal/blog/files:1${DIGEST}` }] } },
    ],
    ["the secret none", { runtime: { secrets: ["none"] } }],
    ["the secret wildcard", { runtime: { secrets: ["wildcard"] } }],
    ["the secret registry-auth", { settings: { certificate: "registry-auth" } }],
    ["the host blog.example", { settings: { hosts: [{ host: "blog.example", prefix: "/login" }] } }],
    ["the host *.example", { settings: { hosts: [{ host: "*.example", prefix: "" }] } }],
    ["port 2525", { settings: { listeners: [{ port: 2525, target: 80 }] } }],
    ["port 22", { settings: { listeners: [{ port: 22, target: 80 }] } }],
    ["port 2525", reserve("port=2525")],
    ["port 22", reserve('"cpu=1" "port=22/tcp"')],
    ["Reserve=", reserve("port=2%i")],
    ["port 2379", { settings: { listeners: [{ port: 2379, target: 80 }] } }],
    ["the image", { image: `fleet.internal/blog/web${DIGEST}` }],
    ["the image", { image: `ghcr.io/team/blog${DIGEST}` }],
    ["the image", { image: `registry.example-5000/api${DIGEST}` }],
    ["the image", { image: `private.example/any${DIGEST}` }],
    ["the image", { image: "docker.io/library/node:24" }],
  ])("refuses %s", (message, changes) => {
    expect(explain(changes)).toContain(message);
  });
});
