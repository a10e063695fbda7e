import type { BootControl, BootEntry, BootStatus } from "@keelson/boot";
import { readBootId, readKernelFile } from "@keelson/host/proc";
import type { Sysroot } from "@keelson/ostree";
import type { BootFacts, Deployed } from "../core/agent/model.ts";
import { UpdatePortError } from "../errors.ts";
import type { BootPort } from "../ports.ts";

const UNKNOWN_VERSION = "unknown";

const kernelBootId = async () => readBootId();

/** Implements the agent's boot port on `@keelson/boot`. The ESP and the boot log are opened at first use. */
export function bootPort(
  boot: () => Promise<BootControl>,
  sysroot: () => Promise<Sysroot>,
  bootId: () => Promise<string> = kernelBootId,
): BootPort {
  return {
    facts: async () => {
      const [status, id] = await Promise.all([boot().then((b) => b.state()), bootId()]);
      return { ...bootFacts(status, id), ...(lacksDisk(readKernelFile("/proc/mdstat")) && { lacksDisk: true }) };
    },
    arm: async (id) => {
      const control = await boot();
      const status = await control.state();
      const deployment = (await sysroot()).deployments().find((d) => d.id === id);
      if (deployment === undefined) throw new UpdatePortError(`there is no deployment ${id}`);
      const armed = status.entries.find((entry) => entry.id === status.trial?.id);
      const isArmed = armed?.deployment === id && status.trial?.triesDone === 0 && !status.bootedIsTrial;
      if (!isArmed) await control.writeTrial(deployment);
    },
    listLagging: async () => (await (await boot()).state()).laggingDeployments ?? [],
    markGood: async () => await (await boot()).markGood(),
    goBack: async (reason) => {
      const control = await boot();
      const { bootedIsTrial } = await control.state();
      // The boot log keeps the reason readable even when /var is not.
      if (bootedIsTrial) await control.recordStage("gate", reason).catch(() => {});
      await control.rollback();
    },
    recordStage: async (stage, detail) => await (await boot()).recordStage(stage, detail),
  };
}

/** Reports whether an array in /proc/mdstat lacks a disk. One that has returned is being copied to. */
const lacksDisk = (mdstat: string): boolean =>
  mdstat.split(/^(?=md\S+ :)/m).some((array) => /\[U*_[U_]*\]/.test(array) && !/\brecovery ?=/.test(array));

/** Translates the boot loader's state for the agent. @throws UpdatePortError when the running system has no boot entry */
export function bootFacts(status: BootStatus, bootId: string): BootFacts {
  const { bootedEntry, trial, rolledBack, bootedIsTrial } = status;
  if (bootedEntry === undefined) {
    throw new UpdatePortError("this system was not booted from an entry of the boot writer, so it cannot be updated");
  }
  const previous = previousOf(status, bootedEntry);
  const armed =
    trial !== undefined && !bootedIsTrial && trial.triesLeft > 0
      ? status.entries.find((entry) => entry.id === trial.id)
      : undefined;
  return {
    bootId,
    booted: deployed(bootedEntry),
    isTrial: bootedIsTrial,
    ...(previous === undefined ? {} : { previous: deployed(previous) }),
    ...(armed === undefined ? {} : { armed: targetOf(deployed(armed)) }),
    ...(rolledBack === undefined
      ? {}
      : { rolledBack: { ...targetOf(deployed(rolledBack)), reason: rolledBack.reason.text } }),
  };
}

/** Returns the entry that `rollback()` of the boot writer selects: during a trial the last good one, else the previous one. */
function previousOf(status: BootStatus, booted: BootEntry): BootEntry | undefined {
  if (status.bootedIsTrial) return status.entries.find((entry) => entry.id === status.default);
  return status.entries.findLast((e) => e.number < booted.number && e.deployment !== booted.deployment);
}

function deployed(entry: { readonly deployment: string; readonly version?: string }): Deployed {
  const commit = entry.deployment.split(".", 1)[0] ?? "";
  return { version: entry.version ?? UNKNOWN_VERSION, commit, deployment: entry.deployment };
}

function targetOf({ version, commit }: Deployed): { version: string; commit: string } {
  return { version, commit };
}
