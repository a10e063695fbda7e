import { SimClock } from "@keelson/testkit";
import { expect, it } from "vitest";
import { Operations, type OperationsOptions } from "./operations.ts";

it.for([
  ["RequiresMountsFor=/mnt/data", "failed"],
  ["Requires=db.service", "started"],
])("retries a start only for a missing file system: %s gives %s", async ([line, type]) => {
  const manager = { start: async () => "dependency", status: async () => ({ activeState: "inactive" }) };
  const options = { manager, clock: new SimClock(), logger: { warn: () => {} } } as unknown as OperationsOptions;
  const { signal } = new AbortController();
  const start = { do: "start", raw: `[Unit]\n${line}\n` } as const;
  expect(await new Operations(options, new Map()).perform("web.service", start, undefined, signal)).toMatchObject({
    type,
  });
});
