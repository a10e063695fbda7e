import type { MachineProvider } from "@keelson/cluster";
import { ProcessProvider } from "@keelson/cluster";
import { findProgram } from "@keelson/image-builder";

export type Kind = MachineProvider["kind"];

/** Returns why machines of a kind cannot run on this host, or undefined if they can. Skipped suites print it. */
export function whyNot(kind: Kind): string | undefined {
  const wanted = process.env["KEELSON_E2E_KINDS"];
  if (wanted !== undefined && !wanted.split(",").includes(kind)) return `KEELSON_E2E_KINDS=${wanted} excludes it`;
  if (kind === "process") return undefined;
  if (process.platform !== "linux") return "it needs Linux";
  if (process.getuid?.() !== 0) return "mmdebstrap builds the image as root. To run it: sudo npm test";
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

/** TTL of fleetd's lease. On a busy host a machine may get no CPU time for seconds, which must not count as its failure. */
const AGENT_TTL_MS = 15_000;

export async function makeProvider(kind: Kind): Promise<MachineProvider> {
  switch (kind) {
    case "process":
      return new ProcessProvider({ agentTtlMs: AGENT_TTL_MS });
    case "container": {
      const { createContainerProvider } = await import("@keelson/cluster/container");
      return createContainerProvider({ timing: { heartbeatMs: 100, electionMs: 1000, agentTtlMs: AGENT_TTL_MS } });
    }
    case "qemu": {
      const { createQemuProvider, PATIENT_TIMING } = await import("@keelson/cluster/qemu");
      return createQemuProvider({ timing: PATIENT_TIMING });
    }
  }
}
