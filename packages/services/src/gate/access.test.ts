import { resolveAccess } from "@keelson/proxy/core";
import { Settings } from "@keelson/service-records/schemas";
import { expect, it } from "vitest";
import { planDestroy } from "../releases/core/commands/removal.ts";
import { keepPlace } from "../releases/core/today.ts";
import { undoRelease } from "../replicas/core/rollout/states.ts";
import { propose, TestCluster } from "../testing/test-cluster.ts";
import { listAccess, warnAboutAccess } from "../traffic/core/access/access-changes.ts";
import { intersectNetworks } from "../traffic/core/access/access-lists.ts";
import { listHostRules } from "../traffic/core/host-rules.ts";
import { buildRules } from "../traffic/core/host-settings.ts";
import { admit } from "./gate.ts";
import { NextState } from "./next-state.ts";

const parsePlace = (text: string) => ({ host: text.replace(/\/.*/, ""), prefix: text.replace(/^[^/]*/, "") });

/** Reads hosts such as `a a/admin:ann,10.0.0.0/8`, in which each host is followed by its own users and networks. */
function parse(text: string, more: Partial<Settings> = {}): Settings {
  const entries = (text.match(/\S+/g) ?? []).map((word) => {
    const [place = "", items = ""] = word.split(":");
    return { scope: parsePlace(place), items: items.match(/[^,]+/g) ?? [] };
  });
  const select = (pattern: RegExp) =>
    entries.flatMap(({ scope, items }) => items.filter((item) => pattern.test(item)).map((item) => ({ scope, item })));
  const logins = select(/^(?!off)[a-z]/).map(({ scope, item }) => ({
    scope,
    user: item,
    hash: `{SHA}${"a".repeat(27)}=`,
  }));
  const networks = select(/^\d/).map(({ scope, item }) => ({ scope, network: item }));
  return {
    ...propose().settings,
    hosts: entries.map(({ scope }) => scope),
    logins: logins.length === 0 ? undefined : logins,
    allowedClients: networks.length === 0 ? undefined : networks,
    withoutLogin: select(/^off$/).map(({ scope }) => scope),
    ...more,
  };
}

const format = (settings: Settings): string =>
  listAccess(buildRules("web", settings), ["web"])
    .map(({ place, users = [], networks = [] }) => `${place}:${[...users, ...networks].join()}`.replace(/:$/, ""))
    .join(" ");

const define = (name: string, text: string, version = 1) => ({ ...propose({ name, version }), settings: parse(text) });

/** Returns a service to earlier settings, as a rollback and a restore do. */
function restore(then: Settings, now: Settings) {
  const cluster = new TestCluster().run({ ...propose(), settings: now });
  cluster.restore(keepPlace(cluster.view, { ...propose(), settings: then }));
  const { settings, amendments } = cluster.read().wanted;
  return { settings, kept: amendments?.kept ?? [] };
}

/** Returns the users whom the ingress admits at a place. */
function listUsers({ view }: TestCluster, place: string): string {
  const { logins } = resolveAccess(listHostRules(view.listedServices()), parsePlace(place));
  return logins?.map(({ user }) => user).join() ?? "everybody";
}

function destroy(cluster: TestCluster, name: string): TestCluster {
  cluster.command((view) => planDestroy(view, name));
  const next = new NextState(cluster.view, "controller");
  next.remove(name);
  return cluster.apply(...admit(next).writes);
}

it.for([
  ["web", "api", "new/api"],
  ["api", "web", "old/api"],
] as const)("keeps an inherited password when a host is renamed, and only %s fails", ([failed, other, place]) => {
  const cluster = new TestCluster().run(define("web", "old:ann")).run(define("api", "old/api"));
  cluster.deploy([define("web", "new:ann", 2), define("api", "new/api", 2)]);
  cluster.end(other, "complete").end(failed, "fail");
  expect(listUsers(cluster, place)).toBe("ann");
  expect(cluster.read("api").wanted.amendments?.kept).toEqual([`BasicAuth= for ${place}`]);
});

it("does not open a path between the old and the new rules of a deploy", () => {
  const cluster = new TestCluster().run(define("api", "old/api"));
  cluster.deploy(define("web", "old:ann"));
  cluster.deploy([define("web", "new:ann", 2), define("api", "new/api", 2)]);
  expect(listUsers(cluster, "old/api")).toBe("ann");
});

it("keeps the password of a path whose host a deploy of another service gives up", () => {
  const cluster = new TestCluster().run(define("web", "old:ann")).run(define("api", "old/api"));
  expect(listUsers(cluster.run(define("web", "new:ann", 2)), "old/api")).toBe("ann");
  expect(listUsers(cluster.run(define("api", "old/api", 2)), "old/api")).toBe("everybody");
});

it("lifts a restriction when the deploy that has asked for that completes", () => {
  const cluster = new TestCluster().run(define("web", "a:ann")).run(define("api", "a/api"));
  cluster.deploy([define("web", "a", 2), define("api", "a/api")]);
  expect(listUsers(cluster, "a/api")).toBe("ann");
  expect(listUsers(cluster.end("web", "complete"), "a/api")).toBe("everybody");
});

it.each([
  ["a wider list", "a:ann,bob"],
  ["a path without a password", "a:ann a/api:off"],
])("does not pass %s on to a service that a deploy leaves out", (_, later) => {
  const cluster = new TestCluster().run(define("web", "a:ann")).run(define("admin", "a/api/admin"));
  expect(listUsers(cluster.run(define("web", later, 2)), "a/api/admin")).toBe("ann");
});

it("keeps the password of a path that a deploy lets fall to a service outside of it", () => {
  const cluster = new TestCluster().run(define("web", "a")).run(define("admin", "a/admin:ann"));
  cluster.run(define("admin", "b:ann", 2));
  expect([listUsers(cluster, "a"), listUsers(cluster, "a/admin")]).toEqual(["everybody", "ann"]);
});

it("does not lift the inherited password of a service that a deploy leaves out", () => {
  const cluster = new TestCluster().run(define("web", "a:ann")).run(define("api", "a/api"));
  cluster.run(define("web", "a", 2));
  expect([listUsers(cluster, "a"), listUsers(cluster, "a/api")]).toEqual(["everybody", "ann"]);
});

it("does not let a restore finish a deploy that was about to lift a restriction", () => {
  const cluster = new TestCluster().run(define("web", "a:ann"));
  cluster.deploy(define("web", "a", 2));
  cluster.restore(define("web", "a"));
  expect(listUsers(cluster.end("web", "complete"), "a")).toBe("ann");
});

it("keeps the password of a path that falls to another service, until a deploy claims the path again", () => {
  const cluster = new TestCluster().run(define("web", "a")).run(define("admin", "a/admin:ann"));
  expect([listUsers(destroy(cluster, "admin"), "a/admin"), listUsers(cluster, "a")]).toEqual(["ann", "everybody"]);
  cluster.deploy(define("admin", "a/admin:bob"));
  cluster.end("admin", "complete");
  expect([listUsers(cluster, "a/admin"), cluster.read().wanted.settings.hosts.length]).toEqual(["bob", 1]);
});

it("does not close another service's path below one that admits nobody", () => {
  const cluster = new TestCluster().run(define("web", "a:ann")).run(define("app", "a/app:bob"));
  destroy(cluster.run(define("api", "a/app/api")), "app");
  const listNetworks = (place: string) =>
    resolveAccess(listHostRules(cluster.view.listedServices()), parsePlace(place)).allowedClients;
  expect(listNetworks("a/app")).toEqual(["0.0.0.0/32"]);
  expect(listNetworks("a/app/api")).toEqual(["0.0.0.0/0", "::/0"]);
  expect(listUsers(cluster, "a/app/api")).toBe("bob");

  cluster.run(define("web", "a:bob,10.0.0.0/8", 2));
  expect(listNetworks("a/app/api")).toEqual(["10.0.0.0/8"]);
});

it("admits nobody to a path that falls to a service with other users", () => {
  const cluster = new TestCluster().run(define("web", "a:ann")).run(define("admin", "a/admin:bob"));
  const rules = listHostRules(destroy(cluster, "admin").view.listedServices());
  expect(resolveAccess(rules, parsePlace("a/admin")).allowedClients).toEqual(["0.0.0.0/32"]);
});

it("refuses to bring back a path if nobody may use it both then and now", () => {
  const admin = define("admin", "a/admin:bob");
  const cluster = new TestCluster().run(define("web", "a:ann")).run(admin);
  destroy(cluster, "admin").deploy(define("web", "a:ann", 2));
  expect(() => cluster.end("web", "complete").restore(admin)).toThrow("admin would admit visitors at a/admin");
});

it.each([
  ["a:bob", ["bob"]],
  ["renamed:bob", []],
])("does not readmit a user to a service that was destroyed with %s", (last, admitted) => {
  const first = define("web", "a:ann,bob");
  const cluster = new TestCluster().run(first);
  cluster.deploy(define("web", last, 2));
  destroy(cluster.end("web", "complete"), "web").restore(first);
  expect(cluster.read().wanted.settings.hosts.map(({ host }) => listUsers(cluster, host))).toEqual(admitted);
});

it.each([
  [[8000], [], []],
  [[8000], [9000], [9000]],
  [[8000], [8000, 9000], [8000]],
])("gives a service that had the ports %j and has %j the ports %j", (then, now, expected) => {
  const listen = (ports: number[]) => parse("", { listeners: ports.map((port) => ({ port, target: 80 })) });
  expect(restore(listen(then), listen(now)).settings.listeners.map(({ port }) => port)).toEqual(expected);
});

it.each([
  ["", []],
  ["--port=80-tcp:9000", ["9000/tcp"]],
  ["--port=90-tcp:9000", []],
  ["--port=80-tcp:127.0.0.1:8000", ["127.0.0.1:8000/tcp"]],
  ["--port=80-tcp:8000", ["8000/tcp"]],
])("returns from %j to a container that has published port 8000 with %j", (now, expected) => {
  const publish = (flags: string) =>
    propose({ replicas: 1, text: `ExecStartPre=/rt-prepare image ${flags} -- serve` }, { network: "bridge" });
  const cluster = new TestCluster().run(publish(now));
  cluster.restore(keepPlace(cluster.view, publish("--port=80-tcp:8000")));
  expect(cluster.read().wanted.published?.map(({ port }) => port)).toEqual(expected);
});

it("keeps a renumbered port on the address of the earlier code", () => {
  const publish = (flags: string) =>
    propose({ replicas: 1, text: `ExecStartPre=/rt-prepare image ${flags} -- serve` }, { network: "bridge" });
  const cluster = new TestCluster().run(publish("--port=80-tcp:9000"));
  cluster.restore(keepPlace(cluster.view, publish("--port=80-tcp:10.8.0.1:8000")));
  expect(cluster.read().wanted.published?.map(({ port }) => port)).toEqual(["10.8.0.1:9000/tcp"]);
});

it("does not let a later `off` open earlier code that has inherited a password", () => {
  const cluster = new TestCluster().run(define("web", "a:ann")).run(define("api", "a/api a/api/hook:off", 2));
  cluster.restore(keepPlace(cluster.view, define("api", "a/api")));
  expect(listUsers(cluster, "a/api/hook")).toBe("ann");
});

it("does not point an open port at an application that has gained a password", () => {
  const listen = (text: string, target: number) => parse(text, { listeners: [{ port: 8000, target }] });
  const define = (settings: Settings) => ({ ...propose({}, { network: "bridge" }), settings });
  const cluster = new TestCluster().run(define(listen("a:ann", 9090)));
  cluster.restore(define(listen("a", 80)));
  expect(cluster.read().wanted.settings.listeners).toEqual([]);
});

it("returns a listener to its earlier target only if the container has given that port up", () => {
  const listen = (target: number, declared: readonly number[]) => {
    const ports = declared.map((port) => ({ port, isHttp: false }));
    const proposal = propose({ ports }, { network: "bridge" });
    return { ...proposal, settings: { ...proposal.settings, listeners: [{ port: 9000, target }] } };
  };
  const hidden = new TestCluster().run(listen(8080, [8080, 9090]));
  expect(() => hidden.restore(listen(9090, [8080, 9090]))).toThrow("would lead port 9000 to port 9090");

  const renumbered = new TestCluster().run(listen(8080, [8080]));
  renumbered.restore(listen(9090, [9090]));
  expect(renumbered.read().wanted.settings.listeners).toEqual([{ port: 9000, target: 9090 }]);
});

it("refuses to bring back a service that its caller could no longer reach", () => {
  const container = (name: string, networks?: Settings["networks"]) =>
    propose({ name, networks }, { network: "bridge" });
  const cluster = new TestCluster().run(container("cache")).run(container("web", [{ name: "default_front" }]));
  const earlier = [container("cache"), { ...container("web"), dependsOn: ["cache"] }];
  expect(() => destroy(cluster, "cache").restore(...earlier)).toThrow("would share no network");
});

it("refuses to return to a port in the machine's network", () => {
  const cluster = new TestCluster().run();
  const earlier = propose({ ports: [{ port: 8080, isHttp: true }] });
  expect(() => cluster.restore(earlier)).toThrow("would open port 8080/tcp");
});

it.each([
  ["restores a list", "a:ann", "a", "a:ann", 0],
  ["keeps a list", "a", "a:ann", "a:ann", 1],
  ["keeps out a user who was removed", "a:ann,bob", "a:bob", "a:bob", 1],
  ["removes a user who was added", "a:ann", "a:ann,bob", "a:ann", 0],
  ["keeps the current list if the two have nobody in common", "a:ann", "a:bob", "a:bob", 1],
  ["takes the narrower network", "a:10.0.0.0/8", "a:10.1.0.0/16,192.0.2.1", "a:10.1.0.0/16", 1],
  ["combines the two kinds", "a:ann", "a:10.0.0.0/8", "a:ann,10.0.0.0/8", 1],
  ["brings back a path with its list", "a a/admin:ann", "a", "a a/admin:ann", 0],
  ["does not let that list replace one in force", "a a/admin:ann", "a:bob", "a:bob a/admin:bob,0.0.0.0/32", 3],
  ["does not turn a password off", "a:ann a/hook:off", "a:ann a/hook", "a:ann a/hook:ann", 1],
  ["keeps a path open that both releases leave open", "a a/hook", "a:ann a/hook:off", "a:ann a/hook", 1],
  ["keeps a removed user out of a renamed path", "a a/admin:ann,bob", "a a/staff:ann", "a a/admin:ann a/staff:ann", 2],
  ["protects a renamed host", "old:ann old/admin:bob", "new", "new:ann new/admin:bob", 0],
  ["needs no list without hosts", "a:ann", "", "", 0],
])("a rollback %s", (_, then, now, expected, keptCount) => {
  const { settings, kept } = restore(parse(then), parse(now));
  expect([format(Settings.parse(settings)), kept.length]).toEqual([expected, keptCount]);
});

it.each([
  [["*"], ["blog"], ["blog"], true],
  [["blog"], ["*"], ["blog"], false],
  [["blog", "mail"], ["mail", "wiki"], ["mail"], true],
])("a rollback to AllowFrom=%j from %j admits %j", (then, now, allowFrom, isKept) => {
  const { settings, kept } = restore(parse("", { allowFrom: then }), parse("", { allowFrom: now }));
  expect([settings.allowFrom, kept.includes("AllowFrom=")]).toEqual([allowFrom, isKept]);
});

it("keeps the redirect of a host that was added later", () => {
  const redirects = [{ scope: parsePlace("www"), to: "https://a", status: 308 as const }];
  expect(restore(parse("a"), parse("a www", { redirects })).settings.redirects).toEqual(redirects);
});

it("shortens lists that would not fit into a record, and opens no host", () => {
  const hosts = Array.from({ length: 30 }, (_, i) => `h${i}`).join(" ");
  const allowedClients = Array.from({ length: 30 }, (_, i) => ({ network: `10.0.0.${i}` }));
  const settings = Settings.parse(restore(parse(hosts), parse(hosts, { allowedClients })).settings);
  expect(settings.hosts.filter((host) => !resolveAccess(buildRules("web", settings), host).allowedClients)).toEqual([]);
});

it.each([
  [["2001:db8::/32"], ["2001:db8:1::/48", "2001:db9::1"], ["2001:db8:1::/48"]],
  [
    ["::/0", "10.0.0.0/8"],
    ["::ffff:10.0.0.1", "10.0.0.0/8"],
    ["10.0.0.0/8", "::ffff:10.0.0.1"],
  ],
  [["0.0.0.0/0"], ["::1"], []],
])("intersects %j and %j", (a, b, expected) => {
  expect(intersectNetworks(a, b)).toEqual(expected);
});

it.each([
  ["a:ann", "a", ["a BECOMES PUBLIC: it no longer asks for a password"]],
  ["a:ann,10.0.0.1", "a:10.0.0.1", ["a no longer asks for a password"]],
  ["a a/admin:ann", "a", ["a/admin BECOMES PUBLIC: it no longer asks for a password"]],
  ["old:ann", "new", ["new BECOMES PUBLIC: it no longer asks for a password"]],
  ["a:ann a/admin:bob", "a:ann", []],
  ["a:10.0.0.1", "a:0.0.0.0/0", ["a BECOMES PUBLIC: it is no longer limited to certain addresses"]],
  ["*.a *.a/admin:ann", "*.a *.a/admin:ann x.a", ["x.a/admin BECOMES PUBLIC: it no longer asks for a password"]],
  ["*.a x.a:ann", "*.a", ["x.a BECOMES PUBLIC: it no longer asks for a password"]],
  ["a:ann", "", []],
])("warns about a deploy from %j to %j", (before, after, expected) => {
  expect(warnAboutAccess(buildRules("web", parse(before)), buildRules("web", parse(after)), ["web"])).toEqual(expected);
});

it.each(["*.a *.a/admin:ann x.a", "*.a *.a/admin:ann x.a:bob", "*.a/admin:10.0.0.1 x.a:ann"])(
  "refuses the hosts %j, since one leads around a list of its wildcard",
  (text) => {
    expect(() => new TestCluster().deploy(define("web", text))).toThrow("Add Host=x.a/admin, with the lists");
  },
);

it.each([
  ["*.a *.a/admin:ann x.a x.a/admin:ann", "ann"],
  ["*.a *.a/admin:ann x.a x.a/admin:off", "everybody"],
  ["*.a *.a/admin:ann x.a:ann", "ann"],
  ["*.a:ann x.a", "everybody"],
])("accepts the hosts %j", (text, expected) => {
  expect(listUsers(new TestCluster().run(define("web", text)), "x.a/admin")).toBe(expected);
});

it("accepts a further deploy of a service whose host already leads around a list of its wildcard", () => {
  const cluster = new TestCluster().run(define("web", "*.a"));
  const wanted = { ...cluster.read().wanted, settings: parse("*.a *.a/admin:ann x.a") };
  cluster.update({ wanted, good: wanted });
  expect(listUsers(cluster.run(define("web", "*.a *.a/admin:ann x.a", 2)), "y.a/admin")).toBe("ann");
});

it("warns when a path that release 0.5.0 left open begins to inherit a list", () => {
  const before = buildRules("web", parse("a:ann a/hook", { withoutLogin: undefined }));
  expect(warnAboutAccess(before, buildRules("web", parse("a:ann a/hook")), ["web"])).toEqual([
    "a/hook now inherits a restriction from a. To keep it open, add BasicAuth=a/hook off",
  ]);
});

it("keeps a password that a failed deploy was to lift when the service that has it is destroyed", () => {
  const cluster = new TestCluster().run(define("guard", "*.a:ann")).run(define("api", "x.a/api"));
  cluster.deploy(define("web", "x.a"));
  expect(listUsers(destroy(cluster.end("web", "fail"), "guard"), "x.a/api")).toBe("ann");
});

it("lets no path with a maintenance page fall to a service without one", () => {
  const cluster = new TestCluster().run(define("web", "a")).run(define("api", "a/api"));
  const maintenance = { page: "soon", exempt: [] };
  cluster.update({ maintenance }, "api");
  expect(() => destroy(cluster, "api")).toThrow("a/api would lead to web, which shows no maintenance page");
  expect(() => cluster.deploy(define("api", "b", 2))).toThrow("First run fleetctl maintenance on web");
  expect(listUsers(destroy(cluster.update({ maintenance }), "api"), "a/api")).toBe("everybody");
});

it.for([
  ["a deploy that renames it", [define("web", "a:staff a/manage:owner", 2)]],
  ["one that moves it to another service", [define("web", "a:staff", 2), define("admin", "b:owner")]],
] as const)("keeps the list of a path that has other users than its host through %s, and its revert", ([, file]) => {
  const cluster = new TestCluster().run(define("web", "a:staff a/admin:owner"));
  cluster.deploy(file);
  expect(listUsers(cluster, "a/admin")).toBe("owner");
  expect(format(cluster.end("web", "fail").read().wanted.settings)).toContain("a/admin:owner");
});

it.for(["a/admin:owner", "a/admin:off"])("leaves %s as it was if both its service and the one above fail", (path) => {
  const cluster = new TestCluster().run(define("web", "a:staff")).run(define("admin", path));
  const readAccess = () => resolveAccess(listHostRules(cluster.view.listedServices()), parsePlace("a/admin"));
  const before = readAccess();
  cluster.deploy([define("web", "a:staff", 2), define("admin", "b:owner", 2)]);
  cluster.end("web", "fail").end("admin", "fail");
  expect(readAccess()).toEqual(before);
});

it.for([
  ["the same service", [define("web", "*.a *.a/admin:root")]],
  ["another service", [define("web", "*.a"), define("admin", "*.a/admin:root")]],
] as const)("keeps a path of %s restricted when a host falls to its wildcard", ([, file]) => {
  const cluster = new TestCluster().run(define("beta", "beta.a:ann,root"));
  for (const service of file) cluster.run(service);
  destroy(cluster, "beta");
  expect(listUsers(cluster, "beta.a")).not.toBe("everybody");
  expect(listUsers(cluster, "beta.a/admin")).toBe("root");
});

it("admits nobody to a path that falls to a service whose user has the same name, but another password", () => {
  const admin = define("admin", "a/admin:root");
  const logins = admin.settings.logins?.map((login) => ({ ...login, hash: `{SHA}${"b".repeat(27)}=` }));
  const cluster = new TestCluster().run(define("web", "a:root"));
  cluster.run({ ...admin, settings: { ...admin.settings, logins } });
  const rules = listHostRules(destroy(cluster, "admin").view.listedServices());
  expect(resolveAccess(rules, parsePlace("a/admin")).allowedClients).toEqual(["0.0.0.0/32"]);
});

it.for([
  ["open", [8000]],
  ["closed", []],
] as const)("gives a failed rollback the state before it, in which a port was %s", ([, ports]) => {
  const cluster = new TestCluster().run(propose({ listeners: [{ port: 8000, target: 80 }] }));
  const before = cluster.read().wanted;
  cluster.run(propose({ version: 2 })).update({ isRolledBack: true, portsBeforeRollback: [...ports] });
  const next = new NextState(cluster.view, "controller");
  next.put(undoRelease(cluster.read(), before, { reason: "another service has failed" }));
  cluster.apply(...admit(next).writes);
  expect(cluster.read().wanted.settings.listeners.map(({ port }) => port)).toEqual(ports);
});

it.for([
  ["a user", "ann", "bob"],
  ["a network", "10.0.0.0/8", "192.0.2.0/24"],
] as const)("readmits no removed client to a renamed path, if it is %s", ([, removed, added]) => {
  const { settings } = restore(parse(`a a/admin:${removed}`), parse(`a a/manage:${added}`));
  const access = resolveAccess(buildRules("web", settings), parsePlace("a/admin"));
  expect(access.allowedClients).toEqual(["0.0.0.0/32"]);
});

it("keeps an inherited password with its own service, if the path of the destroyed one falls to a third", () => {
  const cluster = new TestCluster().run(define("web", "a")).run(define("admin", "a/admin:ann"));
  cluster.run(define("api", "a/admin/api"));
  destroy(cluster, "admin").run(define("web", "a", 2));
  expect(listUsers(cluster, "a/admin/api")).toBe("ann");
});

it("keeps the password of a similar path when a destroyed service leaves its own to the one above", () => {
  const cluster = new TestCluster().run(define("web", "a a/api:ann")).run(define("keys", "a/api-keys:10.0.0.0/8"));
  expect(listUsers(destroy(cluster, "keys"), "a/api-keys")).toBe("ann");
});

it("gives a later path the password of the earlier one that it resembles", () => {
  expect(format(restore(parse("a a/api:ann"), parse("a a/api:ann a/api-keys")).settings)).toContain("a/api-keys:ann");
});

it("guards the other spellings of a restricted path that earlier code has left to another service", () => {
  const cluster = new TestCluster().run(define("web", "a", 2)).run(define("admin", "a/admin"));
  cluster.restore(keepPlace(cluster.view, define("web", "a a/admin:ann")));
  const rule = listHostRules(cluster.view.listedServices()).find(({ prefix }) => prefix === "/admin");
  expect(rule).toMatchObject({ service: "admin", shadowed: { service: "web", logins: [{ user: "ann" }] } });
});

it("readmits no removed user to a renamed path, although he is still on the list of its host", () => {
  const { settings } = restore(parse("a:ann,bob,cy a/admin:ann,bob"), parse("a:ann,bob,cy a/office:ann"));
  expect(format(settings)).toBe("a:ann,bob,cy a/admin:ann a/office:ann");
});

it("applies a later deploy's list to a host that still waits for its new service", () => {
  const withUsers = (text: string, hosts: string, version: number) => {
    const { logins = [] } = parse(`a:${text}`);
    const web = define("web", hosts, version);
    return { ...web, settings: { ...web.settings, logins: logins.map(({ user, hash }) => ({ user, hash })) } };
  };
  const cluster = new TestCluster().run(withUsers("ann,bob", "a b", 1));
  cluster.deploy([withUsers("ann,bob", "a", 2), define("api", "b:ann,bob")]);
  cluster.end("web", "complete").run(withUsers("ann", "a", 3));
  expect(listUsers(cluster, "b")).toBe("ann");
});

it.each(["ann,bob", "10.0.0.0/8,11.0.0.0/8"])("removes a visitor from all services that share the list %s", (list) => {
  const [kept = ""] = list.split(",");
  const deployOne = (ofWeb: string, ofApi: string) => {
    const cluster = new TestCluster().run(define("web", `a:${list}`)).run(define("api", `b:${list}`));
    cluster.deploy(define("web", `a:${ofWeb}`), { unsent: [{ name: "api", ...parse(`b:${ofApi}`) }] });
    return format(cluster.read("web").wanted.settings);
  };
  expect(() => deployOne(kept, kept)).toThrow(/api would still accept .* Deploy them in the same command/);
  expect(deployOne(kept, list)).toBe(`a:${kept}`);
  expect(deployOne(list, kept)).toBe(`a:${list}`);
});
