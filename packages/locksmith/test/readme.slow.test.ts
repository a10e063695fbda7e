import { runReadmeExample } from "@keelson/testkit";
import { expect, it, vi } from "vitest";
import { startOurs } from "./etcds.ts";

it("the example of the README runs", async () => {
  await using etcd = await startOurs();
  vi.stubEnv("ENDPOINT", etcd.endpoints[0]);
  const { stdout } = await runReadmeExample(new URL("..", import.meta.url).pathname);
  expect(stdout).toBe("alpha\ntrue\n");
});
