import type { MachineProvider } from "@keelson/cluster";
import { ProcessProvider } from "@keelson/cluster";
import { findProgram } from "@keelson/image-builder";
import { hostSlowness } from "@keelson/testkit";

export type Kind = MachineProvider["kind"];

/** Returns why machines of a kind cannot run on this host, or undefined if they can. Skipped suites print it. */
export function whyNot(kind: Kind): string | undefined {
  const wanted = process.env["KEELSON_E2E_KINDS"];
  if (wanted !== undefined && !wanted.split(",").includes(kind)) return `KEELSON_E2E_KINDS=${wanted} excludes it`;
  if (kind === "process") return undefined;
  if (process.platform !== "linux") return "it needs Linux";
  if (process.getuid?.() !== 0) return "mmdebstrap builds the image as root. Run this command again with sudo";
  const missing = {
    container: ["mmdebstrap", "nsenter", "ip"],
    qemu: ["mmdebstrap", "qemu-system-x86_64"],
  }[kind].filter((name) => findProgram(name) === undefined);
  return missing.length > 0
    ? `the host lacks ${missing.join(", ")}. To install them, on Debian: sudo npm run setup`
    : undefined;
}

/** Returns why a slow file skips its long cases, or undefined in a group of the long tier, which sets the variable. */
export function whyNotFull(): string | undefined {
  return process.env["KEELSON_E2E"] === "full" ? undefined : "its group in npm run test:long has it";
}

export async function makeProvider(kind: Kind): Promise<MachineProvider> {
  switch (kind) {
    case "process":
      return new ProcessProvider();
    case "container": {
      const { createContainerProvider } = await import("@keelson/cluster/container");
      return createContainerProvider({ hostSlowness: hostSlowness() });
    }
    case "qemu": {
      const { createQemuProvider } = await import("@keelson/cluster/qemu");
      return createQemuProvider({ hostSlowness: hostSlowness() });
    }
  }
}
