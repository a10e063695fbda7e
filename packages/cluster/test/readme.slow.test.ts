import { join } from "node:path";
import { runReadmeExample } from "@keelson/testkit";
import { expect, it } from "vitest";

it("runs the example in the README", async () => {
  const { stdout } = await runReadmeExample(join(import.meta.dirname, ".."));
  expect(stdout.trim()).toBe("running 3");
});
