import { Prng } from "@keelson/testkit";
import { describe, expect, it } from "vitest";
import { readEsp } from "../src/apply.ts";
import { Bootlog } from "../src/bootlog.ts";
import { EspBootControl } from "../src/control.ts";
import { decideBoot } from "../src/core/decide.ts";
import { formatEntryName } from "../src/core/entry-name.ts";
import { encodeGrubenv, grubenvFromView } from "../src/core/grubenv.ts";
import { ESP_PATHS } from "../src/core/layout.ts";
import { readBootState } from "../src/core/read-state.ts";
import { type BootEntry, type Firmware, type Trial, viewOf } from "../src/core/state.ts";
import { PowerCut, type SimEsp, SimSectors } from "../src/testing/index.ts";
import { bootFiles, deployment, espWithOne, hex, whatBoots } from "./fixtures.ts";

const FIRMWARES: readonly Firmware[] = ["bios", "uefi", "direct"];
const LOADERS = { bios: "grub", uefi: "systemd-boot", direct: "direct" } as const;

/** Deployment 1 with a configuration that changes the kernel arguments. */
const RULED = { ...deployment(1), argumentRules: { shouldExist: ["nosmt"], shouldNotExist: ["quiet"] } };

class Machine {
  esp: SimEsp;
  readonly sectors = new SimSectors();
  readonly firmware: Firmware;
  /** Id of the running entry. */
  entry = "keelson-1";

  constructor(esp: SimEsp, firmware: Firmware) {
    this.esp = esp;
    this.firmware = firmware;
  }

  get control(): EspBootControl {
    const cmdline = `quiet keelson.entry=${this.entry} keelson.loader=${LOADERS[this.firmware]}\n`;
    return new EspBootControl({
      esp: this.esp,
      bootlog: new Bootlog(this.sectors),
      cmdline,
      readBootFiles: bootFiles,
      readImageArguments: async () => ["quiet", "panic=-1"],
    });
  }

  /** Simulates the machine's boot loader: systemd-boot renames a file, GRUB changes its environment. */
  async boot(): Promise<BootEntry> {
    const state = readBootState(await readEsp(this.esp));
    const { entry, next } = decideBoot(state, this.firmware);
    const [before, after] = [viewOf(state, this.firmware).trial, viewOf(next, this.firmware).trial];
    if (this.firmware !== "uefi") {
      await this.esp.writeAt(ESP_PATHS.grubenv, 0, encodeGrubenv(grubenvFromView(next.grub)).subarray(0, 512));
      await this.esp.sync(ESP_PATHS.grubenv);
    } else if (before !== undefined && after !== undefined && before !== after) {
      const name = (t: Trial) =>
        `${ESP_PATHS.entries}/${formatEntryName({ number: entry.number, counters: { left: t.triesLeft, done: t.triesDone } })}`;
      await this.esp.rename(name(before), name(after));
      // The firmware's rename writes the complete directory entry.
      await this.esp.sync(name(after));
      await this.esp.sync(ESP_PATHS.entries);
    }
    this.entry = entry.id;
    return entry;
  }
}

const machineWithOne = async (firmware: Firmware, options: { capacityBytes?: number } = {}) =>
  new Machine(await espWithOne(options), firmware);

/** Runs `work` with a power cut at every operation, and checks several possible disks after each. */
async function cutEverywhere(
  make: () => Promise<Machine>,
  work: (machine: Machine) => Promise<unknown>,
  check: (esp: SimEsp, machine: Machine) => Promise<void>,
): Promise<number> {
  for (let cut = 0; ; cut++) {
    const machine = await make();
    machine.esp.operations = 0;
    machine.esp.cutAfter = cut;
    const done = await work(machine).then(
      () => true,
      (error: unknown) => {
        if (!(error instanceof PowerCut)) throw error;
        return false;
      },
    );
    for (let seed = 0; seed < 3; seed++) {
      await check(machine.esp.afterCut(new Prng(BigInt(cut * 100 + seed + 1))), machine);
    }
    if (done) return cut;
  }
}

describe.each(FIRMWARES)("on %s", (firmware) => {
  it("boots a trial three times, then rolls back with a reason", async () => {
    const m = await machineWithOne(firmware);
    const entry = await m.control.writeTrial(deployment(2));
    expect(entry).toMatchObject({ id: "keelson-2", version: "2.0.0", deployment: deployment(2).id });
    expect(entry.options).toBe(
      `quiet panic=-1 ostree=/ostree/deploy/keelson/deploy/${deployment(2).id} keelson.entry=keelson-2`,
    );
    for (let i = 0; i < 3; i++) {
      expect((await m.boot()).id).toBe("keelson-2");
      expect(await m.control.state()).toMatchObject({ bootedIsTrial: true, trial: { triesLeft: 2 - i } });
    }
    expect((await m.boot()).id).toBe("keelson-1");
    const state = await m.control.state();
    expect(state.rolledBack).toMatchObject({
      id: "keelson-2",
      version: "2.0.0",
      reason: { stage: "none", attempts: 3 },
    });
    await m.control.markGood();
    const after = await m.control.state();
    expect(after.rolledBack).toBeUndefined();
    expect(after.entries.map((e) => e.id)).toEqual(["keelson-1"]);
    // The bootlog has no record of keelson-2, so its number is free.
    expect((await m.control.writeTrial(deployment(3))).id).toBe("keelson-2");
  });

  it("makes a good trial the last good entry in both loaders, and keeps the old one for a manual rollback", async () => {
    const m = await machineWithOne(firmware);
    await m.control.writeTrial(deployment(2));
    await m.boot();
    await m.control.recordStage("userspace");
    await m.control.markGood();
    const state = await m.control.state();
    expect([state.grub, state.systemdBoot]).toEqual([{ default: "keelson-2" }, { default: "keelson-2" }]);
    expect(state.entries.map((e) => e.id)).toEqual(["keelson-1", "keelson-2"]);
    expect(state.attempts.at(-1)).toMatchObject({ entry: "keelson-2", stage: "good" });

    const back = await m.control.rollback();
    expect(back).toMatchObject({ id: "keelson-3", deployment: deployment(1).id });
    expect((await m.boot()).version).toBe("1.0.0");
    await m.control.markGood();
    expect((await m.control.state()).entries.map((e) => [e.id, e.version])).toEqual([
      ["keelson-2", "2.0.0"],
      ["keelson-3", "1.0.0"],
    ]);
  });

  it("rolls back immediately after a failed health gate, with the reason", async () => {
    const m = await machineWithOne(firmware);
    await m.control.writeTrial(deployment(2));
    await m.boot();
    await m.control.recordStage("gate", "fleetd: no answer");
    expect((await m.control.rollback()).id).toBe("keelson-1");
    expect((await m.boot()).id).toBe("keelson-1");
    const { rolledBack } = await m.control.state();
    expect(rolledBack?.reason.text).toBe("the health gate failed (fleetd: no answer); 1 attempt");
  });

  it("keeps a trial that was not booted yet when the running system is marked good", async () => {
    const m = await machineWithOne(firmware);
    await m.control.writeTrial(deployment(2));
    await m.control.markGood();
    expect((await m.boot()).id).toBe("keelson-2");
  });

  it("replaces a trial that was never booted by a newer one", async () => {
    const m = await machineWithOne(firmware);
    await m.control.writeTrial(deployment(2));
    expect((await m.control.writeTrial(deployment(3))).id).toBe("keelson-3");
    const state = await m.control.state();
    expect(state.entries.map((e) => e.id)).toEqual(["keelson-1", "keelson-3"]);
    expect((await readEsp(m.esp)).kernels.size).toBe(2);
  });

  it("boots the old or the new system after a power cut while a trial is written, which can be repeated", async () => {
    const seen = new Set<number>();
    const cuts = await cutEverywhere(
      () => machineWithOne(firmware),
      (m) => m.control.writeTrial(deployment(2)),
      async (esp) => {
        for (const f of FIRMWARES) seen.add(await whatBoots(esp, f));
        const again = new Machine(esp, firmware);
        await again.control.writeTrial(deployment(2));
        for (const f of FIRMWARES) expect(await whatBoots(esp, f)).toBe(2);
        for (let i = 0; i < 3; i++) expect((await again.boot()).version).toBe("2.0.0");
        expect((await again.boot()).version).toBe("1.0.0");
      },
    );
    expect(cuts).toBeGreaterThan(15);
    expect(seen).toEqual(new Set([1, 2]));
  });

  it("boots the running system after a power cut while it is marked good, which can be repeated", async () => {
    await cutEverywhere(
      async () => {
        const m = await machineWithOne(firmware);
        await m.control.writeTrial(deployment(2));
        await m.boot();
        return m;
      },
      (m) => m.control.markGood(),
      async (esp, m) => {
        expect(await whatBoots(esp, firmware)).toBe(2);
        for (const f of FIRMWARES) expect([1, 2]).toContain(await whatBoots(esp, f));
        const again = new Machine(esp, firmware);
        again.entry = m.entry;
        await again.control.markGood();
        for (const f of FIRMWARES) expect(await whatBoots(esp, f)).toBe(2);
        expect((await again.control.state()).trial).toBeUndefined();
      },
    );
  });

  it("starts the same version with other kernel arguments", async () => {
    const m = await machineWithOne(firmware);
    const change = { added: ["panic=-1", "nosmt"], removed: ["quiet"] };
    expect(await m.control.updateArguments([RULED], { isDryRun: true })).toEqual(change);
    expect((await m.control.state()).entries).toHaveLength(1);
    expect(await m.control.updateArguments([RULED])).toEqual(change);
    expect(await m.control.updateArguments([RULED])).toBeUndefined();
    // The update agent can restart before the machine does.
    await m.control.markGood();
    const next = await m.boot();
    expect(next).toMatchObject({ id: "keelson-2", version: "1.0.0" });
    expect(next.options).toBe(
      `panic=-1 nosmt ostree=/ostree/deploy/keelson/deploy/${RULED.id} keelson.entry=keelson-2`,
    );
    await m.control.markGood();
    const { entries, grub, systemdBoot } = await m.control.state();
    expect(entries.map(({ id }) => id)).toEqual(["keelson-2"]);
    expect([grub, systemdBoot]).toEqual([{ default: "keelson-2" }, { default: "keelson-2" }]);
  });

  it("changes the kernel arguments of an update that waits for its first start, too", async () => {
    const m = await machineWithOne(firmware);
    await m.control.writeTrial(deployment(2));
    const update = { ...deployment(2), argumentRules: RULED.argumentRules };
    expect(await m.control.updateArguments([RULED, update])).toEqual({ added: ["nosmt"], removed: ["quiet"] });
    for (let i = 0; i < 3; i++) expect(await m.boot()).toMatchObject({ id: "keelson-4", version: "2.0.0" });
    expect((await m.control.state()).entries.at(-1)?.options).toMatch(/^panic=-1 nosmt ostree=/);
    await expect(m.control.updateArguments([deployment(1), deployment(2)])).rejects.toThrow(/an update is on trial/);
    const good = await m.boot();
    expect(good).toMatchObject({ id: "keelson-3", version: "1.0.0" });
    expect(good.options).toMatch(/^panic=-1 nosmt ostree=/);
  });

  it("boots with the old or the new kernel arguments after a power cut, and the change can be repeated", async () => {
    const seen = new Set<boolean>();
    await cutEverywhere(
      () => machineWithOne(firmware),
      (m) => m.control.updateArguments([RULED]),
      async (esp) => {
        for (const f of FIRMWARES) {
          expect(await whatBoots(esp, f)).toBe(1);
          seen.add(decideBoot(readBootState(await readEsp(esp)), f).entry.options.includes("nosmt"));
        }
        const again = new Machine(esp, firmware);
        await again.boot();
        await again.control.updateArguments([RULED]);
        expect((await again.boot()).options).toMatch(/^panic=-1 nosmt ostree=/);
        expect(await again.control.updateArguments([RULED])).toBeUndefined();
      },
    );
    expect(seen).toEqual(new Set([false, true]));
  });

  it("boots the old or the new system after a power cut during a rollback, which can be repeated", async () => {
    await cutEverywhere(
      async () => {
        const m = await machineWithOne(firmware);
        await m.control.writeTrial(deployment(2));
        await m.boot();
        return m;
      },
      (m) => m.control.rollback(),
      async (esp, m) => {
        for (const f of FIRMWARES) expect([1, 2]).toContain(await whatBoots(esp, f));
        const again = new Machine(esp, firmware);
        again.entry = m.entry;
        await again.control.rollback();
        for (const f of FIRMWARES) expect(await whatBoots(esp, f)).toBe(1);
      },
    );
  });
});

it("detects missing syncs with the same checks", async () => {
  let damaged = 0;
  await cutEverywhere(
    async () => {
      const m = await machineWithOne("bios");
      m.esp.lyingSync = true;
      return m;
    },
    (m) => m.control.writeTrial(deployment(2)),
    async (esp) => {
      for (const f of FIRMWARES) await whatBoots(esp, f).catch(() => damaged++);
    },
  );
  expect(damaged).toBeGreaterThan(0);
});

describe("the space on the ESP", () => {
  const KERNEL_BYTES = 3072 + 2048;

  it("is checked before the first write", async () => {
    const m = await machineWithOne("bios", { capacityBytes: KERNEL_BYTES + 70_000 });
    const before = await readEsp(m.esp);
    await expect(m.control.writeTrial(deployment(2))).rejects.toThrow(
      /the ESP has \d+ bytes free, and a kernel .* needs/,
    );
    expect(await readEsp(m.esp)).toEqual(before);
  });

  it("is freed by removing a failed trial, then the entry before the last good one", async () => {
    const m = await machineWithOne("bios", { capacityBytes: 2 * KERNEL_BYTES + 64 * 1024 + 14_000 });
    for (let n = 2; n < 8; n++) {
      await m.control.writeTrial(deployment(n));
      if (n % 2 === 0) {
        await m.boot();
        await m.control.markGood();
      } else {
        for (let i = 0; i < 4; i++) await m.boot();
      }
      expect((await readEsp(m.esp)).kernels.size).toBeLessThanOrEqual(3);
    }
    expect((await m.control.state()).default).toBe(m.entry);
  });

  it("is shared by entries with the same kernel", async () => {
    const m = await machineWithOne("uefi");
    const same = { ...deployment(1), id: `${hex(9)}.0` };
    expect((await m.control.writeTrial(same)).bootcsum).toBe((await m.control.state()).entries[0]?.bootcsum);
    expect((await readEsp(m.esp)).kernels.size).toBe(1);
  });
});

describe("invalid input changes nothing", () => {
  it.each([
    [
      "number of tries",
      (m: Machine) => m.control.writeTrial(deployment(2), { tries: 10 }),
      /10 tries: a whole number from 1 to 9/,
    ],
    [
      "deployment id",
      (m: Machine) => m.control.writeTrial({ ...deployment(2), id: "../x" }),
      /is not <commit>.<serial>/,
    ],
    [
      "kernel arguments",
      (m: Machine) => m.control.writeTrial({ ...deployment(2), kernelArgs: ["a'b"] }),
      /kernel argument "a'b"/,
    ],
    ["rollback without an earlier system", (m: Machine) => m.control.rollback(), /no earlier system to roll back to/],
  ])("%s", async (_title, work, want) => {
    const m = await machineWithOne("bios");
    const before = await readEsp(m.esp);
    await expect((async () => await work(m))()).rejects.toThrow(want);
    expect(await readEsp(m.esp)).toEqual(before);
  });

  it("does not mark a system that was booted without an entry", async () => {
    const m = await machineWithOne("bios");
    m.entry = "keelson-77";
    await expect(m.control.markGood()).rejects.toThrow(/entry keelson-77 .* is not on the ESP/);
  });
});
