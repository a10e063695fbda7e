import { ApiError, FleetClient } from "@keelson/fleet/client";
import { ServicesClient } from "@keelson/services/client";
import { expect, it, vi } from "vitest";
import { reportBackupProblems } from "./backups.ts";

async function report(answer: object) {
  const fleet = new FleetClient({ endpoint: "http://127.0.0.1:1" });
  const call = vi.spyOn(fleet, "call");
  if (answer instanceof Error) call.mockRejectedValue(answer);
  else call.mockResolvedValue(answer);
  const lines: string[] = [];
  const hasError = await reportBackupProblems({ err: (line) => void lines.push(line) }, new ServicesClient(fleet));
  return { hasError, lines };
}

it.each([
  ["error", "Error", true],
  ["warning", "Warning", false],
  ["notice", "Warning", false],
])("prints a problem with the severity %s, without control characters", async (severity, prefix, hasError) => {
  const problems = [{ severity, message: "db\u001b" }];
  expect(await report({ isActive: true, problems })).toEqual({ hasError, lines: [`${prefix}: db\\x1b\n`] });
});

it("prints nothing for a server of 0.4.0", async () => {
  expect(await report(new ApiError(404, ""))).toEqual({ hasError: false, lines: [] });
});

it("warns if the backups cannot be checked", async () => {
  expect(await report(new ApiError(503, "no quorum"))).toEqual({
    hasError: false,
    lines: [expect.stringContaining("no quorum")],
  });
});
