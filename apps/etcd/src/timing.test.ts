import { expect, it } from "vitest";
import { toConfig } from "./config.ts";

const CLUSTER = { "trust-directory": "/trust" };

it.each([
  [{}, [100, 1_000, undefined]],
  [{ "election-timeout": "5000" }, [100, 5_000, undefined]],
  [CLUSTER, [250, 1_250, 10_000]],
  [{ "adaptive-timing": "true" }, [250, 1_250, 10_000]],
  [{ ...CLUSTER, "adaptive-timing": "false" }, [100, 1_000, undefined]],
  [{ ...CLUSTER, "heartbeat-interval": "600", "election-timeout": "6000" }, [600, 6_000, undefined]],
  [{ ...CLUSTER, "election-timeout": "1000" }, [200, 1_000, undefined]],
  [{ ...CLUSTER, "election-timeout": "5000" }, [250, 5_000, undefined]],
  [{ ...CLUSTER, "heartbeat-interval": "50" }, [50, 1_250, 10_000]],
  [{ ...CLUSTER, "heartbeat-interval": "500" }, [500, 2_500, 10_000]],
  [{ ...CLUSTER, "heartbeat-interval": "3000" }, [3_000, 15_000, 15_000]],
])("the flags %j give the heartbeat interval, election timeout and upper bound %j", (flags, want) => {
  const { heartbeatMs, electionMs, maxElectionMs } = toConfig(new Map(Object.entries(flags))).options;
  expect([heartbeatMs, electionMs, maxElectionMs]).toEqual(want);
});
