import { expect, it } from "vitest";
import { checkFile } from "./folder-order.ts";

const ORDER = ["core", "gate", "releases"];

it.each([
  ["gate/fit.ts", 'import { a } from "../core/revisions.ts";', []],
  ["releases/core/plan.ts", 'import { a } from "../../gate/gate.ts";', []],
  ["gate/fit.ts", 'import type { A } from "../releases/core/plan.ts";', ["gate must not import releases"]],
  ["core/names.ts", 'await import("../gate/gate.ts");', ["core must not import gate"]],
  ["gate/fit.test.ts", 'import { a } from "../releases/core/plan.ts";', []],
  ["index.ts", 'import { a } from "./releases/deploy.ts";', []],
  ["gate/fit.ts", "return record.atomic?.before;", ["only core/older-versions.ts may read .atomic"]],
  ["core/older-versions.ts", "return record.atomic?.before;", []],
  ["other/a.ts", "", [expect.stringContaining("add the folder other")]],
])("checks %s with %j", (path, text, expected) => {
  expect(checkFile(ORDER, path, text)).toEqual(expected);
});
