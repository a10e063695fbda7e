import type { HealthCondition } from "@keelson/fleet/client";
import { expect, it } from "vitest";
import { reportConditions } from "./conditions.ts";

async function report(conditions: () => Promise<HealthCondition[] | undefined>) {
  const lines: string[] = [];
  const hasProblem = await reportConditions(
    { err: (line) => void lines.push(line) },
    { conditions },
    ({ name }) => name === "m1",
  );
  return { hasProblem, lines };
}

it.each([
  ["problem", "Error", true],
  ["notice", "Warning", false],
] as const)(
  "prints a %s without control characters, unless the table shows it",
  async (severity, prefix, hasProblem) => {
    const condition = { kind: "volume", name: "db", type: "BackupFailing", severity, message: "\u001b" } as const;
    expect(await report(async () => [condition, { ...condition, kind: "machine", name: "m1" }])).toEqual({
      hasProblem,
      lines: [`${prefix}: volume db: \\x1b\n`],
    });
  },
);

it("prints nothing for a server of 0.4.0", async () => {
  expect(await report(async () => undefined)).toEqual({ hasProblem: false, lines: [] });
});

it("fails if the conditions cannot be read", async () => {
  expect(await report(() => Promise.reject(new Error("timeout")))).toEqual({
    hasProblem: true,
    lines: [expect.stringContaining("timeout")],
  });
});
