import { run } from "@keelson/host/command";
import type { Check, Verdict } from "./gate.ts";

/** Directory of the image's units. Others belong to the operator or to fleet, and their failures are not caused by the version. */
const IMAGE_UNITS = "/usr/lib/systemd/system/";

/** Units of the image that fail when the network is late. They are started again, so that only a network that stays away counts. */
const RETRIED = ["systemd-networkd-wait-online.service", "keelson-hostname.service"];

/** Units of the image that fail with the operator's containers, disks and servers. */
const OF_OPERATOR = /^(rkt-auto-update|iscsid|rpc-statd|(systemd-fsck|systemd-growfs|mdadm-[a-z-]+)@.+)\.service$/;

/** Number of units in one call of systemctl, whose output is limited. */
const UNITS_PER_CALL = 1_000;

/** Runs `systemctl` and returns its standard output. Tests replace it. */
export type Systemctl = (args: readonly string[], signal: AbortSignal) => Promise<string>;

export const systemctl: Systemctl = async (args, signal) =>
  (await run(["systemctl", ...args], { signal, check: false, timeoutMs: Number.POSITIVE_INFINITY })).stdout;

/**
 * Checks that all units of the image have started and that none has failed. Failed units of the operator or of fleet are reported but pass: a
 * container that crashes on the old version also crashes on the new one. They may also take any time to start, such as to pull an image.
 */
export function systemdCheck(ask: Systemctl = systemctl): Check {
  return {
    name: "systemd",
    isRequired: true,
    look: async (signal) => {
      const state = (await ask(["is-system-running"], signal)).trim();
      if (state === "running") return { outcome: "passed", detail: "" };
      const isStarted = state === "starting" ? await hasStarted(ask, signal) : state === "degraded";
      if (!isStarted) return { outcome: "failed", detail: `the system is ${state === "" ? "unknown" : state}` };
      let names = await failedUnits(ask, signal);
      const retried = names.filter((name) => RETRIED.includes(name));
      if (retried.length > 0) {
        await ask(["start", "--", ...retried], signal);
        names = await failedUnits(ask, signal);
      }
      if (names.length === 0) return { outcome: "passed", detail: "" };
      return checkFailed(await pathsOf(names, ask, signal));
    },
  };
}

async function failedUnits(ask: Systemctl, signal: AbortSignal): Promise<string[]> {
  const failed = await ask(["list-units", "--state=failed", "--plain", "--no-legend", "--full"], signal);
  return failed.split("\n").flatMap((line) => line.trim().split(/\s+/, 1)[0] || []);
}

/**
 * Reports whether only units of the operator or of fleet are still starting. While there is any job since the boot, systemd is `starting`, and
 * the targets of the image wait.
 */
async function hasStarted(ask: Systemctl, signal: AbortSignal): Promise<boolean> {
  const jobs = await ask(["list-jobs", "--plain", "--no-legend", "--full"], signal);
  const names = jobs.split("\n").flatMap((line) => line.trim().split(/\s+/, 2)[1] ?? []);
  const services = names.filter((name) => !name.endsWith(".target"));
  if (services.length === 0) return false;
  const units = parseUnits(await pathsOf(services, ask, signal));
  const others = units.filter(({ path }) => path !== "" && !path.startsWith(IMAGE_UNITS));
  return others.length === services.length;
}

async function pathsOf(names: readonly string[], ask: Systemctl, signal: AbortSignal): Promise<string> {
  const shown: string[] = [];
  for (let i = 0; i < names.length; i += UNITS_PER_CALL) {
    const some = names.slice(i, i + UNITS_PER_CALL);
    shown.push(await ask(["show", "--property=Id,FragmentPath", "--", ...some], signal));
  }
  return shown.join("\n\n");
}

/** Parses the output of `systemctl show`: blocks of `Id=` and `FragmentPath=`. */
function parseUnits(shown: string): { readonly id: string; readonly path: string }[] {
  return shown.split("\n\n").flatMap((block) => {
    const id = /^Id=(.+)$/m.exec(block)?.[1];
    return id === undefined ? [] : [{ id, path: /^FragmentPath=(.+)$/m.exec(block)?.[1] ?? "" }];
  });
}

/** Verifies failed units by the output of `systemctl show`. */
export function checkFailed(shown: string): Verdict {
  const units = parseUnits(shown);
  const own = units.filter(({ id, path }) => path.startsWith(IMAGE_UNITS) && !OF_OPERATOR.test(id)).map(({ id }) => id);
  const others = units.map(({ id }) => id).filter((id) => !own.includes(id));
  if (own.length > 0) return { outcome: "failed", detail: `failed: ${own.join(", ")}`, parts: own };
  return { outcome: "passed", detail: others.length === 0 ? "" : `failed, but not of the image: ${others.join(", ")}` };
}

/** Returns how long a unit has been active, from the output of `systemctl show`. */
export function readUptimeMs(shown: string): number {
  const [, enteredUs = "0"] = /^ActiveEnterTimestampMonotonic=(.*)$/m.exec(shown) ?? [];
  // Both are times of CLOCK_MONOTONIC.
  return Number(process.hrtime.bigint()) / 1e6 - Number(enteredUs) / 1e3;
}
