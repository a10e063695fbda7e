import { expect, it } from "vitest";
import { FailureLog } from "./failure-log.ts";
import { parseIncident } from "./haproxy-stats.ts";

it.each([
  ["in the replica", 0, 1],
  ["in the queue of the proxy", 4_800, 0],
])("counts a client that has waited %s against the service, and perhaps the replica", (_, queuedMs, ofReplica) => {
  const log = new FailureLog();
  const incident = parseIncident(`[incident 1000 here-web-h0 r2 CH - 5000 192.0.2.7 - shop.example/cart ${queuedMs}]`);
  if (incident !== undefined) log.add(incident);
  expect([log.read("web").abandoned, log.countAbandoned("web", 2)]).toEqual([1, ofReplica]);
});
