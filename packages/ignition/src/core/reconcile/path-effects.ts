import { SYSCTL } from "./commands.ts";
import type { NodeChange } from "./node-changes.ts";
import type { Command } from "./state.ts";

/** What follows from a change of a file of the system. */
export interface PathEffect {
  readonly commands?: readonly Command[];
  /** The unit that must run for the commands to be of use. */
  readonly needs?: string;
  /** Units that read it when they start. */
  readonly units?: readonly string[];
  /** Units that start only if the file exists. */
  readonly waiting?: readonly string[];
  /** What happens only at the next start of the machine. */
  readonly later?: string;
}

interface Rule {
  readonly pattern: RegExp;
  readonly effect: (change: NodeChange, name: string) => PathEffect;
}

const RELOAD: PathEffect = { commands: [["systemctl", "daemon-reload"]] };

const RULES: readonly Rule[] = [
  { pattern: /^\/etc\/(?:systemd\/system|containers\/systemd)\//, effect: () => RELOAD },
  { pattern: /^\/etc\/systemd\/system\.conf(?:$|\.d\/)/, effect: () => RELOAD },
  {
    pattern: /^\/etc\/fstab$/,
    effect: () => ({ ...RELOAD, later: "mount options of the root directory in /etc/fstab" }),
  },
  {
    pattern: /^\/etc\/(?:fstab$|systemd\/system\/.*\.mount(?:$|\.d\/))/,
    effect: () => ({ waiting: ["keelson-guard-mounts.service"] }),
  },
  { pattern: /^\/etc\/hostname$/, effect: hostName },
  {
    pattern: /^\/etc\/sysctl\.(?:conf$|d\/)/,
    effect: ({ does, path }) =>
      does === "remove" ? { later: `kernel settings as they are without ${path}` } : { commands: [[SYSCTL]] },
  },
  {
    pattern: /^\/etc\/systemd\/network\/.*\.link/,
    effect: ({ path }) => ({ later: `names of network interfaces by ${path}` }),
  },
  {
    pattern: /^\/etc\/systemd\/network\/.*\.(network|netdev)/,
    effect: ({ does, path }, type) => ({
      commands: [["networkctl", "reload"]],
      needs: "systemd-networkd.service",
      // systemd-networkd creates virtual interfaces, but never changes or removes one.
      ...(type === "netdev" && does !== "add" ? { later: `the interface of ${path}` } : {}),
    }),
  },
  { pattern: /^\/etc\/systemd\/network\/10-lan\.network$/, effect: () => ({ waiting: ["keelson-uplink.service"] }) },
  {
    pattern: /^\/etc\/systemd\/(resolved|timesyncd|journald|networkd)\.conf(?:$|\.d\/)/,
    effect: (_, name) => ({ units: [`systemd-${name}.service`] }),
  },
  {
    pattern: /^\/etc\/ssh\/sshd_config(?:$|\.d\/)/,
    effect: ({ does }) => ({
      units: ["ssh.service", "sshd.service"],
      waiting: does === "remove" ? [] : ["ssh.service"],
    }),
  },
  {
    pattern: /\/\.ssh\/authorized_keys/,
    effect: ({ does }) => (does === "remove" ? {} : { waiting: ["ssh.service"] }),
  },
  { pattern: /^\/etc\/keelson\/update\.d\//, effect: () => ({ units: ["updated.service"] }) },
  {
    pattern: /^\/etc\/udev\/rules\.d\//,
    effect: () => ({ commands: [["udevadm", "control", "--reload"]], needs: "systemd-udevd.service" }),
  },
  {
    pattern: /^\/etc\/tmpfiles\.d\//,
    effect: ({ does, path }) => (does === "remove" ? {} : { commands: [["systemd-tmpfiles", "--create", path]] }),
  },
  {
    pattern: /^\/etc\/(?:localtime|timezone)$/,
    effect: () => ({ later: "time zone of programs that are running now" }),
  },
  { pattern: /^\/etc\/modules-load\.d\//, effect: ({ path }) => ({ later: `kernel modules of ${path}` }) },
  {
    pattern: /^\/etc\/modprobe\.d\//,
    effect: ({ path }) => ({ later: `options of loaded kernel modules in ${path}` }),
  },
];

function hostName({ does, wanted }: NodeChange): PathEffect {
  const name = wanted?.text?.split("\n").find((line) => /^[\w.-]+\s*$/.test(line));
  return does === "remove" || name === undefined ? { later: "host name" } : { commands: [["hostname", name.trim()]] };
}

/** Returns what follows from a change because of its path. */
export const effectsOfPath = (change: NodeChange): readonly PathEffect[] =>
  RULES.flatMap(({ pattern, effect }) => {
    const match = pattern.exec(change.path);
    return match === null ? [] : [effect(change, match[1] ?? "")];
  });
