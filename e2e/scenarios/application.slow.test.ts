import { join } from "node:path";
import { type Machine, makeSpecs } from "@keelson/cluster";
import { createContainerProvider } from "@keelson/cluster/container";
import { hostSlowness, scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { BackupServer } from "../harness/backup-server.ts";
import { TestCluster } from "../harness/cluster.ts";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { whyNot } from "../harness/kinds.ts";
import { TestRegistry, whyNoRegistry } from "../harness/registry.ts";
import { SHOP, ShopImages } from "../harness/shop-images.ts";
import { waitFor } from "../harness/wait.ts";

/** Number of containers of the application. */
const CONTAINERS = 4;

const reason = whyNot("container") ?? whyNoRegistry() ?? (await ShopImages.whyNot());
if (reason !== undefined) process.stdout.write(`skipped: an application of containers: ${reason}\n`);

/** Answer of the web server. */
interface Answer {
  readonly release: string;
  readonly from: "cache" | "database";
  readonly orders: readonly string[];
}

// PostgreSQL, valkey and a web server on Node, from e2e/application.
describe.skipIf(reason !== undefined)("an application of containers", () => {
  let registry: TestRegistry;
  let images: ShopImages;
  let backups: BackupServer;
  let cluster: TestCluster;
  let home: Machine;

  beforeAll(async () => {
    registry = await TestRegistry.start();
    images = await ShopImages.push(registry);
    backups = await BackupServer.start();
    const provider = await createContainerProvider({
      hostSlowness: hostSlowness(),
      services: { registry: registry.port, backups: backups.port },
    });
    cluster = await TestCluster.of("container", provider, await provider.start(makeSpecs("shop", 3)));
    const { host, port } = provider.serviceAddress("registry");
    const mirror = `[[registry]]\nprefix = "registry.example"\nlocation = "${host}:${port}"\ninsecure = true\n`;
    for (const machine of cluster.machines) {
      await sh(machine, `mkdir -p /etc/containers && printf '${mirror}' >/etc/containers/registries.conf`);
      await sh(machine, `echo BACKUP_URL=http://${host}:${backups.port}/shop.sql >/etc/shop.env`);
      await sh(machine, "printf 'correct horse' | rkt secret create db-password -");
    }
  });
  afterAll(async () => {
    await cluster?.[Symbol.asyncDispose]();
    await backups?.[Symbol.asyncDispose]();
    await images?.[Symbol.asyncDispose]();
    await registry?.[Symbol.asyncDispose]();
  });
  keepEvidenceOfFailures("application", () => cluster);

  async function sh(machine: Machine, command: string): Promise<string> {
    const { exitCode, stdout, stderr } = await machine.exec(command, { timeoutMs: scaled(300_000) });
    if (exitCode !== 0) throw new Error(`${command}: exit ${exitCode}: ${stdout}${stderr}`);
    return stdout.trim();
  }

  /** Waits until fleet lists all containers as active on one machine, which is not `lost`, and returns that machine. */
  async function waitForHome(via?: Machine, lost?: Machine): Promise<Machine> {
    const name = await waitFor(
      "all containers run on one machine",
      async () => {
        const running = (await cluster.units(via)).filter(
          ({ machine, active }) => machine !== lost?.spec.name && active === "active",
        );
        const [first, ...others] = new Set(running.map(({ machine }) => machine));
        return running.length === CONTAINERS && others.length === 0 ? first : undefined;
      },
      { timeoutMs: 300_000, everyMs: 500 },
    );
    return cluster.machine(name);
  }

  async function orders(item?: string): Promise<Answer> {
    const request = item === undefined ? {} : { method: "POST", body: item };
    const response = await fetch(`${home.urlOf(8080)}/orders`, { ...request, signal: AbortSignal.timeout(10_000) });
    const text = await response.text();
    if (!response.ok) throw new Error(text);
    return JSON.parse(text) as Answer;
  }

  /** Kills the machine of the application when the backup has an order, and waits until the application runs elsewhere. */
  async function loseHome(item: string, via?: Machine): Promise<void> {
    const hasItem = () => backups.files.get("/shop.sql")?.includes(item) || undefined;
    await waitFor(`the backup has ${item}`, hasItem, { timeoutMs: 60_000 });
    const lost = home;
    await lost.kill();
    home = await waitForHome(via, lost);
  }

  it("a unit stays with its data in a drain, does not start without it, and moves after a copy", async () => {
    const service = "[Service]\nStateDirectory=notes\nExecStart=/bin/sleep infinity\n";
    const runs = async () =>
      (await cluster.waitForUnits("notes runs", (rows) => rows[0]?.active === "active"))[0]?.machine ?? "";
    await cluster.fleetctl(["start", await cluster.unitFile("notes.service", service)]);
    const first = cluster.machine(await runs());
    const other = cluster.machines.find((machine) => machine !== first) as Machine;
    await cluster.fleetctl(["drain", first.spec.machineId]);
    expect(await cluster.why("notes.service")).toContain(
      `volume /var/lib/notes is on Machine(${first.spec.machineId})`,
    );
    await sh(first, "rmdir /var/lib/notes");
    await cluster.fleetctl(["uncordon", first.spec.machineId]);
    await expect.poll(() => cluster.why("notes.service")).toContain("volume /var/lib/notes is gone");
    const move = () => cluster.fleetctl(["move", "notes.service", other.spec.machineId]);
    await expect(move()).rejects.toThrow("lacks volumes of unit notes.service: /var/lib/notes");
    await sh(other, "mkdir /var/lib/notes");
    await move();
    expect(await runs()).toBe(other.spec.name);
    await cluster.fleetctl(["destroy", "notes.service"]);
  });

  it("starts each container when those that it needs are healthy, and they find each other by name", async () => {
    await cluster.fleetctl(["start", "--no-block", join(SHOP, "web.container"), join(SHOP, "backup.container")]);
    home = await waitForHome();
    expect(await orders("anchor")).toEqual({ release: "1", from: "database", orders: ["anchor"] });
    expect(await orders()).toEqual({ release: "1", from: "cache", orders: ["anchor"] });
    // The web server does not retry: it would have failed if it had started earlier.
    expect(await sh(home, "systemctl show --value --property=NRestarts web")).toBe("0");
  });

  it("updates to a new image, and goes back from one that does not become healthy", async () => {
    await images.pushWeb("2");
    expect(await sh(home, "rkt auto-update")).toMatch(/^web\.service\t.*\ttrue$/m);
    expect(await orders()).toMatchObject({ release: "2", orders: ["anchor"] });
    await images.pushWeb("3", { "health.mjs": "process.exit(1);\n" });
    const { exitCode, stdout } = await home.exec("rkt auto-update", { timeoutMs: scaled(300_000) });
    expect(stdout).toMatch(/^web\.service\t.*\trolled back$/m);
    expect(exitCode).not.toBe(0);
    expect(await orders("rope")).toMatchObject({ release: "2", orders: ["anchor", "rope"] });
  });

  it("moves to another machine when its own is lost, and back, with the orders of the last backup", async () => {
    // The next machine pulls what the registry has, which is still the bad image.
    await images.pushWeb("4");
    const first = home;
    await loseHome("rope");
    expect(home).not.toBe(first);
    expect(await orders("sail")).toMatchObject({ release: "4", orders: ["anchor", "rope", "sail"] });
    // The first machine still has a volume, in which an order is missing. The third one takes no units.
    await first.restart();
    await cluster.waitForMachines(["m1", "m2", "m3"], 60_000);
    await cluster.machines.find((machine) => machine !== first && machine !== home)?.stopService("fleetd");
    await loseHome("sail", first);
    expect(home).toBe(first);
    expect((await orders()).orders).toEqual(["anchor", "rope", "sail"]);
  });
});
