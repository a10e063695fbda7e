import { create } from "@bufbuild/protobuf";
import * as cri from "@keelson/proto/cri";

/** The files of a control group that {@link groupUsage} reads. */
export const GROUP_FILES = [
  "cpu.stat",
  "memory.current",
  "memory.max",
  "memory.stat",
  "memory.swap.current",
  "pids.current",
] as const;

/** Content of these files. One that is missing, as without its controller, is empty. */
export type GroupFiles = Readonly<Record<(typeof GROUP_FILES)[number], string>>;

const number = (text = ""): bigint | undefined => (/^\d+$/.test(text.trim()) ? BigInt(text.trim()) : undefined);
const field = (text: string, name: string): bigint => number(new RegExp(`^${name} (\\d+)$`, "m").exec(text)?.[1]) ?? 0n;
const atLeastZero = (value: bigint): bigint => (value < 0n ? 0n : value);

/** Returns what a control group uses. The working set is the memory without the cache that is easily freed, as in cAdvisor. */
export function groupUsage(files: GroupFiles, timestamp: bigint) {
  const used = number(files["memory.current"]) ?? 0n;
  const stat = (name: string) => field(files["memory.stat"], name);
  const workingSet = atLeastZero(used - stat("inactive_file"));
  const limit = number(files["memory.max"]);
  return {
    cpu: create(cri.CpuUsageSchema, {
      timestamp,
      usageCoreNanoSeconds: { value: field(files["cpu.stat"], "usage_usec") * 1000n },
    }),
    memory: create(cri.MemoryUsageSchema, {
      timestamp,
      usageBytes: { value: used },
      workingSetBytes: { value: workingSet },
      ...(limit === undefined ? {} : { availableBytes: { value: atLeastZero(limit - workingSet) } }),
      rssBytes: { value: stat("anon") },
      pageFaults: { value: stat("pgfault") },
      majorPageFaults: { value: stat("pgmajfault") },
    }),
    swap: create(cri.SwapUsageSchema, {
      timestamp,
      swapUsageBytes: { value: number(files["memory.swap.current"]) ?? 0n },
    }),
    process: create(cri.ProcessUsageSchema, {
      timestamp,
      processCount: { value: number(files["pids.current"]) ?? 0n },
    }),
  };
}

/** Returns the traffic of a network, from the content of /proc/PID/net/dev. */
export function networkUsage(text: string, timestamp: bigint): cri.NetworkUsage {
  const interfaces = [...text.matchAll(/^\s*([^\s:]+):\s*(\d.*)$/gm)]
    .filter(([, name]) => name !== "lo")
    .map(([, name = "", rest = ""]) => {
      const columns = rest.split(/\s+/).map((word) => ({ value: number(word) ?? 0n }));
      const [rxBytes, rxErrors, txBytes, txErrors] = [0, 2, 8, 10].map((i) => columns[i]);
      return { name, rxBytes, rxErrors, txBytes, txErrors };
    });
  const defaultInterface = interfaces.find(({ name }) => name === "eth0");
  return create(cri.NetworkUsageSchema, { timestamp, defaultInterface, interfaces });
}
