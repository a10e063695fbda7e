import { expect, it } from "vitest";
import { identifyCondition } from "../conditions.ts";
import { addSubject, parseReport } from "./report.ts";

it("ignores invalid reports, and limits valid ones", () => {
  expect(["", "[]", '{"conditions":[null,{"type":"a b","message":""}]}'].flatMap(parseReport)).toEqual([]);
  const conditions = Array.from({ length: 99 }, () => ({
    type: "Later",
    severity: "new",
    message: "\n".repeat(2_000),
  }));
  const parsed = parseReport(JSON.stringify({ conditions }));
  expect([parsed.length, parsed[0]]).toEqual([50, { type: "Later", severity: "notice", message: " ".repeat(1_000) }]);
});

it.each([
  ["ServiceErrors", 1],
  ["EtcdFull", 1],
  ["PeerUnreachable", 1],
  ["DiskPressure", 2],
])("counts %s on two machines as %d", (type, count) => {
  const found = ["m1", "m2"].map((id) => addSubject({ type, severity: "problem", message: "" }, id, id));
  expect(new Set(found.map(identifyCondition)).size).toBe(count);
});
