import type { MirrorStatus } from "@keelson/boot/mirror";
import { silentLogger } from "@keelson/types";
import { MirrorGuard, type MirrorGuardOptions } from "../../src/mirror-guard.ts";

/** Starts the guard of a machine that has just booted. `keys` stands for etcd. */
export function startGuard(keys: Map<string, string>, mirror: MirrorStatus): MirrorGuard {
  const store: MirrorGuardOptions["store"] = {
    async read(ranges) {
      const found = [...keys].filter(([key]) => ranges.some((range) => "key" in range && range.key === key));
      const entries = found.map(([key, value]) => ({ key, value, createRevision: 1, modRevision: 1, lease: 0n }));
      return { revision: 1, entries };
    },
    async commit(_, writes) {
      for (const write of writes) if (write.type === "put") keys.set(write.key, write.value);
      return { isCommitted: true, revision: 1 };
    },
  };
  const ignore = async () => {};
  return new MirrorGuard({
    store,
    machineId: "m1",
    hasPeers: () => true,
    onChange: () => {},
    clock: { monotonicMs: () => 0 },
    logger: silentLogger,
    host: { read: () => mirror, wasReleased: () => false, release: ignore, confirm: ignore, yieldToOtherDisk: ignore },
  });
}
