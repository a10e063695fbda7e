import { expect, it } from "vitest";
import { planScale } from "../releases/core/commands/adjustments.ts";
import { propose, TestCluster } from "../testing/test-cluster.ts";
import { describeAmendments } from "./amendments.ts";

const CLAIMS = {
  "the host api.example": { hosts: [{ host: "api.example", prefix: "" }] },
  "port 8000": { listeners: [{ port: 8000, target: 80 }] },
  "the name store.fleet.internal": { aliases: ["store"] },
};

it.for(Object.entries(CLAIMS))("returns %s to a service that is reverted", ([subject, claim]) => {
  const cluster = new TestCluster().run(propose(claim));
  cluster.deploy([propose({ version: 2 }), propose({ name: "api", ...claim })]);
  cluster.end("api", "complete").end("web", "fail");
  expect(cluster.read().wanted.settings).toMatchObject(claim);
  expect(cluster.read("api").good?.settings).toMatchObject({ hosts: [], listeners: [], aliases: [] });
  expect(describeAmendments(cluster.read("api")).join()).toContain(subject);
});

it.for(Object.entries(CLAIMS))("refuses a restore that needs %s of another service", ([subject, claim]) => {
  const cluster = new TestCluster().run(propose({ name: "api", ...claim }));
  expect(() => cluster.restore(propose(claim))).toThrow(`conflicts with the service api, which has ${subject}`);
});

it("lets a user operate two services to which an older version has given the same host", () => {
  const claim = CLAIMS["the host api.example"];
  const cluster = new TestCluster().run(propose(claim)).run(propose({ name: "api" }));
  cluster.update({ wanted: cluster.read().wanted, good: cluster.read().wanted }, "api");
  cluster.command((view, at) => planScale(view, propose(claim), 5, at));
  expect(cluster.read().wanted.settings.replicas).toBe(5);
});
