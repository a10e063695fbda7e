// The decision of the initramfs between the disks of a mirror. The long groups `mirror-bios` and `mirror-uefi` boot real ones.
import { readFile } from "node:fs/promises";
import { resolve } from "node:path";
import { run } from "@keelson/host/command";
import { expect, it } from "vitest";
import { findProgram } from "../src/host.ts";

const SCRIPT = resolve(import.meta.dirname, "../../../image/flavors/metal/initramfs/system-disk.sh");
const hasBusybox = findProgram("busybox") !== undefined;
if (!hasBusybox) process.stdout.write("skipped: the choice between the disks of a mirror: needs busybox\n");

// A disk is EPOCH WHOLE EVENTS STATE SLOT NAME, and the decision is EPOCH BEST SLOT STATE PARTNER RIVAL LEFT-OUT.
it.skipIf(!hasBusybox).each([
  ["uses two equal disks together", ["1 1 20 AA 0 a", "1 1 20 AA 1 b"], "1 a 0 AA b -"],
  ["lets a disk that was away catch up", ["1 1 9 AA 0 a", "1 1 100 .A 1 b"], "1 b 1 .A a -"],
  ["never joins disks that have each run alone", ["1 1 30 A. 0 a", "1 1 100 .A 1 b"], "1 b 1 .A - a a"],
  ["never joins them, even with equal counts", ["1 1 30 A. 0 a", "1 1 30 .A 1 b"], "1 b 1 .A - a a"],
  ["passes over a replaced disk, however long it has run", ["9 1 900 A. 0 a", "10 1 50 AA 1 b"], "10 b 1 AA - - a"],
  ["passes over it beside both current disks", ["1 1 900 A. 0 a", "2 1 50 AA 1 b", "2 1 50 AA 0 c"], "2 c 0 AA b - a"],
  ["passes over a disk that knows it is outdated", ["0 1 900 A. 0 a", "1 1 50 .A 1 b"], "1 b 1 .A - - a"],
  ["starts that disk if it is the only one", ["0 1 900 A. 0 a"], "0 a 0 A. - -"],
  ["trusts the data of a disk whose ESP is damaged", ["3 1 9 AA 0 a", "unknown 1 100 .A 1 b"], "3 b 1 .A a -"],
  ["continues an interrupted copy", ["2 0 51 AA 0 c", "2 1 50 AA 1 b"], "2 b 1 AA c -"],
  ["does not start from an incomplete copy", ["2 0 50 AA 0 c"], "2 c incomplete AA - -"],
  ["waits while there is no disk", [], ""],
])("%s", async (_, disks, decision) => {
  const [choose = ""] = /^choose_disks\(\) \{$.*?^\}$/ms.exec(await readFile(SCRIPT, "utf8")) ?? [];
  for (const order of [disks, disks.toReversed()]) {
    const input = order.map((line) => `${line}\n`).join("");
    expect((await run(["busybox", "sh", "-c", `${choose}\nchoose_disks`], { input })).stdout.trim()).toBe(decision);
  }
});
