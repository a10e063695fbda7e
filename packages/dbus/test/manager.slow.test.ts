import type { SystemdContainer } from "@keelson/linux";
import { UnitManagerUnavailableError, type UnitStatus } from "@keelson/unit";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import type { SystemdUnitManager } from "../src/manager.ts";
import { Systemd } from "../src/systemd.ts";
import { bootMachine, openManager, problem } from "./machine.ts";

const SLEEPER = "[Service]\nExecStart=/bin/sleep 1000\n";

// What is systemd's own; what all managers share is in contract.slow.test.ts.
describe.skipIf(problem !== undefined)("SystemdUnitManager", () => {
  let machine: SystemdContainer;
  let manager: SystemdUnitManager;
  beforeAll(async () => {
    machine = await bootMachine();
  });
  afterAll(async () => {
    await machine?.kill();
  });
  beforeEach(() => {
    manager = openManager(machine);
  });
  afterEach(async () => {
    const names = (await manager.list()).map(({ name }) => name);
    for (const name of names) await manager.stop(name);
    await manager.unload(names);
    await manager[Symbol.asyncDispose]();
  });
  const sh = async (script: string) => (await machine.exec(["sh", "-c", script], { check: false })).stdout.trim();

  it("keeps files in /run/fleet/units and links them until the next boot", async () => {
    await manager.load([{ name: "linked.service", content: SLEEPER }]);
    expect(await sh("cat /run/fleet/units/linked.service")).toBe(SLEEPER.trim());
    expect(await sh("readlink /run/systemd/system/linked.service")).toBe("/run/fleet/units/linked.service");
    await manager.unload(["linked.service"]);
    expect(await sh("ls -A /run/fleet/units; ls /run/systemd/system/linked.service 2>&1 >/dev/null | wc -l")).toBe("1");
  });

  it("leaves neither a slice nor a file when the last instance of a template is unloaded", async () => {
    const names = ["my-app@1.service", "my-app@2.service"];
    await manager.load(names.map((name) => ({ name, content: `${SLEEPER}LogExtraFields=APP=mine\n` })));
    for (const name of names) await manager.start(name);
    const listLeftovers = () =>
      sh("systemctl list-units --all --no-legend 'system-my*'; ls /run/systemd/units | grep my-app");
    for (const name of names) {
      expect(await listLeftovers()).toMatch(/slice +loaded +active.*log-extra-fields/s);
      await manager.stop(name);
      await manager.unload([name]);
    }
    await expect.poll(listLeftovers).toBe("");
  });

  it("never reports a new invocation with the state of the one that failed before it", async () => {
    const name = "again.service";
    await manager.load([{ name, content: `[Unit]\nStartLimitIntervalSec=0\n${SLEEPER}` }]);
    await manager.start(name);
    for (let round = 0; round < 5; round++) {
      await sh(`systemctl kill -s KILL ${name}`);
      await expect.poll(() => manager.status(name)).toMatchObject({ activeState: "failed" });
      const { invocationId } = await manager.status(name);
      const watch = async () => {
        for (let now = await manager.status(name); now.activeState === "failed"; now = await manager.status(name))
          expect(now.invocationId).toBe(invocationId);
      };
      await Promise.all([watch(), watch(), watch(), manager.start(name)]);
    }
  });

  it("enables units with [Install], and disables them again", async () => {
    const content = `${SLEEPER}[Install]\nWantedBy=basic.target\nAlias=other-name.service\n`;
    await manager.load([{ name: "enabled.service", content }]);
    expect(await sh("systemctl is-enabled enabled.service")).toBe("enabled-runtime");
    expect(await sh("readlink /run/systemd/system/basic.target.wants/enabled.service")).toBe(
      "/run/fleet/units/enabled.service",
    );
    await manager.unload(["enabled.service"]);
    expect(await sh("ls /run/systemd/system/basic.target.wants 2>/dev/null")).not.toContain("enabled");
  });

  it("puts everything back when a unit cannot be enabled", async () => {
    const kept = { name: "kept.service", content: SLEEPER };
    await manager.load([kept]);
    const bad = { name: "bad.service", content: `${SLEEPER}[Install]\nAlias=wrong-type.socket\n` };
    await expect(manager.load([{ ...kept, content: "[Service]\nExecStart=/bin/true\n" }, bad])).rejects.toMatchObject({
      code: "ERR_UNIT_MANAGER",
    });
    expect(await manager.content("kept.service")).toBe(SLEEPER);
    expect(await manager.content("bad.service")).toBeUndefined();
    expect(await manager.start("kept.service")).toBe("done");
  });

  it("keeps jobs and subscribers over a daemon-reexec", async () => {
    await manager.load([
      { name: "reexec.service", content: "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/sleep 3\n" },
    ]);
    const seen: UnitStatus[] = [];
    using _subscription = manager.subscribe((status) => seen.push(status));
    const job = manager.start("reexec.service");
    // A call that systemd receives while it re-executes itself gets no reply.
    await expect.poll(() => seen.at(-1)).toMatchObject({ activeState: "activating" });
    await machine.exec(["systemctl", "daemon-reexec"]);
    expect(await job).toBe("done");
    await expect.poll(() => seen.at(-1)).toMatchObject({ activeState: "active", subState: "exited" });
    await machine.exec(["systemctl", "stop", "reexec.service"]);
    await expect.poll(() => seen.at(-1)).toMatchObject({ activeState: "inactive" });
  });

  it("reads no statuses while the units are inactive and do not change", async () => {
    const read = vi.spyOn(Systemd.prototype, "statuses");
    onTestFinished(() => read.mockRestore());
    const seen: UnitStatus[] = [];
    using _subscription = manager.subscribe((status) => seen.push(status));
    await manager.load([{ name: "once.service", content: "[Service]\nType=oneshot\nExecStart=/bin/true\n" }]);
    await manager.start("once.service");
    await expect.poll(() => seen.at(-1)?.activeState).toBe("inactive");
    // The last events may arrive late. Without an end of the reads there would be some in each interval.
    const countReads = async () => {
      read.mockClear();
      await new Promise((resolve) => setTimeout(resolve, 300)); // the absence of calls needs time to pass
      return read.mock.calls.length;
    };
    await expect.poll(countReads).toBe(0);
  });

  it("reports a change that it could not read at first, because systemd did not answer", async () => {
    const seen: UnitStatus[] = [];
    using _subscription = manager.subscribe((status) => seen.push(status));
    await manager.load([{ name: "stalled.service", content: SLEEPER }]);
    await manager.start("stalled.service");
    await expect.poll(() => seen.at(-1)?.activeState).toBe("active");
    const read = vi
      .spyOn(Systemd.prototype, "statuses")
      .mockRejectedValue(new UnitManagerUnavailableError("no answer"));
    onTestFinished(() => read.mockRestore());
    await sh("systemctl kill -s KILL stalled.service");
    await expect.poll(() => read.mock.calls.length).toBeGreaterThan(0);
    await sh("systemctl is-failed stalled.service");
    read.mockRestore();
    await expect.poll(() => seen.at(-1)?.activeState).toBe("failed");
  });

  it("reconnects after a restart of the bus, and reports the changes since then", async () => {
    await manager.load([{ name: "bus.service", content: SLEEPER }]);
    const seen: UnitStatus[] = [];
    using _subscription = manager.subscribe((status) => seen.push(status));
    await manager.start("bus.service");
    await expect.poll(() => seen.at(-1)?.activeState).toBe("active");
    await sh("systemctl stop dbus.socket dbus.service");
    await expect(manager.list()).rejects.toMatchObject({ code: "ERR_UNIT_MANAGER_UNAVAILABLE" });
    // systemctl as root needs no bus.
    await sh("systemctl kill -s KILL bus.service");
    await sh("systemctl start dbus.socket dbus.service");
    await expect.poll(() => seen.at(-1)?.activeState).toBe("failed");
    await expect.poll(async () => await manager.start("bus.service").catch(() => "no")).toBe("done");
  });

  it("keeps loaded instances when their template is unloaded", async () => {
    const content = "[Service]\nExecStart=/bin/sleep 1000\n[Install]\nWantedBy=basic.target\n";
    await manager.load(["t@.service", "t@1.service"].map((name) => ({ name, content })));
    await manager.unload(["t@.service"]);
    expect(
      await sh("readlink /run/systemd/system/t@1.service /run/systemd/system/basic.target.wants/t@1.service"),
    ).toBe("/run/fleet/units/t@1.service\n/run/fleet/units/t@1.service");
    expect(await manager.start("t@1.service")).toBe("done");
  });

  it("waits for the right job when hundreds end at once", async () => {
    const names = Array.from({ length: 40 }, (_, i) => `swarm${i}.service`);
    const content = "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/sh -c 'exit %p'\n";
    await manager.load(names.map((name, i) => ({ name, content: content.replace("%p", String(i % 2)) })));
    const started = performance.now();
    const results = await Promise.all(names.map((name) => manager.start(name)));
    process.stderr.write(`40 oneshots started over D-Bus in ${Math.round(performance.now() - started)} ms\n`);
    expect(results).toEqual(names.map((_, i) => (i % 2 === 0 ? "done" : "failed")));
  });

  it("waits for a systemd that does not reply, also with more calls than the bus allows at a time", async () => {
    await manager.load([{ name: "slow.service", content: SLEEPER }]);
    process.kill(machine.pid, "SIGSTOP");
    const lists = Promise.all(Array.from({ length: 200 }, () => manager.list()));
    const settled = lists.then(() => "listed", String);
    // The bus still replies. By then it has received the calls.
    await sh("busctl --system status org.freedesktop.DBus");
    process.kill(machine.pid, "SIGCONT");
    expect(await settled).toBe("listed");
  });

  it.for([
    ["stopped", 0],
    ["running", 1],
    ["failed", 1],
  ] as const)("starts the new file of a unit that was %s, after %d reloads", async ([state, reloads]) => {
    const name = `replaced-${state}.service`;
    await manager.load([{ name, content: SLEEPER }]);
    await manager.start(name);
    if (state === "stopped") await manager.stop(name);
    if (state === "failed") await sh(`systemctl kill -s KILL ${name}`);
    await expect.poll(async () => (await manager.status(name)).activeState === "active").toBe(state === "running");
    // A new manager has no late reload pending.
    await manager[Symbol.asyncDispose]();
    manager = openManager(machine);
    using reload = vi.spyOn(Systemd.prototype, "reload");
    await manager.load([{ name, content: SLEEPER.replace("1000", "2000") }]);
    expect(reload).toHaveBeenCalledTimes(reloads);
    await manager.stop(name);
    await manager.start(name);
    expect(await sh(`systemctl show -P ExecStart ${name}`)).toContain("sleep 2000");
  });

  it("starts a new unit at once, and later leaves systemd with no need for a reload", async () => {
    await manager.load([{ name: "fresh.service", content: SLEEPER }]);
    expect(await manager.start("fresh.service")).toBe("done");
    await expect.poll(() => sh("systemctl show -P NeedDaemonReload fresh.service")).toBe("no");
  });

  it("loads many units at once with few reloads", async () => {
    const before = Number(await sh("journalctl -b _PID=1 -o cat | grep -c '^Reloading'"));
    await Promise.all(
      Array.from({ length: 20 }, (_, i) => manager.load([{ name: `batch${i}.service`, content: SLEEPER }])),
    );
    const after = Number(await sh("journalctl -b _PID=1 -o cat | grep -c '^Reloading'"));
    expect(await manager.list()).toHaveLength(20);
    expect(after - before).toBeLessThan(20);
  });

  describe("units of the machine itself", () => {
    const idOf = async (name: string) => await sh(`systemctl show -P MainPID -P FragmentPath ${name}`);
    beforeAll(async () => {
      const directory = "/usr/local/lib/systemd/system";
      const write = (name: string, text: string) => `printf '${text}' >${directory}/${name}`;
      await sh(
        [
          `mkdir -p ${directory}`,
          write("store.service", "[Service]\\nExecStart=/bin/sleep 2000\\n"),
          write("store@.service", "[Service]\\nExecStart=/bin/sleep 2000\\n"),
          write("knock.socket", "[Socket]\\nListenStream=/run/knock\\n"),
          write("knock.service", "[Service]\\nExecStart=/bin/sleep 2000\\n"),
          write("daily.timer", "[Timer]\\nOnCalendar=daily\\nUnit=store.service\\n"),
          "systemctl daemon-reload",
          "systemctl start store.service store@1.service knock.socket daily.timer",
        ].join(" && "),
      );
    });

    it.each(["store.service", "store@1.service", "store@2.service", "store@.service", "knock.socket", "daily.timer"])(
      "refuses %s, and leaves it alone",
      async (name) => {
        const before = await idOf("store.service store@1.service knock.socket daily.timer");
        const template = name.replace(/@.*\./, "@.");
        await expect(manager.load([{ name, content: SLEEPER }])).rejects.toThrow(
          `own ${name} (/usr/local/lib/systemd/system/${template}), which fleet does not replace; submit it under another name`,
        );
        expect(await manager.content(name)).toBeUndefined();
        await expect(manager.stop(name)).rejects.toMatchObject({ code: "ERR_UNIT_NOT_LOADED" });
        await manager.unload([name]);
        expect(await idOf("store.service store@1.service knock.socket daily.timer")).toBe(before);
      },
    );

    it("refuses an alias that is a name of the machine's", async () => {
      const content = `${SLEEPER}[Install]\nAlias=%p-db.service store.service\n`;
      await expect(manager.load([{ name: "mine.service", content }])).rejects.toThrow("remove Alias=store.service");
    });

    it("refuses a mount that the machine has made, and a masked name", async () => {
      const tmp = { name: "tmp.mount", content: "[Mount]\nWhat=tmpfs\nType=tmpfs\nWhere=/tmp\n" };
      await expect(manager.load([tmp])).rejects.toThrow("this machine has its own tmp.mount");
      await sh("systemctl mask --runtime hidden.service");
      await expect(manager.load([{ name: "hidden.service", content: SLEEPER }])).rejects.toThrow(
        "/run/systemd/system/hidden.service",
      );
    });

    it("gives up a unit when an operator adds one of the same name", async () => {
      await manager.load([{ name: "later.service", content: SLEEPER }]);
      await sh("cp /run/fleet/units/later.service /etc/systemd/system/ && systemctl daemon-reload");
      await sh("systemctl start later.service");
      const before = await idOf("later.service");
      expect(await manager.stop("later.service")).toBe("done");
      expect(await idOf("later.service")).toBe(before);
      expect(await manager.list()).toEqual([]);
      await sh("systemctl stop later.service; rm /etc/systemd/system/later.service; systemctl daemon-reload");
    });

    // Version 0.1.0 wrote its file and linked it, whatever the machine had.
    const loadLikeBefore = async (name: string) =>
      await sh(
        `mkdir -p /run/fleet/units && printf '${SLEEPER.replaceAll("\n", "\\n")}' >/run/fleet/units/${name} &&
         systemctl link --runtime --force /run/fleet/units/${name}; systemctl daemon-reload`,
      );

    it("keeps units that an earlier version has loaded, also over a file of the machine", async () => {
      await sh("systemctl stop store.service");
      await loadLikeBefore("store.service");
      await loadLikeBefore("plain.service");
      await sh("systemctl start store.service plain.service");
      expect(await manager.list()).toMatchObject([
        { name: "plain.service", activeState: "active" },
        { name: "store.service", activeState: "active" },
      ]);
      await manager.load([{ name: "store.service", content: `${SLEEPER}# changed\n` }]);
      expect(await manager.stop("store.service")).toBe("done");
      expect(await sh("systemctl is-active store.service")).toBe("inactive");
      await manager.unload(["store.service"]);
      await sh("systemctl start store.service");
    });

    it("returns a running unit of the machine that an earlier version has taken over", async () => {
      const before = await idOf("store.service");
      expect(before).toContain("/usr/local/lib/");
      await loadLikeBefore("store.service");
      expect(await idOf("store.service")).not.toBe(before);
      expect(await manager.list()).toEqual([]);
      expect(await idOf("store.service")).toBe(before);
    });
  });

  it("returns a line with a line separator as one", async () => {
    const name = "separator.service";
    await manager.load([{ name, content: "[Service]\nType=oneshot\nExecStart=/bin/echo a\u2028b\n" }]);
    expect(await manager.start(name)).toBe("done");
    const journal = async () => await Array.fromAsync(manager.journal(name, { lines: 10 }));
    await expect.poll(async () => (await journal()).filter((line) => line.endsWith(": a\u2028b")).length).toBe(1);
  });

  it("names the address of a missing bus in the error", async () => {
    const { SystemdUnitManager } = await import("../src/manager.ts");
    await using lost = new SystemdUnitManager({
      busAddress: "unix:path=/nonexistent/bus",
      unitsDirectory: "/nonexistent",
    });
    await expect(lost.list()).rejects.toMatchObject({ code: "ERR_UNIT_MANAGER_UNAVAILABLE" });
    await expect(lost.list()).rejects.toThrow("unix:path=/nonexistent/bus");
  });
});
