import type { EtcdOptions } from "@keelson/etcd";
import { parseDurationMs } from "./go-values.ts";
import { UsageError } from "./usage.ts";

/** The most history that the mode `adaptive` keeps. */
const HISTORY_BYTES = 64 * 1024 ** 2;

/** Reads the flags about quota, learners and automatic compaction. @throws UsageError that names the flag */
export function upkeepOptions(get: (name: string) => string): Partial<EtcdOptions> {
  const autoCompaction = retention(get("auto-compaction-mode") || "periodic", get("auto-compaction-retention") || "0");
  return {
    quotaBackendBytes: Number(get("quota-backend-bytes")),
    maxLearners: Number(get("max-learners")),
    ...(autoCompaction === undefined ? {} : { autoCompaction }),
  };
}

/**
 * Parses a retention. A number without a unit is hours or revisions; 0 disables compaction. In mode revision, upstream takes a duration
 * for its nanoseconds, so in effect it keeps all revisions (embed/etcd.go, parseCompactionRetention).
 */
function retention(mode: string, text: string): EtcdOptions["autoCompaction"] {
  if (mode === "adaptive") {
    if (text === "0") return { historyBytes: HISTORY_BYTES };
    throw new UsageError("--auto-compaction-retention needs --auto-compaction-mode periodic or revision", 1);
  }
  if (mode !== "periodic" && mode !== "revision") throw new UsageError(`unknown auto-compaction-mode "${mode}"`, 1);
  const count = /^\d{1,15}$/.test(text) ? Number(text) : undefined;
  const durationMs = count === undefined ? parseDurationMs(text) : count * 3_600_000;
  if (durationMs === undefined)
    throw new UsageError(`error parsing --auto-compaction-retention: time: invalid duration "${text}"`, 1);
  if (durationMs === 0) return undefined;
  return mode === "periodic" ? { periodMs: durationMs } : { revisions: count ?? durationMs * 1e6 };
}
