// Checks the arguments with which a unit prepares its container. See unit.ts.

import { ADDRESS_VARIABLE, PITR_SCRIPT, projectNetwork } from "@keelson/service-records/schemas";
import { expandVariables } from "@keelson/unit";
import type { Delivery } from "./files.ts";
import type { HostPort } from "./ports.ts";

/** What a container of a project may refer to. */
export interface Container extends Delivery {
  readonly project: string;
  readonly image: string | undefined;
  readonly secrets: readonly string[];
  readonly variables: ReadonlyMap<string, string>;
  isOwnDirectory(path: string): boolean;
  mayPublish(port: number, binding: Omit<HostPort, "port">): boolean;
}

/** A file that was sent with the service, with its path among the entries. No part of the path is `.` or `..`. */
export const SENT_FILE = /^%t\/fleet\/files\/%n\/(files(?:\/(?!\.\.?(?:\/|$))[^/%$,]+)+)$/;

/** Flags that affect only the inside of the container, whatever their values. */
const HARMLESS =
  `name hostname exec working-dir user group supplementary-gids environment set-env init readonly-rootfs no-new-privileges caps-remove
  stop-signal stop-timeout rlimit dns dns-search dns-opt health-cmd health-interval health-timeout health-retries health-start-period health-notify
  health-startup-cmd health-startup-interval health-startup-timeout`.split(/\s+/);
/** Docker's default capabilities without NET_RAW and MKNOD, and IPC_LOCK, which databases ask for. */
const CAPABILITY =
  /^(?:CAP_)?(?:CHOWN|DAC_OVERRIDE|FOWNER|FSETID|KILL|SETGID|SETUID|SETPCAP|SETFCAP|NET_BIND_SERVICE|SYS_CHROOT|AUDIT_WRITE|IPC_LOCK)$/i;
/** The flags without a value. Any other flag would take the next word. */
const SWITCH = /^--(?:init|readonly-rootfs|health-notify|private-users)$/;

/** A tmpfs without the options `suid` and `dev`. */
const TMPFS =
  /^\w+,kind=tmpfs(?:,(?:(?:size|mode|uid|gid)=\w+|readOnly=true|r[ow]|(?:no)?exec|nosuid|nodev|noatime))*$/;

function isOwnVolume(value: string, container: Container): boolean {
  if (TMPFS.test(value) || /^\w+,kind=empty(?:,(?:size|mode|uid|gid)=\w+|,readOnly=true)*$/.test(value)) return true;
  const [, source = "", readOnly] = /^\w+,kind=host,source=([^,]+)(,readOnly=true)?(?:,idmap=true)?$/.exec(value) ?? [];
  if (source === PITR_SCRIPT) return readOnly !== undefined;
  const sent = SENT_FILE.exec(source)?.[1];
  if (sent === undefined) return container.isOwnDirectory(source);
  // Root uses these files at each start, so they must stay as they were checked. One of them has the unit's variables.
  return readOnly !== undefined && container.files.some(({ path }) => path === sent);
}

/** The flags whose values decide. */
const CHECKED: Readonly<Record<string, (value: string, container: Container) => boolean>> = {
  net: (value, { project }) =>
    value === "none" ||
    value.replace(/(?:;ALIAS=[\w.-]+)*$/, "") === `${projectNetwork(project)}:IP=\${${ADDRESS_VARIABLE}}`,
  port: (value, container) => {
    const [, protocol = "tcp", address, port] = /^\d+-(tcp|udp):(?:([\d.]+|\[[\da-f:]+\]):)?(\d+)$/.exec(value) ?? [];
    return container.mayPublish(Number(port), { protocol, address });
  },
  volume: isOwnVolume,
  mount: (value) => /^volume=\w+,target=[^,$]+$/.test(value),
  secret: (value, { secrets, files }) => {
    const name = /^([\w.-]+)(?:,(?:type|target|uid|gid|mode)=[^,$]*)*$/.exec(value)?.[1] ?? "";
    return secrets.includes(name) || files.some(({ path }) => path.startsWith(`secrets/${name}/`));
  },
  "caps-add": (value) => value.split(",").every((one) => CAPABILITY.test(one)),
  sysctl: (value) => /^net\.\w+(?:\.\w+)*=[\w ]+$/.test(value),
  "hosts-entry": (value) => /^[\w.:-]+=[\w.-]+$/.test(value),
};

/** Returns what the arguments have that a plain container of the project does not, or undefined. */
export function explainArguments(args: readonly string[], container: Container): string | undefined {
  const end = args.includes("--") ? args.indexOf("--") : args.length;
  const [flags, command] = [args.slice(0, end), args.slice(end + 1)];
  const images = flags.filter((word) => !word.startsWith("--"));
  if (images.length !== 1 || images[0] !== container.image) return "another image than the one that it declares";
  for (const flag of flags.filter((word) => word.startsWith("--"))) {
    const [, name = "", value = ""] = /^--([\w-]+)=(.*)$/s.exec(flag) ?? [];
    const check = Object.hasOwn(CHECKED, name) ? CHECKED[name] : undefined;
    if (!SWITCH.test(flag) && !HARMLESS.includes(name) && check?.(value, container) !== true) return flag.slice(0, 200);
  }
  if (!flags.some((flag) => flag.startsWith("--net="))) return "a container outside the network of its project";
  // A word `---` would start a second container, with flags of its own. So every word must be known in advance.
  const isKnown = (word: string) => !/[%$]/.test(word.replaceAll(/%%|\$\$|\$\{FLEET_WORD_\d+\}/g, ""));
  const isSafe = command.every(isKnown) && !expandVariables(command, container.variables).includes("---");
  return isSafe ? undefined : "a command with ---, a specifier or a variable of the machine";
}
