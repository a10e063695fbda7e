import type { UnitManager } from "@keelson/unit";
import { expect, it } from "vitest";
import { FailureLogs } from "./failure-logs.ts";

it("keeps the output of a failed replica from the next project that gets its name", async () => {
  const manager: Pick<UnitManager, "journal"> = {
    async *journal() {
      yield "wrong password";
    },
  };
  const logs = new FailureLogs(manager as UnitManager);
  await logs.keep("shop-db-main@1.service", "shop-db");
  const read = (project: string) => logs.kept("shop-db-main@1.service", project);
  expect([read("shop-db"), read("shop")]).toEqual([["wrong password"], []]);
});
