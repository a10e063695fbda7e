import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { CliBench, holds } from "./bench.ts";

interface View {
  readonly machines: readonly { name: string; state: string; etcd: string; inFleet?: boolean }[];
  readonly units: readonly { unit: string; machine: string; active: string }[];
  readonly hasQuorum: boolean;
}

/** One cluster in the background, controlled by commands. */
describe("a cluster in the background", () => {
  const bench = new CliBench("a");
  const NAME = ["--name", "a"];
  const status = async (): Promise<View> => JSON.parse((await bench.run("status", ...NAME, "-o", "json")).out) as View;
  const until = (what: string, probe: (view: View) => boolean) =>
    holds(async () => expect([what, probe(await status())]).toEqual([what, true]));
  /** Waits until a test has the whole cluster. On a busy machine, etcd may have to elect a leader at any time. */
  const untilWhole = () =>
    until("three machines in fleet, a leader and the unit", ({ machines, units }) => {
      const isMember = machines.every(({ etcd, inFleet }) => inFleet === true && /^(leader|follower)$/.test(etcd));
      const homes = units.map((unit) => unit.active === "active" && machines.some(({ name }) => name === unit.machine));
      return isMember && machines.some(({ etcd }) => etcd === "leader") && homes.join() === "true";
    });

  beforeAll(async () => {
    const up = await bench.run("cluster", "up", ...NAME, "--machines", "3", "--demo");
    expect(up.err).toMatch(/^keelson: starting 3 machines \(process\)\n(keelson: .*\n)*$/);
    expect({ code: up.code, err: up.err }).toEqual({ code: 0, err: up.err });
    expect(up.out).toMatch(/^cluster a: 3 machines \(process\), quorum\n/);
    expect(up.out).toMatch(/hello\.service +launched +m\d +active +running/);
    expect(up.out).toContain("npm run -s keelson -- kill --name a m1");
  }, scaled(120_000));

  afterAll(async () => {
    await bench.run("cluster", "down", ...NAME);
    bench[Symbol.dispose]();
  }, scaled(90_000));

  it("prints its status as text and as JSON", async () => {
    await holds(async () => {
      const text = await bench.run("cluster", "status", ...NAME);
      expect(text.code).toBe(0);
      expect(text.out).toMatch(
        /MACHINE +STATE +ETCD +TERM +INDEX +FLEET\nm1 +running +(leader|follower) +\d+ +\d+ +present/,
      );
    });
    await untilWhole();
    expect((await status()).machines.map((m) => m.name)).toEqual(["m1", "m2", "m3"]);
  });

  it("rejects a second start, and keeps running", async () => {
    for (const flags of [[], ["--foreground"]]) {
      const again = await bench.run("cluster", "up", ...NAME, ...flags);
      expect(again.code).toBe(1);
      expect(again.err).toMatch(/running already|runs in .* already/);
      expect(again.err).toContain("keelson cluster down");
      expect(again.err.trim().split("\n").length).toBeLessThanOrEqual(2);
    }
    await untilWhole();
  });

  it("runs commands on machines with their flags, and returns their exit codes", async () => {
    const result = await bench.run("exec", ...NAME, "m2", 'printf "$KEELSON_MACHINE"; exit 7');
    expect(result).toEqual({ code: 7, out: "m2", err: "" });
    expect((await bench.run("exec", "m2", "printf", "%s.", "it's", "$HOME;")).out).toBe("it's.$HOME;.");
    expect(await bench.run("exec", "m2", "--", "echo", "-h")).toEqual({ code: 0, out: "-h\n", err: "" });
  });

  it("names the machine's own servers to tools that a command starts, unless it names others", async () => {
    const print = "echo $ETCDCTL_ENDPOINTS $FLEETCTL_ENDPOINT $LOCKSMITHCTL_ENDPOINT";
    expect((await bench.run("exec", "m2", print)).out).toMatch(
      /^(http:\/\/127\.0\.0\.1:\d+) unix:\/\/\S+\/m2\/fleet\.sock \1\n$/,
    );
    // etcdctl refuses its flag beside its variable.
    expect((await bench.run("exec", "m2", `${print}; : etcdctl --endpoints=http://127.0.0.1:1`)).out).toBe("\n");
  });

  it("connects a command to its own input and output while it runs", async () => {
    const script = 'while read -r line; do echo "got $line"; echo "read $line" >&2; done; exit 3';
    const cli = bench.startWithInput("exec", "m2", script);
    cli.child.stdin?.write("one\n");
    await holds(() => expect(cli.text()).toBe("got one\nread one\n"));
    cli.child.stdin?.end("two\n");
    expect(await cli.result).toEqual({ code: 3, out: "got one\ngot two\n", err: "read one\nread two\n" });
  });

  it("ends a command when it is terminated, and returns the code of the signal", async () => {
    const cli = bench.start("exec", "m2", "echo begins; exec sleep 300");
    await holds(() => expect(cli.text()).toBe("begins\n"));
    cli.child.kill("SIGTERM");
    expect(await cli.result).toEqual({ code: 143, out: "begins\n", err: "" });
  });

  it("freezes and ends commands with their machine", async () => {
    const cli = bench.start("exec", "m3", "echo $$; exec sleep 300");
    await holds(() => expect(cli.text()).toMatch(/^\d+\n$/));
    expect((await bench.run("pause", ...NAME, "m3")).code).toBe(0);
    const isLinux = process.platform === "linux";
    const stat = async () => (isLinux ? await readFile(`/proc/${cli.text().trim()}/stat`, "utf8") : "1 (sh) T ");
    await expect.poll(stat).toMatch(/^\d+ \(\w+\) T /);
    expect((await bench.run("exec", "m3", "true")).err).toBe(
      "keelson: cannot run a command on machine m3: it is paused, not running\n",
    );
    expect((await bench.run("kill", ...NAME, "m3")).code).toBe(0);
    expect((await cli.result).code).toBe(137);
    expect((await bench.run("restart", ...NAME, "m3")).code).toBe(0);
    await untilWhole();
  });

  it("ends quietly when the reader of its output ends first", async () => {
    const long = bench.start("exec", "m2", "yes | head -c 300000");
    long.child.stdout?.once("data", () => long.child.stdout?.destroy());
    expect(await long.result).toMatchObject({ code: 0, err: "" });
  });

  it("runs etcdctl and fleetctl on the cluster, or on the server that they name", async () => {
    expect(await bench.run("etcdctl", "put", "greeting", "hello")).toEqual({ code: 0, out: "OK\n", err: "" });
    // Not listed while it moves, for example away from a machine that got no CPU time.
    const units = async () => (await bench.run("fleetctl", "list-units", "--fields", "unit", "--no-legend")).out;
    await expect.poll(units).toBe("hello.service\n");
    const other = await bench.run("etcdctl", "--endpoints", `unix://${bench.directory}/none.sock`, "get", "greeting");
    expect([other.code, other.out]).toEqual([1, ""]);
  });

  it("fails the start of a unit whose program fails at once, also when it is global", async () => {
    const path = join(bench.directory, "fails.service");
    for (const more of ["", "[X-Fleet]\nGlobal=true\n"]) {
      await writeFile(path, `[Service]\nExecStart=/bin/false\n${more}`);
      const result = await bench.run("fleetctl", "start", path);
      expect([result.code, result.err]).toEqual([1, expect.stringContaining("fails.service")]);
      expect((await bench.run("fleetctl", "destroy", "fails.service")).code).toBe(0);
    }
  });

  it("prints logs of machines", async () => {
    expect((await bench.run("logs", ...NAME, "m1", "etcd")).out).toContain('"caller":"etcd/');
    expect((await bench.run("logs", ...NAME, "m1", "fleetd")).out).not.toBe("");
    const bad = await bench.run("logs", ...NAME, "m1", "nginx");
    expect(bad.code).toBe(2);
  });

  it("moves the units of a killed machine, and accepts it again after a restart", async () => {
    await untilWhole();
    const victim = (await status()).units[0]?.machine ?? "";
    expect((await bench.run("kill", ...NAME, victim)).out).toBe(`${victim} killed\n`);
    const left = (await status()).units.filter(({ machine, active }) => machine === victim && active !== "lost");
    expect(left).toEqual([]);
    await until("the unit elsewhere", ({ units }) => units.some((u) => u.machine !== victim && u.active === "active"));
    expect((await status()).machines.find((m) => m.name === victim)).toMatchObject({ state: "stopped", etcd: "-" });
    const twice = await bench.run("pause", ...NAME, victim);
    expect([twice.code, twice.err]).toEqual([
      1,
      `keelson: cannot pause machine ${victim}: it is stopped, not running\n`,
    ]);
    expect((await bench.run("restart", ...NAME, victim)).code).toBe(0);
    await until("all three", (view) =>
      view.machines.every((m) => m.inFleet === true && /leader|follower/.test(m.etcd)),
    );
  });

  it("partitions the network and heals it", async () => {
    expect((await bench.run("partition", ...NAME, "m1")).out).toBe("partitioned: m1 | the others\n");
    await until("m1 without a leader", (view) => view.machines[0]?.etcd === "no leader" && view.hasQuorum);
    // fleetd of m1 still knows itself as part of the cluster.
    await holds(async () => {
      const { out } = await bench.run("fleetctl", "list-machines", "--no-legend");
      expect(out.trim().split("\n")).toHaveLength(2);
    });
    expect((await bench.run("partition", ...NAME, "m1,", "m2", "m3")).out).toBe("partitioned: m1,m2 | m3\n");
    expect((await bench.run("heal", ...NAME)).out).toBe("healed\n");
    await until(
      "m1 with a leader",
      (view) => /leader$|follower/.test(view.machines[0]?.etcd ?? "") && view.machines[0]?.etcd !== "no leader",
    );
  });

  it("rejects a release if its machines do not update themselves", async () => {
    const result = await bench.run("release", ...NAME);
    expect([result.code, result.err]).toEqual([
      1,
      "keelson: the machines of cluster a do not update themselves: those of keelson cluster up --vm do\n",
    ]);
  });

  it("lists the existing machines when given an unknown one", async () => {
    for (const command of ["kill", "restart", "logs"]) {
      const result = await bench.run(command, ...NAME, "m9");
      expect([result.code, result.err]).toEqual([1, "keelson: there is no machine m9: give one of m1, m2, m3\n"]);
    }
    const mixed = await bench.run("kill", ...NAME, "m1", "m9");
    expect([mixed.code, mixed.out]).toEqual([1, ""]);
    expect((await status()).machines.map(({ state }) => state)).toEqual(["running", "running", "running"]);
    const split = await bench.run("partition", ...NAME, "m1", "m1");
    expect([split.code, split.err]).toEqual([1, "keelson: cannot partition: m1 is in two groups\n"]);
  });

  it("stops and leaves no process or file", async () => {
    const down = await bench.run("cluster", "down", ...NAME);
    expect([down.code, down.out]).toEqual([0, "cluster a is down\n"]);
    expect(bench.hasDirectory("a")).toBe(false);
    await holds(() => expect(bench.processes()).toEqual([]));
    const status = await bench.run("status", ...NAME);
    expect([status.code, status.err]).toEqual([
      1,
      'keelson: no cluster a is running: start one with "keelson cluster up"\n',
    ]);
  });
});
