import { readFileSync } from "node:fs";

/**
 * Returns the text of a file in /proc or /sys, or an empty one. The kernel reports an absent value by many errors: the
 * process has exited or is another user's, the controller is off, the device lacks the attribute.
 */
export function readKernelFile(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}

/** Returns the kernel's random id of this boot. */
export function readBootId(): string {
  return readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim();
}

/** A line of the mount table. */
export interface Mount {
  /** `MAJOR:MINOR`. */
  readonly number: string;
  /** The directory of the file system that is mounted, which is `/` except for bind mounts. */
  readonly root: string;
  readonly mount: string;
  readonly isReadOnly: boolean;
  readonly type: string;
  /** The source, which for most file systems is a path below /dev. */
  readonly device: string;
}

/** Returns the mounts that a process sees. */
export function readMountTable(pid: number | "self" = "self"): Mount[] {
  return parseMountTable(readFileSync(`/proc/${pid}/mountinfo`, "utf8"));
}

/** Parses proc_pid_mountinfo(5). */
export function parseMountTable(text: string): Mount[] {
  return (text.match(/[^\n]+/g) ?? []).map((line) => {
    const fields = line.split(" ").map(unescapeOctal);
    const [, , number = "", root = "", mount = "", options = ""] = fields;
    const [type = "", device = ""] = fields.slice(fields.indexOf("-") + 1);
    return { number, root, mount, isReadOnly: options.split(",").includes("ro"), type, device };
  });
}

function unescapeOctal(text: string): string {
  return text.replace(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8)));
}
