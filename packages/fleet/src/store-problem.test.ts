import { StoreUnavailableError } from "@keelson/coordination";
import { expect, it } from "vitest";
import { explainRefusal, STORE_FULL } from "./store-problem.ts";

it.each([
  ["etcdserver: mvcc: database space exceeded", STORE_FULL],
  ["etcdserver: request is too large", "etcd has refused the request: request is too large"],
  ["etcdserver: no leader", undefined],
  ["context deadline exceeded", undefined],
])("tells a refusal from an outage: %s", (message, want) => {
  expect(explainRefusal(new StoreUnavailableError("request to etcd failed", false, new Error(message)))).toBe(want);
});
