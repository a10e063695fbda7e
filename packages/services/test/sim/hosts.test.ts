// Stories about hosts with settings that the judge's files do not have: redirects, maintenance pages and other
// projects.
import { listEnclosing, resolveAccess } from "@keelson/proxy/core";
import { describe, expect, it, onTestFinished } from "vitest";
import { setMaintenance } from "../../src/handlers/ingress.ts";
import { defineService, type FileService, SimOperator } from "../../src/testing/sim-operator.ts";
import { SimServices } from "../../src/testing/sim-services.ts";
import { listHostRules, listListenerRules } from "../../src/traffic/core/host-rules.ts";

const SHOP = { host: "shop.test", prefix: "" };
const WWW = { host: "www.test", prefix: "" };
const ADMIN = { host: "shop.test", prefix: "/admin" };
const ANN = { user: "ann", hash: `{SHA}${"a".repeat(27)}=` };
const WWW_ADMIN = { ...WWW, prefix: "/admin" };
const PAGE = { page: "Back soon", exempt: [] };
const TO_SHOP = [{ scope: WWW, to: "https://shop.test", status: 301 as const }];

const define = (name: string, version: number, more: Partial<FileService> = {}): FileService => ({
  name,
  version,
  replicas: 1,
  minReadyMs: 0,
  network: "bridge",
  ports: [{ port: 8080, isHttp: true }],
  ...more,
});

async function start() {
  const sim = new SimServices(1);
  onTestFinished(() => sim[Symbol.asyncDispose]());
  const user = await SimOperator.open(sim);
  const finish = async (command: Promise<unknown>) => {
    await command;
    await user.settle();
  };
  /** Says what a visitor gets, such as `shop-web for ann`. */
  const visit = (host: string, prefix = "") => {
    const rules = listHostRules(sim.view.listedServices());
    const [rule] = listEnclosing(rules, { host, prefix });
    if (rule === undefined) return "nothing";
    if (rule.redirect !== undefined) return rule.redirect.to;
    if (sim.view.get("service", rule.service)?.maintenance !== undefined) return "the maintenance page";
    const users = resolveAccess(rules, { host, prefix }).logins?.map((login) => login.user);
    return `${rule.service} for ${users?.join() ?? "all"}`;
  };
  return {
    sim,
    user,
    finish,
    visit,
    setPage: (name: string, page: typeof PAGE | undefined) =>
      sim.fleet.drive(setMaintenance({ view: sim.view, writer: sim.fleet.writer }, name, page)),
    deploy: (...file: FileService[]) => finish(user.deploy(file, { isPruning: true })),
    rollBack: (release?: number) => finish(user.call("rollbackProject", { release }, "shop")),
  };
}

it("lets no host that has stopped redirecting lead around a password", async () => {
  const { deploy, rollBack, visit } = await start();
  await deploy(define("web", 1, { hosts: [SHOP, WWW] }));
  await deploy(define("web", 2, { hosts: [SHOP, ADMIN, WWW], logins: [{ ...ANN, scope: ADMIN }], redirects: TO_SHOP }));
  await rollBack();
  expect([visit("www.test"), visit("www.test", "/admin")]).toEqual(["shop-web for all", "shop-web for ann"]);
});

it.for([
  [
    "another service",
    [define("web", 1, { hosts: [SHOP, WWW] }), define("admin", 1, { hosts: [WWW_ADMIN], logins: [ANN] })],
  ],
  ["the service itself", [define("web", 1, { hosts: [SHOP, WWW, WWW_ADMIN], logins: [{ ...ANN, scope: WWW_ADMIN }] })]],
] as const)("keeps a redirect to another service's password, if %s had the path before", async ([, first]) => {
  const { deploy, rollBack, visit } = await start();
  await deploy(...first);
  const admin = define("admin", 2, { hosts: [ADMIN], logins: [{ ...ANN, user: "bob" }] });
  await deploy(define("web", 2, { hosts: [SHOP, WWW], redirects: TO_SHOP }), admin);
  await rollBack();
  expect(visit("www.test", "/admin")).toBe("https://shop.test");
});

it("leads no host and no port of later code around the password of the code that a rollback starts", async () => {
  const { sim, user, deploy, visit } = await start();
  await deploy(define("web", 1, { hosts: [SHOP, ADMIN, WWW], logins: [{ ...ANN, scope: ADMIN }], redirects: TO_SHOP }));
  await deploy(define("web", 2, { hosts: [SHOP, WWW], listeners: [{ port: 81, target: 8080 }] }));
  await user.call("rollbackProject", {}, "shop");
  expect(sim.view.get("service", "shop-web")?.phase).toBe("deploying");
  expect([visit("www.test", "/admin"), visit("shop.test", "/admin")]).toEqual([
    "https://shop.test",
    "shop-web for ann",
  ]);
  expect(listListenerRules(sim.view.listedServices(), [])).toEqual([]);
});

describe("a redirect to a password", () => {
  const toPrivate = (scope: typeof SHOP) => [{ scope, to: "https://www.test", status: 308 as const }];
  const admin = define("admin", 1, { hosts: [WWW], logins: [ANN] });

  it("leaves that password behind when its service is destroyed", async () => {
    const { user, deploy, finish, visit } = await start();
    const edge = define("edge", 1, { hosts: [ADMIN], redirects: toPrivate(ADMIN) });
    await deploy(define("web", 1, { hosts: [SHOP] }), admin, edge);
    await finish(user.call("destroyService", {}, "shop-edge"));
    expect([visit("shop.test"), visit("shop.test", "/admin")]).toEqual(["shop-web for all", "shop-web for ann"]);
  });

  it("leaves that password behind when a rollback ends it", async () => {
    const { deploy, rollBack, visit } = await start();
    const settings = { hosts: [SHOP, WWW], logins: [{ ...ANN, scope: WWW }] };
    await deploy(define("web", 1, settings));
    await deploy(define("web", 2, { ...settings, redirects: toPrivate(SHOP) }));
    await rollBack();
    expect(visit("shop.test")).toBe("shop-web for ann");
  });

  it("returns with the code whose pages it has hidden", async () => {
    const { deploy, rollBack, visit } = await start();
    await deploy(define("web", 1, { hosts: [SHOP, ADMIN], redirects: toPrivate(ADMIN) }), admin);
    await deploy(define("web", 2, { hosts: [SHOP] }), admin);
    await rollBack();
    expect([visit("shop.test"), visit("shop.test", "/admin")]).toEqual(["shop-web for all", "https://www.test"]);
  });
});

it("brings a pruned service back with the redirects of its last hosts", async () => {
  const { deploy, rollBack, visit } = await start();
  await deploy(define("db", 1), define("web", 1, { hosts: [SHOP] }));
  await deploy(define("db", 1), define("web", 1, { hosts: [SHOP, WWW], redirects: TO_SHOP }));
  await deploy(define("db", 1));
  await rollBack(1);
  expect(visit("www.test")).toBe("https://shop.test");
});

it("gives a renamed service its host back, although its successor was ready before it had gone", async () => {
  const { deploy, rollBack, visit } = await start();
  await deploy(define("web", 1, { hosts: [SHOP] }));
  await deploy(define("app", 2, { hosts: [SHOP] }));
  await rollBack();
  expect(visit("shop.test")).toBe("shop-web for all");
});

it("keeps a renamed service until the one that a rollback brings back has run", async () => {
  const { user, deploy, visit } = await start();
  await deploy(define("web", 1, { hosts: [SHOP] }));
  await deploy(define("app", 2, { hosts: [SHOP] }));
  await user.call("rollbackProject", {}, "shop");
  expect(visit("shop.test")).toBe("shop-app for all");
  await user.settle();
  expect([visit("shop.test"), ...user.listServices().map(({ name }) => name)]).toEqual([
    "shop-web for all",
    "shop-web",
  ]);
});

it("keeps the password that old code has inherited from a service that is replaced", async () => {
  const { deploy, visit } = await start();
  await deploy(
    define("gate", 1, { hosts: [SHOP], logins: [ANN] }),
    define("api", 1, { hosts: [ADMIN], withoutLogin: [] }),
  );
  await deploy(
    define("front", 1, { hosts: [SHOP] }),
    define("api", 2, { hosts: [ADMIN], withoutLogin: [], behaviour: "unready" }),
  );
  expect([visit("shop.test"), visit("shop.test", "/admin")]).toEqual(["shop-gate for ann", "shop-api for ann"]);
});

it("protects a path of earlier code again when the service that has taken it is destroyed", async () => {
  const { user, finish, deploy, rollBack, visit } = await start();
  await deploy(define("web", 1, { hosts: [SHOP, ADMIN], logins: [{ ...ANN, scope: ADMIN }] }));
  await deploy(define("web", 2, { hosts: [SHOP] }), define("admin", 1, { hosts: [ADMIN] }));
  await rollBack();
  expect(visit("shop.test", "/admin")).toBe("shop-admin for all");
  await finish(user.call("destroyService", {}, "shop-admin"));
  expect([visit("shop.test"), visit("shop.test", "/admin")]).toEqual(["shop-web for all", "shop-web for ann"]);
});

it("refuses a rollback that would close the last port of a service", async () => {
  const { deploy, rollBack } = await start();
  const listen = (port: number) => ({ ports: [{ port, isHttp: true }], listeners: [{ port, target: port }] });
  await deploy(define("web", 1, listen(3000)));
  await deploy(define("web", 2, listen(8080)));
  await expect(rollBack()).rejects.toThrow("shop-web would have no port left");
});

it("refuses a rollback to a version that had only a host name, if a port has replaced that", async () => {
  const { deploy, rollBack } = await start();
  await deploy(define("web", 1, { hosts: [SHOP] }));
  await deploy(define("web", 2, { listeners: [{ port: 8000, target: 8080 }] }));
  await expect(rollBack()).rejects.toThrow("only a deploy can open shop.test again");
});

it("keeps a port open when untried code with another target is reverted", async () => {
  const { sim, user, finish, deploy } = await start();
  const listen = (target: number) => ({ ports: [{ port: target, isHttp: true }], listeners: [{ port: 8000, target }] });
  await deploy(define("web", 1, listen(80)));
  await deploy(define("web", 2, { ...listen(8080), replicas: 0, behaviour: "fail" }));
  await finish(user.call("scale", { replicas: 1 }, "shop-web"));
  expect(sim.view.get("service", "shop-web")?.wanted.settings.listeners).toEqual([{ port: 8000, target: 80 }]);
});

it("restores no redirect to a name that is gone", async () => {
  const { deploy, rollBack, visit } = await start();
  await deploy(define("web", 1, { hosts: [SHOP, WWW], redirects: TO_SHOP }));
  await deploy(define("web", 2, { hosts: [WWW] }));
  await rollBack();
  expect(visit("www.test")).toBe("shop-web for all");
});

it("keeps a host with its service if its move to another project fails", async () => {
  const { user, deploy, finish, visit } = await start();
  await deploy(define("web", 1, { hosts: [SHOP] }));
  const broken = defineService(define("web", 1, { hosts: [SHOP], behaviour: "unready", timeoutMs: 10_000 }));
  const blog = { ...broken, name: "blog-web", runtime: { ...broken.runtime, project: "blog" } };
  await finish(user.call("deploy", { services: [defineService(define("web", 1)), blog] }));
  expect(visit("shop.test")).toBe("shop-web for all");
});

it("shows the maintenance page also at a path that another service takes over", async () => {
  const { deploy, setPage, visit } = await start();
  await deploy(define("web", 1, { hosts: [SHOP] }));
  await setPage("shop-web", PAGE);
  await deploy(define("web", 1, { hosts: [SHOP] }), define("admin", 1, { hosts: [ADMIN] }));
  expect(visit("shop.test", "/admin")).toBe("the maintenance page");
});

it.for<Partial<FileService>>([{}, { mounts: { "/data": "files" } }])(
  "keeps the maintenance page when a service with %j and its host are renamed together",
  async (more) => {
    const { deploy, setPage, visit } = await start();
    const blog = define("blog", 1, { hosts: [{ host: "blog.test", prefix: "" }] });
    await deploy(define("web", 1, { hosts: [SHOP], ...more }), blog);
    await setPage("shop-web", PAGE);
    await deploy(define("site", 1, { hosts: [WWW], ...more }), blog);
    expect([visit("www.test"), visit("blog.test")]).toEqual(["the maintenance page", "shop-blog for all"]);
  },
);

it("keeps the maintenance page of a volume when such a rename is rolled back", async () => {
  const { deploy, rollBack, setPage, visit } = await start();
  const blog = define("blog", 1, { hosts: [{ host: "blog.test", prefix: "" }] });
  const mounts = { "/data": "files" };
  await deploy(define("web", 1, { hosts: [SHOP], mounts }), blog);
  await deploy(define("site", 1, { hosts: [WWW], mounts }), blog);
  await setPage("shop-site", PAGE);
  await rollBack();
  expect(visit("shop.test")).toBe("the maintenance page");
});

it.for([
  ["a service", [define("db", 1)]],
  ["a project", []],
] as const)("gives a deploy the maintenance page of %s that was destroyed", async ([, others]) => {
  const { sim, user, finish, deploy, setPage, visit } = await start();
  await deploy(define("web", 1, { hosts: [SHOP] }), ...others);
  await setPage("shop-web", PAGE);
  await finish(user.call("destroyService", {}, "shop-web"));
  await sim.fleet.run(60_000);
  await deploy(define("app", 2, { hosts: [SHOP] }), ...others);
  expect(visit("shop.test")).toBe("the maintenance page");
});

it.for([
  ["a path below it", define("api", 2, { hosts: [ADMIN] }), ADMIN],
  ["a further host", define("blog", 2, { hosts: [WWW] }), WWW],
  ["its new host", define("web", 2, { hosts: [WWW] }), WWW],
  ["a service that had no host", define("db", 2, { hosts: [SHOP] }), SHOP],
] as const)("shows the page of a destroyed service at %s", async ([, service, { host, prefix }]) => {
  const { user, finish, deploy, setPage, visit } = await start();
  await deploy(define("web", 1, { hosts: [SHOP] }), define("db", 1));
  await setPage("shop-web", PAGE);
  await finish(user.call("destroyService", {}, "shop-web"));
  await deploy(service);
  expect(visit(host, prefix)).toBe("the maintenance page");
});

it.for([
  ["has been destroyed", SHOP, true],
  ["has another host", WWW, false],
] as const)("gives a service that returns the page of a successor that %s", async ([, place, isDestroyed]) => {
  const { user, finish, deploy, rollBack, setPage, visit } = await start();
  const blog = define("blog", 1, { hosts: [{ host: "blog.test", prefix: "" }] });
  await deploy(define("web", 1, { hosts: [SHOP] }), blog);
  await deploy(define("site", 2, { hosts: [place] }), blog);
  await setPage("shop-site", PAGE);
  if (isDestroyed) await finish(user.call("destroyService", {}, "shop-site"));
  await rollBack(1);
  expect([visit("shop.test"), visit("blog.test")]).toEqual(["the maintenance page", "shop-blog for all"]);
});

it("keeps a page that was turned on between two attempts at a rename", async () => {
  const { deploy, setPage, visit } = await start();
  await deploy(define("web", 1, { hosts: [SHOP] }));
  await deploy(define("site", 2, { hosts: [WWW], behaviour: "fail" }));
  await setPage("shop-web", PAGE);
  await deploy(define("site", 3, { hosts: [WWW] }));
  expect(visit("www.test")).toBe("the maintenance page");
});

it("keeps a maintenance page on a path whose new service is deployed after a failure", async () => {
  const { deploy, setPage, visit } = await start();
  const web = define("web", 1, { hosts: [SHOP] });
  await deploy(web, define("admin", 1, { hosts: [ADMIN], behaviour: "fail" }));
  await setPage("shop-web", PAGE);
  await deploy(web, define("admin", 2, { hosts: [ADMIN] }));
  expect(visit("shop.test", "/admin")).toBe("the maintenance page");
});

it("gives an open service no path below a maintenance page", async () => {
  const { deploy, setPage } = await start();
  await deploy(define("web", 1, { hosts: [SHOP] }), define("admin", 1, { hosts: [WWW] }));
  await setPage("shop-web", PAGE);
  const file = [define("web", 1, { hosts: [SHOP] }), define("admin", 2, { hosts: [WWW, ADMIN] })];
  await expect(deploy(...file)).rejects.toThrow("shop.test/admin would lead to shop-admin");
});

it("gives no maintenance page to a service that has open hosts", async () => {
  const { deploy, setPage, visit } = await start();
  await deploy(define("web", 1, { hosts: [SHOP] }), define("old", 1, { hosts: [WWW] }));
  await setPage("shop-old", PAGE);
  await expect(deploy(define("web", 2, { hosts: [SHOP, WWW] }))).rejects.toThrow("www.test would lead to shop-web");
  await deploy(define("web", 2, { hosts: [SHOP, WWW], redirects: TO_SHOP }));
  expect([visit("shop.test"), visit("www.test")]).toEqual(["shop-web for all", "https://shop.test"]);
});

it("opens no further host of a project that shows the maintenance page at all of them", async () => {
  const { deploy, setPage, visit } = await start();
  await deploy(define("web", 1, { hosts: [SHOP] }));
  await setPage("shop-web", PAGE);
  await deploy(define("web", 1, { hosts: [SHOP] }), define("site", 1, { hosts: [WWW] }));
  expect(visit("www.test")).toBe("the maintenance page");
});

it("does not bring back a maintenance page that has ended after a rename", async () => {
  const { deploy, rollBack, setPage, visit } = await start();
  await deploy(define("web", 1, { hosts: [SHOP] }));
  await setPage("shop-web", PAGE);
  await deploy(define("app", 1, { hosts: [SHOP] }));
  expect(visit("shop.test")).toBe("the maintenance page");
  await setPage("shop-app", undefined);
  await rollBack();
  expect(visit("shop.test")).toBe("shop-web for all");
});

it.for(["shop-web", "shop-proxy"])("shows the page of %s while a deploy moves its host, and after", async (name) => {
  const { sim, user, deploy, setPage, visit } = await start();
  await deploy(define("web", 1, { hosts: [SHOP] }));
  await user.deploy([define("web", 1), define("proxy", 1, { hosts: [SHOP], minReadyMs: 30_000 })]);
  await sim.fleet.run(10_000);
  expect(visit("shop.test")).toBe("shop-web for all");
  await setPage(name, PAGE);
  expect(visit("shop.test")).toBe("the maintenance page");
  await user.settle();
  expect(visit("shop.test")).toBe("the maintenance page");
});

it("ends the page of no other site while a deploy moves a path to that one", async () => {
  const { user, finish, deploy, setPage, visit } = await start();
  await deploy(define("web", 1, { hosts: [SHOP] }), define("admin", 1, { hosts: [WWW] }));
  await setPage("shop-web", PAGE);
  await setPage("shop-admin", PAGE);
  const admin = define("admin", 2, { hosts: [WWW, ADMIN], behaviour: "fail" });
  await finish(user.deploy([define("web", 1, { hosts: [SHOP] }), admin], { mayRevert: false }));
  await setPage("shop-web", undefined);
  expect([visit("shop.test"), visit("www.test")]).toEqual(["shop-web for all", "the maintenance page"]);
});

it("returns the target of a redirect together with the code that has last run", async () => {
  const { user, finish, deploy, visit } = await start();
  const redirects = [{ scope: SHOP, to: "https://www.test", status: 308 as const }];
  await deploy(define("web", 1, { hosts: [WWW, SHOP], redirects }));
  await finish(user.call("scale", { replicas: 0 }, "shop-web"));
  await deploy(define("web", 2, { hosts: [SHOP], behaviour: "fail" }));
  await finish(user.call("scale", { replicas: 1 }, "shop-web"));
  expect([visit("shop.test"), visit("www.test")]).toEqual(["https://www.test", "shop-web for all"]);
});

it("lets no new path inherit open access from a service that the file has dropped without --prune", async () => {
  const { user, deploy } = await start();
  const web = define("web", 1, { hosts: [SHOP], logins: [ANN] });
  await deploy(web, define("hooks", 1, { hosts: [ADMIN], withoutLogin: [ADMIN] }));
  const reports = define("reports", 1, { hosts: [{ ...SHOP, prefix: "/admin/reports" }] });
  await expect(user.deploy([web, reports])).rejects.toThrow("inherits from shop-hooks");
});

it("leads no host back to a port of the container that a deploy has hidden", async () => {
  const { deploy, rollBack } = await start();
  const admin = { port: 9090, isHttp: true };
  await deploy(define("web", 1, { hosts: [SHOP], ports: [admin] }));
  await deploy(define("web", 2, { hosts: [SHOP], ports: [{ port: 8080, isHttp: true }, admin] }));
  await expect(rollBack()).rejects.toThrow("to port 9090 of its container");
});

it.for(["before", "during"])(
  "keeps the password of another project's path that is deployed %s a prune",
  async (time) => {
    const { sim, user, deploy, visit } = await start();
    await deploy(define("web", 1, { hosts: [SHOP], logins: [ANN] }), define("worker", 1));
    const own = defineService(define("api", 1, { hosts: [ADMIN] }));
    const foreign = { ...own, name: "blog-api", runtime: { ...own.runtime, project: "blog" } };
    const steps = [
      () => user.call("deploy", { services: [foreign] }),
      () => user.deploy([define("worker", 2, { minReadyMs: 30_000 })], { isPruning: true }),
    ];
    for (const step of time === "before" ? steps : steps.toReversed()) await step();
    await sim.fleet.until("the guard is gone", () => sim.view.get("service", "shop-web") === undefined);
    expect(visit("shop.test", "/admin")).toBe("blog-api for ann");
  },
);

it("returns to code with the password that it inherited from another project, which is gone", async () => {
  const { user, finish, deploy, rollBack, visit } = await start();
  const own = defineService(define("web", 1, { hosts: [SHOP], logins: [ANN] }));
  const foreign = { ...own, name: "blog-web", runtime: { ...own.runtime, project: "blog" } };
  await finish(user.call("deploy", { services: [foreign] }));
  await deploy(define("api", 1, { hosts: [ADMIN] }));
  await deploy(define("api", 2, { hosts: [ADMIN], withoutLogin: [ADMIN] }));
  await finish(user.call("destroyService", {}, "blog-web"));
  expect(visit("shop.test", "/admin")).toBe("shop-api for all");
  await rollBack();
  expect(visit("shop.test", "/admin")).toBe("shop-api for ann");
});

it("gives a new password to another project's path, although its source was destroyed in between", async () => {
  const { sim, user, finish, deploy } = await start();
  await deploy(define("web", 1, { hosts: [SHOP], logins: [ANN] }));
  const own = defineService(define("api", 1, { hosts: [ADMIN] }));
  const foreign = { ...own, name: "blog-api", runtime: { ...own.runtime, project: "blog" } };
  await finish(user.call("deploy", { services: [foreign] }));
  await finish(user.call("destroyService", {}, "shop-web"));

  const withLogin = (login: typeof ANN) => deploy(define("web", 1, { hosts: [SHOP], logins: [login] }));
  await expect(withLogin({ ...ANN, user: "bob" })).rejects.toThrow("blog-api would admit other visitors");
  const renewed = { ...ANN, hash: `{SHA}${"b".repeat(27)}=` };
  await withLogin(renewed);
  expect(resolveAccess(listHostRules(sim.view.listedServices()), ADMIN).logins).toEqual([renewed]);
});

it.for([
  ["host", "bridge", "would use the network of its machine again"],
  ["bridge", "none", "would have a network again"],
] as const)("returns to the network mode %s neither in a rollback nor in a revert", async ([wide, narrow, refusal]) => {
  const { sim, user, finish, deploy, rollBack } = await start();
  await deploy(define("cache", 1, { network: wide, ports: [] }), define("worker", 1));
  const file = [define("cache", 2, { network: narrow, ports: [] }), define("worker", 2, { behaviour: "unready" })];
  await finish(user.deploy(file, { isAtomic: true }));
  expect(sim.view.get("service", "shop-cache")?.wanted.runtime.network).toBe(narrow);
  await expect(rollBack()).rejects.toThrow(refusal);
});

const GUARDED = { hosts: [WWW, WWW_ADMIN], logins: [{ ...ANN, scope: WWW_ADMIN }] };

it("protects the path of new code on a host that it keeps because a move has failed", async () => {
  const { deploy, visit } = await start();
  await deploy(define("web", 1, { hosts: [SHOP] }));
  await deploy(define("web", 2, GUARDED), define("site", 1, { hosts: [SHOP], behaviour: "fail" }));
  expect([visit("shop.test"), visit("shop.test", "/admin")]).toEqual(["shop-web for all", "shop-web for ann"]);
});

it.for<[string, Partial<FileService>]>([
  ["all hosts", { hosts: [WWW], logins: [ANN] }],
  ["a path", GUARDED],
])("applies a new list for %s on a host that waits for its next service", async ([, settings]) => {
  const { sim, user, deploy, visit } = await start();
  await deploy(define("web", 1, { hosts: [SHOP] }));
  await user.deploy([define("web", 2, settings), define("site", 1, { hosts: [SHOP], minReadyMs: 60_000 })]);
  expect(visit("shop.test", "/admin")).toBe("shop-web for ann");
  await sim.fleet.run(30_000);
  expect([await user.listRunning("web"), visit("shop.test", "/admin")]).toEqual([["v2"], "shop-web for ann"]);
  await user.settle();
  expect(visit("shop.test", "/admin")).toBe("shop-site for all");
});

it("applies a new list on a dropped path whose host belongs to another service", async () => {
  const { user, deploy, visit } = await start();
  const web = define("web", 1, { hosts: [SHOP] });
  await deploy(web, define("admin", 1, { hosts: [ADMIN] }));
  await user.deploy([web, define("admin", 2, { hosts: [WWW], logins: [ANN] })]);
  expect([visit("shop.test"), visit("shop.test", "/admin")]).toEqual(["shop-web for all", "shop-admin for ann"]);
});

it("does not put a renamed site behind the password of an unrelated service", async () => {
  const { deploy, rollBack, visit } = await start();
  await deploy(define("web", 1, { hosts: [SHOP] }));
  await deploy(define("app", 1, { hosts: [SHOP] }), define("admin", 1, { hosts: [WWW], logins: [ANN] }));
  await rollBack();
  expect([visit("shop.test"), visit("www.test")]).toEqual(["shop-web for all", "shop-admin for ann"]);
});

it("does not put a moved site behind the password of the service that has got its old host", async () => {
  const { deploy, rollBack, visit } = await start();
  await deploy(define("web", 1, { hosts: [SHOP] }));
  await deploy(define("web", 2, { hosts: [WWW] }), define("staging", 1, { hosts: [SHOP], logins: [ANN] }));
  await rollBack();
  expect([visit("www.test"), visit("shop.test")]).toEqual(["shop-web for all", "shop-staging for ann"]);
});

it("gives earlier code the password that it had inherited, although the service above has dropped it", async () => {
  const { user, deploy, finish, visit } = await start();
  await deploy(define("web", 1, { hosts: [SHOP], logins: [ANN] }), define("admin", 1, { hosts: [ADMIN] }));
  await deploy(define("web", 2, { hosts: [SHOP] }), define("admin", 2, { hosts: [ADMIN] }));
  await finish(user.call("rollback", {}, "shop-admin"));
  expect([visit("shop.test"), visit("shop.test", "/admin")]).toEqual(["shop-web for all", "shop-admin for ann"]);
});

it("keeps the password of a path whose host goes with the successor that a rollback destroys", async () => {
  const { deploy, rollBack, visit } = await start();
  await deploy(define("web", 1, { hosts: [SHOP] }));
  const site = define("site", 2, { hosts: [SHOP, WWW], logins: [{ ...ANN, scope: WWW }] });
  await deploy(site, define("api", 1, { hosts: [{ ...WWW, prefix: "/api" }] }));
  await rollBack();
  expect([visit("shop.test"), visit("www.test", "/api")]).toEqual(["shop-web for all", "shop-api for ann"]);
});

it("lets a list that has returned with a rollback follow a later restriction above it", async () => {
  const { user, deploy, finish, visit } = await start();
  const admin = (version: number) => define("admin", version, { hosts: [ADMIN] });
  const bob = { ...ANN, user: "bob" };
  await deploy(define("web", 1, { hosts: [SHOP], logins: [ANN, bob] }), admin(1));
  await deploy(define("web", 2, { hosts: [SHOP] }), admin(2));
  await finish(user.call("rollback", {}, "shop-admin"));
  const services = [defineService(define("web", 3, { hosts: [SHOP], logins: [bob] }))];
  await finish(user.call("deploy", { services }));
  expect(visit("shop.test", "/admin")).toBe("shop-admin for bob");
});

it.for([
  ["a removed user", ["ann", "bob"], "shop-web for ann"],
  ["a first password", [], "shop-web for ann"],
  ["none of the users of another host", ["eve"], "shop-web for eve"],
] as const)("applies %s to a dropped host, if each host has its own list", async ([, users, answer]) => {
  const { deploy, visit } = await start();
  const listLogins = (names: readonly string[], ...places: (typeof SHOP)[]) =>
    places.flatMap((scope) => names.map((user) => ({ ...ANN, user, scope })));
  const logins = listLogins(users, SHOP, WWW);
  await deploy(define("web", 1, { hosts: [SHOP, WWW], logins: logins.length === 0 ? undefined : logins }));
  await deploy(define("web", 2, { hosts: [SHOP], logins: listLogins(["ann"], SHOP), behaviour: "fail" }));
  expect(visit("www.test")).toBe(answer);
});
