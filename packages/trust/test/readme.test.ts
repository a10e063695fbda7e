import { join } from "node:path";
import { runReadmeExample } from "@keelson/testkit";
import { expect, it } from "vitest";

it("prints the output that the README shows for its example", async () => {
  const { stdout } = await runReadmeExample(join(import.meta.dirname, ".."));
  expect(stdout.split("\n")).toEqual([
    "10.0.0.11 10.0.0.12",
    "undefined",
    "ann has the role operate and may not submit unit files: this needs the role admin",
    "",
  ]);
});
