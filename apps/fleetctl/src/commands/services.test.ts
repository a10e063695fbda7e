import { expect, it } from "vitest";
import { answerCalls, TestFleet } from "../testing.ts";

const fleet = new TestFleet();

it("shows each warning of the cluster once when it scales services", async () => {
  const services = ["web", "db"].map((name) => ({ name, project: "shop", replicas: [], stopping: [] }));
  const scale = () => ({ changes: [], warnings: ["all 2 replicas write to one volume"] });
  answerCalls({ listServices: () => ({ services }), scale });
  const { exitCode, stderr } = await fleet.fleetctl("scale --no-block web=2 db=2");
  expect(stderr.match(/WARNING: all 2 replicas write to one volume/g)).toHaveLength(1);
  expect(exitCode).toBe(0);
});
