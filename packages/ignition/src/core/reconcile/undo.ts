import { SYSCTL } from "./commands.ts";
import type { Command, UnitState } from "./state.ts";

/** What ran on a machine before a change, as far as the commands of the change affect it. */
export interface Before {
  /** Whether each unit that the change starts, stops or restarts was running. */
  readonly running: Readonly<Record<string, boolean>>;
  /** Whether each unit that the change enables or disables was enabled. */
  readonly enabled: Readonly<Record<string, boolean>>;
  /** Commands that make programs read the restored files. */
  readonly reloads: readonly Command[];
}

/** Unlike `networkctl reload`, it also works early in the boot, when systemd-networkd is not running yet. */
const RELOAD_NETWORK: Command = ["systemctl", "--no-block", "try-reload-or-restart", "systemd-networkd.service"];

/**
 * Notes what the commands of a change are about to affect.
 * @param earlier the notes of an earlier change of the same trial, which take precedence
 */
export function noteBefore(
  commands: readonly Command[],
  machine: { readonly units: readonly UnitState[]; readonly hostname: string },
  earlier: Before = { running: {}, enabled: {}, reloads: [] },
): Before {
  const states = (verbs: readonly string[], test: (unit: UnitState) => boolean) => {
    const names = commands.flatMap(([program, verb = "", ...rest]) =>
      program === "systemctl" && verbs.includes(verb) ? rest : [],
    );
    return Object.fromEntries(
      names.map((name) => [name, machine.units.some((one) => one.names.includes(name) && test(one))]),
    );
  };
  const reloads = commands.flatMap((command): Command[] => {
    const [program] = command;
    if (program === "hostname") return [[program, machine.hostname]];
    if (program === "networkctl") return [RELOAD_NETWORK];
    return program === SYSCTL || program === "udevadm" ? [command] : [];
  });
  return {
    running: {
      ...states(["start", "stop", "restart"], ({ activity }) => /^(?:active|activating|reloading)$/.test(activity)),
      ...earlier.running,
    },
    enabled: {
      ...states(["enable", "disable", "preset"], ({ fileState }) => fileState === "enabled"),
      ...earlier.enabled,
    },
    reloads: [...earlier.reloads, ...reloads.filter(([program]) => !earlier.reloads.some(([one]) => one === program))],
  };
}

/** Returns the commands that undo a change: `early` ones need its files, and `late` ones the restored files. One unit each, so that a missing one stops no other. */
export function undoCommands({ running, enabled, reloads }: Before): { early: Command[]; late: Command[] } {
  const each = (states: Before["running"], state: boolean, ...words: readonly string[]) =>
    Object.keys(states).flatMap((name): Command[] => (states[name] === state ? [["systemctl", ...words, name]] : []));
  return {
    early: [...each(running, false, "stop"), ...each(enabled, false, "disable")],
    late: [
      ["systemctl", "daemon-reload"],
      ...each(enabled, true, "enable"),
      ...reloads,
      ...each(running, true, "--no-block", "restart"),
    ],
  };
}

/** Returns the files below /proc/sys that a sysctl.d(5) file sets. */
export function sysctlPaths(text: string): string[] {
  return [...text.matchAll(/^\s*-?([\w./-]+)\s*=/gm)].map(([, key = ""]) =>
    // If the first separator is a dot, dots and slashes are exchanged.
    /^[^./]*\./.test(key) ? key.replace(/[./]/g, (one) => (one === "." ? "/" : ".")) : key,
  );
}

/** Reports whether a file is one by which operators usually reach a machine. */
export function isAccessPath(path: string): boolean {
  return /^\/etc\/(?:systemd\/network\/|ssh\/|keelson\/(?:fleet|etcd)\.env$|nftables)|\/\.ssh\/authorized_keys/.test(
    path,
  );
}
