// What a request of a project's credential can do to the later deploys and the containers of others.
import { nameFiles } from "@keelson/proxy/core";
import type { Definition, ImageConfig } from "@keelson/service-records/schemas";
import { parseOptions } from "@keelson/unit";
import { describe, expect, it, onTestFinished } from "vitest";
import { defineService, SimOperator } from "../testing/sim-operator.ts";
import { SimServices } from "../testing/sim-services.ts";
import { tableOf } from "../traffic/core/table.ts";

const DIGEST = `@sha256:${"a".repeat(64)}`;
const PUBLIC = `docker.io/library/node${DIGEST}`;
const PUSHED = `fleet.internal/shop/app:latest${DIGEST}`;
const TRUE_CONFIG: ImageConfig = { user: "70", volumes: [] };
const CONTAINER = `[Service]
PrivateMounts=yes
PrivateNetwork=yes
DevicePolicy=closed
ExecStart=/usr/lib/rkt/rt-exec /var/lib/rkt/pods/named/%N app
`;

interface Changes {
  readonly image?: string;
  /** Further lines of the unit file. */
  readonly text?: string;
  readonly settings?: Partial<Definition["settings"]>;
  readonly runtime?: Partial<Definition["runtime"]>;
}

/** Returns a plain container without replicas. The first part of its name is its project. */
function define(name: string, { image = PUBLIC, text = "", settings, runtime }: Changes = {}): Definition {
  const plain = defineService({ name, version: 1, image, network: "bridge", replicas: 0 });
  return {
    ...plain,
    name,
    options: [...parseOptions(`${CONTAINER}ExecStartPre=/usr/lib/rkt/rt-prepare %N --net=none ${image}\n${text}`)],
    settings: { ...plain.settings, ...settings },
    runtime: { ...plain.runtime, project: name.replace(/-.*/, ""), ...runtime },
  };
}

/** Returns a plain container with a named volume. */
function mount(name: string, volume: string, changes: Changes = {}): Definition {
  const source = `--volume=v0,kind=host,source=/var/lib/rkt/volumes/${volume}`;
  const prepare = `/usr/lib/rkt/rt-prepare %N --net=none ${source} ${PUBLIC} --mount=volume=v0,target=/data`;
  const options = [...parseOptions(`${CONTAINER}ExecStartPre=${prepare}\n${changes.text ?? ""}`)];
  return { ...define(name, changes), options };
}

async function start() {
  const sim = new SimServices(2);
  onTestFinished(() => sim[Symbol.asyncDispose]());
  const user = await SimOperator.open(sim);
  const deploy = async (service: Definition, project?: string) => {
    const { warnings } = await user.call("deploy", { services: [service] }, "", project);
    await user.settle();
    return warnings;
  };
  const setPush = (origin: { isConfined: boolean } | undefined) => {
    const image = { project: "shop", name: "app:latest", image: PUSHED, imageConfig: TRUE_CONFIG };
    const record = origin && { ...image, ...origin, architectures: ["amd64"], sizeBytes: 1, pushedMs: 0 };
    const writes = [sim.view.put("pushed", "key", record)];
    return sim.fleet.drive(sim.fleet.writer.attempt(() => ({ conditions: [], writes, then: undefined })));
  };
  /** Returns the services to which a name leads, in a project's containers or else in the machine's network. */
  const resolve = (host: string, project?: string) => {
    const subnets: Record<string, string> = project === undefined ? {} : { "10.90.0.0/24": project };
    const local = { machineId: "m1", nowMs: 0, peerPort: undefined, replicas: new Map(), subnets, previous: undefined };
    const table = tableOf(sim.view, local);
    const files = nameFiles(table, "/dns");
    const lines = files.get(`${project === undefined ? "dnsmasq" : files.get("projects")}.hosts`)?.split("\n") ?? [];
    const addresses = lines.map((line) => line.split(" ")).filter((words) => words.includes(host));
    const isMember = (address: string) => addresses.some(([one]) => one?.startsWith(address.slice(0, -1)));
    return table.services.filter(({ address }) => isMember(address)).map(({ name }) => name);
  };
  return {
    user,
    resolve,
    view: sim.view,
    setPush,
    asAdmin: (service: Definition) => deploy(service),
    asCredential: (service: Definition) => deploy(service, service.runtime.project),
  };
}

describe("files and volumes", () => {
  it("refuses a file inside an archive", async () => {
    const { asCredential } = await start();
    const files = [{ name: "site", entries: [{ path: "files/site" }, { path: "files/site/link", data: "" }] }];
    const archives = [{ path: "files/site", image: PUSHED }];
    await expect(asCredential(define("shop-web", { runtime: { files, archives } }))).rejects.toThrow(
      "inside an archive",
    );
  });

  it("leaves a volume to its project, even if the unit of another one mentions it", async () => {
    const { asCredential } = await start();
    const path = "/var/lib/rkt/volumes/blog_data";
    await asCredential(define("shop-web", { text: `[Unit]\nDescription=source=${path}\n`, settings: { replicas: 1 } }));
    await asCredential(define("blog-db", { text: `ExecStartPre=/usr/lib/rkt/rt-create volume ${path} 0:0\n` }));
  });
});

describe("images", () => {
  const lie = (image: string) => ({ ...define("shop-web", { image }), imageConfig: { user: "0", volumes: [] } });
  const privileged = (name: string) => define(name, { image: PUSHED, text: "ExecStartPre=/bin/true\n" });

  it("stores no configuration of an image that only the credential has stated", async () => {
    const { asCredential, setPush, view } = await start();
    await setPush({ isConfined: true });
    await asCredential(lie(PUBLIC));
    await asCredential({
      ...lie(PUSHED),
      options: define("shop-web", { image: PUSHED, text: "MemoryMax=1G\n" }).options,
    });
    const stored = view.get("service", "shop-web")?.history.map(({ imageConfig }) => imageConfig);
    expect(stored).toEqual([undefined, TRUE_CONFIG]);
  });

  it("gives an image of a credential no privileges, even after the record of its push is gone", async () => {
    const { asAdmin, asCredential, setPush } = await start();
    await setPush({ isConfined: true });
    await asCredential(define("shop-web", { image: PUSHED }));
    await expect(asAdmin(privileged("shop-agent"))).rejects.toThrow("app:latest was pushed with the credential");
    await setPush(undefined);
    await expect(asAdmin(privileged("shop-agent"))).rejects.toThrow("may have been pushed with the credential");
    await asAdmin(define("shop-worker", { image: PUSHED }));
  });

  it("lets an admin's image keep its privileges after its tag has moved on", async () => {
    const { asAdmin, setPush } = await start();
    await setPush({ isConfined: false });
    await asAdmin(privileged("shop-agent"));
    await setPush(undefined);
    await asAdmin(privileged("shop-helper"));
  });
});

describe("a service with privileges", () => {
  const PRIVILEGED = "ExecStartPre=/bin/true\n";
  const hostile = define("shop-agent", { settings: { backupCommand: ["touch", "/host/file"] } });

  it.for<[string, Changes]>([
    ["a command on the machine", { text: PRIVILEGED }],
    ["a program outside a container", { runtime: { isContainer: false } }],
  ])("gets no settings from a credential while it has %s", async ([privilege, changes]) => {
    const { asAdmin, asCredential } = await start();
    await asAdmin(define("shop-agent", changes));
    await expect(asCredential(hostile)).rejects.toThrow(`may not change a service that has ${privilege}`);
    await asAdmin(define("shop-agent"));
    await asCredential(hostile);
  });

  it("gets no rollback from a credential, and no deploy while a revert could bring its privileges back", async () => {
    const { user, asAdmin, asCredential } = await start();
    await asCredential(hostile);
    await asAdmin({ ...define("shop-agent", { text: PRIVILEGED }), isImageConfined: false });
    await expect(user.call("rollback", {}, "shop-agent", "shop")).rejects.toThrow("may not change a service");
    await user.call("deploy", { services: [define("shop-agent")], isAtomic: true });
    await expect(asCredential(hostile)).rejects.toThrow("may not change a service");
  });

  it("gets no image that a credential has chosen, until an admin's own file leads to that image", async () => {
    const { user, asAdmin, asCredential } = await start();
    const privileged = define("shop-agent", { text: PRIVILEGED });
    await asCredential({ ...define("shop-agent"), isImageConfined: false });
    await user.call("restart", {}, "shop-agent");
    await asAdmin(define("shop-agent", { text: "MemoryMax=1G\n" }));
    await expect(asAdmin(privileged)).rejects.toThrow("has chosen the image");
    await expect(asAdmin({ ...privileged, name: "shop-agent-run-1" })).rejects.toThrow("has chosen the image");
    const { history } = await user.call("getService", {}, "shop-agent");
    expect(history.map(({ isImageConfined }) => isImageConfined)).toEqual([true, true, true]);
    await asAdmin({ ...privileged, isImageConfined: false });
    await asAdmin(define("shop-agent", { text: `${PRIVILEGED}MemoryMax=1G\n` }));
  });

  it("gets no image that its client has kept from a credential's service, even if that service is gone", async () => {
    const { asAdmin } = await start();
    const kept = { ...define("shop-agent", { text: PRIVILEGED }), isImageConfined: true };
    await expect(asAdmin(kept)).rejects.toThrow("has chosen the image");
  });
});

describe("a service without replicas", () => {
  const publish = (name: string, port: number) => define(name, { text: `[X-Fleet]\nReserve=port=${port}\n` });

  it("keeps its ports for its project", async () => {
    const { asAdmin, asCredential } = await start();
    await asAdmin(publish("blog-db", 5432));
    await asAdmin(define("blog-web", { settings: { ipv6Ports: [{ port: 8080, target: 80 }] } }));
    await asAdmin(publish("shop-mail", 25));
    for (const port of [5432, 8080])
      await expect(asCredential(publish("shop-web", port))).rejects.toThrow(`may not use port ${port}`);
    await asCredential(publish("shop-mail", 25));
  });

  it.for([
    ["shop-web", "shop_eu-db"],
    ["shop_eu-db", "shop-web"],
  ] as const)("keeps the volume of %s from %s, whose volume has the same directory", async ([first, second]) => {
    const { asAdmin, asCredential } = await start();
    await asCredential(mount(first, "shop_eu_data"));
    await expect(asAdmin(mount(second, "shop_eu_data"))).rejects.toThrow(`shop_eu_data belongs to ${first}`);
    await expect(asCredential(mount(second, "shop_eu_data"))).rejects.toThrow(/may not use .*shop_eu_data/);
    await asAdmin(mount(second, "shop_eu_other"));
    await asAdmin(mount("blog-web", "shop_eu_data"));
  });
});

describe("a host that two projects share", () => {
  const serve = (name: string, host: string, prefix: string, settings: Changes["settings"] = {}) =>
    define(name, {
      settings: { hosts: [{ host, prefix }], ...settings },
      runtime: { ports: [{ port: 80, isHttp: true }] },
    });
  const allow = (network: string) => ({ allowedClients: [{ network }] });

  it.for(["www.example.com", "*.example.com"])("keeps the lists of %s that another project inherits", async (host) => {
    const { user, asAdmin, asCredential } = await start();
    const shop = serve("shop-web", host, "", allow("192.0.2.0/24"));
    await asAdmin(shop);
    await asAdmin(serve("blog-web", "www.example.com", "/blog"));
    const changes = [
      () => asCredential(serve("shop-web", host, "")),
      () => asCredential(serve("shop-web", host, "", allow("192.0.2.1"))),
      () => asCredential(define("shop-web")),
      () => user.call("destroyService", {}, "shop-web", "shop"),
      () => user.call("deploy", { services: [define("shop-b")], orphans: ["shop-web"], isPruning: true }, "", "shop"),
    ];
    for (const change of changes) await expect(change()).rejects.toThrow("www.example.com/blog of another project");
    await asCredential({ ...shop, options: define("shop-web", { text: "MemoryMax=1G\n" }).options });
  });

  it("keeps its certificate, and lets a credential restrict a path that encloses no other project", async () => {
    const { user, asAdmin, asCredential } = await start();
    await asAdmin(serve("blog-web", "example.com", ""));
    await asAdmin(serve("shop-web", "example.com", "/shop"));
    const plainText = serve("shop-web", "example.com", "/shop", { certificate: "none" });
    await expect(asCredential(plainText)).rejects.toThrow("may not change Certificate= for example.com");
    await asCredential(serve("shop-web", "example.com", "/shop", allow("192.0.2.1")));
    await user.call("destroyService", {}, "shop-web", "shop");
  });

  it.for([
    ["www.example.com", "/login", "*.example.com"],
    ["www.example.com", "", "*.example.com"],
    ["*.example.com", "/login", "www.example.com"],
  ] as const)("needs an approval of %s%s before an admin deploys %s", async ([host, prefix, added]) => {
    const { asAdmin, asCredential } = await start();
    await asCredential(serve("shop-web", host, prefix));
    await expect(asAdmin(serve("blog-web", added, ""))).rejects.toThrow(`${host}${prefix} would go to shop-web`);
    await asAdmin(serve("shop-web", host, prefix));
    await asAdmin(serve("blog-web", added, ""));
  });

  it("keeps a path claimed while an atomic deploy may return to it", async () => {
    const { user, asAdmin, asCredential } = await start();
    await asCredential(serve("shop-web", "example.com", "/login"));
    await user.call("deploy", { services: [define("shop-web")], isAtomic: true }, "", "shop");
    await expect(asAdmin(serve("blog-web", "example.com", ""))).rejects.toThrow("example.com/login would go to");
  });

  it("leaves no path with a credential, until an admin has deployed that path", async () => {
    const { asAdmin, asCredential } = await start();
    const login = serve("shop-web", "blog.example.com", "/login");
    const blog = serve("blog-web", "blog.example.com", "");
    await asCredential(login);
    await expect(asAdmin(blog)).rejects.toThrow("requests for blog.example.com/login would go to shop-web");
    await asAdmin(login);
    await asAdmin(blog);
  });
});

describe("names that other projects see", () => {
  const EDGE = { name: "edge", aliases: ["payments"] };
  type Settings = Changes["settings"];

  it.for<[string, Settings, Settings, string]>([
    ["a first caller", {}, { allowFrom: ["blog"] }, "web.shop"],
    ["the containers without a project", {}, { allowFrom: ["default"] }, "web.shop"],
    ["more callers", { allowFrom: ["blog"] }, { allowFrom: ["*"] }, "web.shop"],
    ["an alias", { allowFrom: ["*"] }, { allowFrom: ["*"], aliases: ["payments"] }, "payments.shop"],
    ["an alias while the old callers remain", { allowFrom: ["*"] }, { aliases: ["payments"] }, "payments.shop"],
    ["a domain in a network", { networks: [EDGE] }, { networks: [EDGE], localNames: ["pay.example"] }, "pay.example"],
    ["a domain while it leaves a network", { networks: [EDGE] }, { localNames: ["pay.example"] }, "pay.example"],
    [
      "a network's alias as its own",
      { networks: [EDGE] },
      { networks: [EDGE], aliases: ["payments"] },
      "payments.shop",
    ],
  ])("refuses to add %s, until an admin has deployed that", async ([, before, after, name]) => {
    const { asAdmin, asCredential } = await start();
    await asAdmin(define("shop-web", { settings: before }));
    await expect(asCredential(define("shop-web", { settings: after }))).rejects.toThrow(`the new name ${name}`);
    await asAdmin(define("shop-web", { settings: after }));
    await asCredential(define("shop-web", { settings: after, text: "MemoryMax=1G\n" }));
  });

  it("allows fewer callers, and any name that only the project itself sees", async () => {
    const { asAdmin, asCredential } = await start();
    await asAdmin(define("shop-web", { settings: { allowFrom: ["*"] } }));
    await asCredential(define("shop-web", { settings: { allowFrom: ["blog"] } }));
    const settings = { allowFrom: ["shop"], aliases: ["payments"], localNames: ["pay.example"] };
    await asCredential(define("shop-api", { settings }));
  });
});

describe("names that only a credential has chosen", () => {
  const networks = [{ name: "shop_default", aliases: ["api.example"] }];
  const shop = define("shop-web", { settings: { aliases: ["payments"], localNames: ["pay.example"], networks } });
  const joining = define("blog-app", { settings: { networks: [{ name: "shop_default", isExternal: true }] } });
  const DOMAINS = ["pay.example", "api.example", "web.shop", "payments.shop", "1.payments"];

  it("hide no domain from a project that joins their network, until an admin deploys them", async () => {
    const { asAdmin, asCredential, resolve } = await start();
    const listCaptured = (project: string) => DOMAINS.filter((one) => resolve(one, project).length > 0);
    await asCredential(shop);
    expect((await asAdmin(joining)).join()).toContain("payments.shop will not lead to shop-web until an admin deploys");
    expect([listCaptured("blog"), listCaptured("shop")]).toEqual([[], DOMAINS]);
    expect(resolve("web", "blog")).toEqual(["shop-web"]);
    await asAdmin(shop);
    await asCredential({ ...shop, options: define("shop-web", { text: "MemoryMax=1G\n" }).options });
    expect(listCaptured("blog")).toEqual(DOMAINS);
  });

  it("tells an admin which domains a project will lose by joining a network", async () => {
    const { asAdmin } = await start();
    await asAdmin(shop);
    expect((await asAdmin(joining)).join()).toContain("pay.example, api.example, payments.shop will lead to shop-web");
  });

  it("neither take a short name in the machine's network, nor make it ambiguous", async () => {
    const { asAdmin, asCredential, resolve } = await start();
    await asCredential(define("shop-db"));
    expect([resolve("db"), resolve("db", "shop"), resolve("shop-db")]).toEqual([[], ["shop-db"], ["shop-db"]]);
    await asAdmin(define("blog-db"));
    await asAdmin(define("blog-cache"));
    await asAdmin(define("shop-web"));
    await asCredential(define("shop-web", { settings: { aliases: ["cache"] } }));
    expect(["db", "cache", "web"].map((name) => resolve(name))).toEqual([["blog-db"], ["blog-cache"], ["shop-web"]]);
  });

  it("are not approved by a restart, a later deploy without them, or a rollback", async () => {
    const { user, asAdmin, asCredential, resolve } = await start();
    await asCredential(shop);
    await user.call("restart", {}, "shop-web");
    await user.settle();
    await asAdmin(define("shop-web"));
    await user.call("rollback", {}, "shop-web");
    await user.settle();
    expect([resolve("payments", "shop"), resolve("payments"), resolve("web")]).toEqual([
      ["shop-web"],
      [],
      ["shop-web"],
    ]);
  });
});

describe("a definition that fleetctl does not write", () => {
  const ONESHOT = {
    text: "Type=oneshot\n",
    runtime: { isJob: true, ports: [], healthPath: undefined },
  } satisfies Changes;
  const OFFLINE = { network: "none", ports: [], healthPath: undefined } satisfies Changes["runtime"];
  const schedule = { cron: "0 3 * * *", zone: "UTC" };

  it("is refused if its fields contradict its unit file", async () => {
    const { asCredential } = await start();
    const cases: [Changes, string][] = [
      [{ runtime: { network: "none", ports: [{ port: 9000, isHttp: true }] } }, "a port in a container without"],
      [{ runtime: OFFLINE, settings: { ipv6Ports: [{ port: 9000, target: 80 }] } }, "PublishIPv6="],
      [
        { runtime: OFFLINE, text: "ExecStartPre=/usr/lib/rkt/rt-net add /var/lib/rkt/pods/named/%N\n" },
        "a container that declares none",
      ],
      [{ runtime: { isJob: true } }, "a job needs Type=oneshot"],
      [{ settings: { backupLive: ["/data/../etc"] } }, "BackupLive= is not"],
      [{ settings: { nameServers: ["127.0.0.53"] } }, "NameServer=127.0.0.53"],
      [{ settings: { nameServers: ["0:0::ffff:7f00:1"] } }, "NameServer="],
      [{ settings: { migrate: true }, text: "[X-Fleet]\nMachineID=m1\n" }, "with MachineID="],
      [{ settings: { backupLog: "/etc" } }, "BackupLog= is not the mount point"],
      [{ settings: { backup: { ...schedule, cron: "never" } } }, "Backup= is not"],
      [{ settings: { migrate: true }, runtime: { isGlobal: true } }, "Migrate= cannot be used"],
    ];
    for (const [changes, message] of cases)
      await expect(asCredential(define("shop-web", changes))).rejects.toThrow(message);
    await asCredential(define("shop-web", { runtime: OFFLINE }));
  });

  it("is a one-off command only if it is a new job that runs once", async () => {
    const { asCredential } = await start();
    await asCredential(define("shop-job", ONESHOT));
    const scheduled = define("shop-x", { ...ONESHOT, settings: { schedule } });
    for (const service of [define("shop-x"), scheduled, define("shop-job", ONESHOT)])
      await expect(asCredential({ ...service, isOneOff: true })).rejects.toThrow("a one-off command must be");
  });
});

describe("the rights that a project keeps", () => {
  it("include a port only for its protocol and address", async () => {
    const { asAdmin, asCredential } = await start();
    const publish = (name: string, port: string) =>
      define(name, { text: `ExecStartPre=/usr/lib/rkt/rt-prepare %N --net=none --port=80-${port} ${PUBLIC}\n` });
    await asAdmin(publish("shop-dns", "udp:127.0.0.1:53"));
    await asCredential(publish("shop-game", "udp:8300"));
    await asAdmin(publish("blog-web", "tcp:8300"));
    for (const port of ["tcp:127.0.0.1:53", "udp:53", "udp:0.0.0.0:53", "tcp:8300"])
      await expect(asCredential(publish("shop-web", port))).rejects.toThrow(`may not use --port=80-${port}`);
    await asCredential(publish("shop-dns", "udp:127.0.0.1:53"));
  });

  it("include no numeric name, which could be a replica of another service", async () => {
    const { asCredential } = await start();
    for (const service of [define("shop-web", { settings: { aliases: ["1"] } }), define("shop-1")])
      await expect(asCredential(service)).rejects.toThrow("the name 1.shop.fleet.internal");
  });

  it("include an ambiguous volume without a pin only after an admin has deployed it", async () => {
    const { user, asAdmin, asCredential } = await start();
    const unpinned = { text: "[X-Fleet]\nPin=false\n" };
    await asCredential(mount("shop-web", "shop_eu_data"));
    for (const changes of [unpinned, { runtime: { isGlobal: true } }])
      await expect(asCredential(mount("shop-a", "shop_eu_data", changes))).rejects.toThrow("also fit another project");
    const forgetting = { services: [define("shop-web")], forgetData: ["shop_eu_data"] };
    await expect(user.call("deploy", forgetting, "", "shop")).rejects.toThrow("--forget-data for shop_eu_data");
    await expect(user.call("rollback", forgetting, "shop-web", "shop")).rejects.toThrow("--forget-data");
    await asCredential(mount("shop-a", "shop_eu-data", unpinned));
    await asAdmin(mount("shop-b", "shop_eu_cache", unpinned));
    await asCredential(mount("shop-b", "shop_eu_cache", unpinned));
  });
});

it("keeps a network internal while another project relies on that", async () => {
  const { user, asAdmin, asCredential } = await start();
  const member = define("shop-web", { settings: { networks: [{ name: "shop_back", isInternal: true }] } });
  await asAdmin(member);
  await asAdmin(define("blog-web", { settings: { networks: [{ name: "shop_back", isExternal: true }] } }));
  await expect(asCredential(define("shop-web"))).rejects.toThrow("the internal network shop_back");
  await expect(user.call("destroyService", {}, "shop-web", "shop")).rejects.toThrow("the internal network shop_back");
  await asCredential(member);
});

describe("the volume of a service with privileges", () => {
  const vpn = (volume: string) => ({
    ...mount("shop-vpn", volume, { text: "ExecStartPre=/bin/true\n" }),
    isImageConfined: false,
  });

  it.for([
    ["shop_scripts", "shop_scripts"],
    ["shop_scripts/bin", "shop_scripts"],
    ["shop_scripts.%i", "shop_scripts.2"],
  ] as const)("is %s, so a credential cannot mount %s", async ([volume, wanted]) => {
    const { asAdmin, asCredential } = await start();
    await asAdmin(vpn(volume));
    await expect(asCredential(mount("shop-web", wanted))).rejects.toThrow("the privileged service shop-vpn");
    await asCredential(mount("shop-web", "shop_data"));
  });

  it("cannot be one that a credential's service already uses", async () => {
    const { asAdmin, asCredential } = await start();
    await asCredential(mount("shop-web", "shop_scripts"));
    await expect(asAdmin(vpn("shop_scripts"))).rejects.toThrow("must not share /var/lib/rkt/volumes/shop_scripts");
    await asAdmin(mount("shop-worker", "shop_scripts"));
  });

  it("cannot be one that a credential's unit writes to without mounting it", async () => {
    const { asAdmin, asCredential } = await start();
    const text = "ExecStartPre=/usr/lib/rkt/rt-create directory /var/lib/rkt/volumes/shop_scripts 0:0\n";
    await asCredential(define("shop-web", { text }));
    await expect(asAdmin(vpn("shop_scripts"))).rejects.toThrow("must not share /var/lib/rkt/volumes/shop_scripts");
  });
});
