// What the credential of a project can do to other projects, through the real handlers.

import type { Definition } from "@keelson/service-records/schemas";
import { parseOptions } from "@keelson/unit";
import { expect, it, onTestFinished } from "vitest";
import { planOwners } from "../../src/credentials/core/owners.ts";
import { defineService, SimOperator } from "../../src/testing/sim-operator.ts";
import { SimServices } from "../../src/testing/sim-services.ts";

const IMAGE = `docker.io/library/node@sha256:${"a".repeat(64)}`;
const CONTAINER = `[Service]
PrivateMounts=yes
PrivateNetwork=yes
DevicePolicy=closed
ExecStartPre=/usr/lib/rkt/rt-prepare %N --net=none ${IMAGE}
ExecStart=/usr/lib/rkt/rt-exec /var/lib/rkt/pods/named/%N app
`;

/** Returns a plain container without replicas. */
function define(project: string, name: string, conflicts?: string): Definition {
  const plain = defineService({ name, version: 1, image: IMAGE, network: "bridge", replicas: 0 });
  const options = parseOptions(CONTAINER + (conflicts === undefined ? "" : `[X-Fleet]\nConflicts=${conflicts}\n`));
  return { ...plain, name: `${project}-${name}`, options: [...options], runtime: { ...plain.runtime, project } };
}

async function start() {
  const sim = new SimServices(2);
  onTestFinished(() => sim[Symbol.asyncDispose]());
  const user = await SimOperator.open(sim);
  return {
    sim,
    user,
    view: sim.view,
    asCredential: (project: string, ...services: Definition[]) =>
      user.call("deploy", { services }, "", project).then(() => user.settle()),
    asAdmin: (...services: Definition[]) => user.call("deploy", { services }).then(() => user.settle()),
    destroy: async (name: string) => {
      const writes = planOwners(sim.view, sim.fleet.clock.wallMs()).flatMap((change) => change.writes);
      await sim.fleet.drive(sim.fleet.writer.attempt(() => ({ conditions: [], writes, then: undefined })));
      await user.call("destroyService", {}, name);
      await user.settle();
    },
  };
}

it("refuses every conflict that could match another project", async () => {
  const { asCredential, asAdmin } = await start();
  await asAdmin(define("shop-db", "main"));
  for (const pattern of [
    "*",
    "*-app@*.service",
    "shop-*",
    "%p*",
    "shop-db-main@*",
    "shop-later@*",
    "%p@* etcd.service",
  ])
    await expect(asCredential("shop", define("shop", "web", pattern)), `for ${pattern}`).rejects.toThrow(
      /may not use Conflicts=.*as in shop-web@\*/,
    );
  await asCredential("shop", define("shop", "web", "%p@* shop-db@*.service"), define("shop", "db"));
});

it("records the advice of a deploy, and reads it back", async () => {
  const { asCredential, user } = await start();
  await asCredential("shop", { ...define("shop", "web"), advice: ["seen"] });
  const { services } = await user.call("listServices", {}, "", "shop");
  expect(services.map(({ givenAdvice }) => givenAdvice)).toEqual([["seen"]]);
});

it("refuses a unit that would start the pod of an earlier revision", async () => {
  const { asCredential, asAdmin } = await start();
  const web = define("shop", "web");
  await asAdmin(web);
  const options = web.options.filter(({ name }) => name !== "ExecStartPre");
  await expect(asCredential("shop", { ...web, options })).rejects.toThrow("a unit that does not run rt-prepare");
});

it("keeps a pattern that an admin has deployed, in that service only", async () => {
  const { asCredential, asAdmin, view } = await start();
  await asAdmin(define("shop", "web", "*-app@*"));
  await asCredential("shop", define("shop", "web", "*-app@*"));
  expect(view.get("service", "shop-web")?.wanted.revision).toBe(1);
  await expect(asCredential("shop", define("shop", "api", "*-app@*"))).rejects.toThrow("may not use Conflicts=");
});

it("gives a name in a credential's conflict to no other project later", async () => {
  const { asCredential, asAdmin, destroy } = await start();
  await asCredential("shop", define("shop", "web", "shop-db-main@*"), define("shop", "db-main"));
  await destroy("shop-db-main");
  await expect(asAdmin(define("shop-db", "main"))).rejects.toThrow("or destroy shop-web first");
  await destroy("shop-web");
  await asAdmin(define("shop-db", "main"));
});

it("records no name for a deploy that is refused", async () => {
  const { asCredential, view } = await start();
  const foreign = { ...define("shop", "app"), name: "mail-app" };
  await expect(asCredential("shop", define("shop", "web", "mail-app@*"), foreign)).rejects.toThrow("must begin with");
  expect(view.get("owner", "mail-app")).toBeUndefined();
});

it("keeps the name of a destroyed service for its project", async () => {
  const { asCredential, asAdmin, destroy } = await start();
  await asAdmin(define("shop-db", "main"));
  await destroy("shop-db-main");
  await expect(asCredential("shop", define("shop", "db-main"))).rejects.toThrow("belongs to another project");
  await asCredential("shop-db", define("shop-db", "main"));
});

// A deploy backs up the volumes of the services in `dependsOn`, and those in `afterStart` get traffic before they are ready.
it.each(["after", "dependsOn", "afterStart"])("refuses a service of another project in %s", async (field) => {
  const { asCredential, asAdmin } = await start();
  await asAdmin(define("mail", "db"));
  const needing = (name: string): Definition => ({ ...define("shop", "web"), [field]: [name] });
  for (const name of ["mail-db", "mail-later"])
    await expect(asCredential("shop", needing(name))).rejects.toThrow(`may not use the service ${name}`);
  await asCredential("shop", define("shop", "db"), needing("shop-db"));
});

/** Returns a service that reads a secret. Only an admin may deploy it with the network of the machine. */
function defineReader(name: string, network: "host" | "bridge", drainMs = 1_000): Definition {
  const plain = define("shop", name);
  return { ...plain, runtime: { ...plain.runtime, network, drainMs, secrets: ["shop.key"] } };
}

it.for([
  ["rollback", "shop-web"],
  ["rollbackProject", "shop"],
] as const)("refuses a %s to what only an admin may deploy", async ([call, name]) => {
  const { user, asCredential, asAdmin, view } = await start();
  await user.setSecret("shop.key", "first");
  await asAdmin(defineReader("web", "host"));
  await asAdmin(defineReader("web", "host", 2_000));
  await expect(user.call(call, {}, name, "shop")).rejects.toThrow(/^shop-web: .* the network of the machine/);
  await asAdmin(define("shop", "web", "*-app@*"));
  await asCredential("shop", define("shop", "web"));
  await expect(user.call(call, {}, name, "shop")).rejects.toThrow("may not use Conflicts=");
  expect(view.get("service", "shop-web")?.wanted.revision).toBe(4);
  await user.call(call, {}, name);
});

it("allows a rollback that leaves an admin's service as it is", async () => {
  const { user, asCredential, asAdmin } = await start();
  await user.setSecret("shop.key", "first");
  await asAdmin(defineReader("agent", "host"), defineReader("web", "bridge"));
  await asCredential("shop", defineReader("web", "bridge", 2_000));
  await user.setSecret("shop.key", "second").then(() => user.settle());
  expect((await user.call("rollbackProject", {}, "shop", "shop")).changes).toMatchObject([{ name: "shop-web" }]);
});

it("refuses to change a secret while a revert could give it to an admin's revision", async () => {
  const { sim, user, asAdmin, view } = await start();
  const setSecret = () => user.call("setSecret", { value: btoa("second") }, "shop.key", "shop");
  await user.setSecret("shop.key", "first");
  await asAdmin(defineReader("web", "host"));
  await user.call("deploy", { services: [defineReader("web", "bridge")], isAtomic: true });
  await expect(setSecret()).rejects.toThrow("the network of the machine");
  await sim.fleet.until("the rollout is complete", () => view.get("service", "shop-web")?.phase === "deployed");
  await expect(setSecret()).rejects.toThrow("the network of the machine");
  await user.settle();
  await setSecret();
});
