import { once } from "node:events";
import { createServer } from "node:http";
import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { createConditionsCheck } from "./conditions.ts";

it.each([
  ["a new problem", [], "RaidDegraded", "failed"],
  ["an old problem", ["RaidDegraded"], "RaidDegraded", "passed"],
  ["a problem that a rollback would not cure", [], "DiskPressure", "passed"],
  ["an update from 0.4.0", undefined, "RaidDegraded", "skipped"],
])("judges %s", async (_, before, after, outcome) => {
  await using work = await tempDir("conditions-check");
  let types: readonly string[] = before ?? [];
  await using fleetd = createServer((_request, response) =>
    response.end(
      JSON.stringify({
        isSettled: true,
        conditions: types.map((type) => ({ type, severity: "problem", message: type })),
      }),
    ),
  );
  await once(fleetd.listen(work.join("socket")), "listening");
  const options = {
    socketPath: work.join("socket"),
    baselinePath: work.join("baseline"),
    findings: { isQuorumLost: false },
  };
  const look = (isTrial: boolean) => createConditionsCheck({ ...options, isTrial }).look(new AbortController().signal);
  if (before !== undefined) await look(false);
  types = [after];
  expect(await look(true)).toMatchObject({ outcome });
});
