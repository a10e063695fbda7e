import { expect, it } from "vitest";
import { pageServices, type ServiceState } from "./services.ts";

const WEB: ServiceState = {
  name: "web",
  project: "shop",
  phase: "deployed",
  requested: 1,
  revision: 1,
  goodRevision: 1,
  isGlobal: false,
  wanted: 1,
  ready: 1,
  endpoints: [],
  certificates: [],
  history: [],
  replicas: [{ index: 1, revision: 1, condition: "ready" }],
};
const UNREADY = { ready: 0, replicas: [{ index: 1, revision: 1, condition: "down" }] };
const traffic = (requests: number, errors: number) => ({
  traffic: { stepMs: 5_000, requests: [requests], errors: [errors], latencyMs: [1] },
});

it.each<[string, Partial<ServiceState>, string, string]>([
  ["has a few errors that the cluster accepts", traffic(10, 2), "", "healthy"],
  ["answers nobody", traffic(10, 0), "problem ServiceErrors", "errors"],
  ["answers nobody during a deploy", { phase: "deploying" }, "problem ServiceErrors", "errors"],
  ["answers between its crashes", traffic(10, 0), "problem CrashLooping", "has a problem"],
  ["has a problem of a later release", {}, "problem Unheard", "has a problem"],
  ["is a job with a problem", { job: { runs: [] } }, "problem Unheard", "has a problem"],
  ["fails for a reason elsewhere", traffic(10, 10), "notice ServiceErrors", "warning"],
  ["fails its check, but answers", { ...UNREADY, ...traffic(10, 1) }, "problem ServiceDown", "not ready"],
  ["fails its check and its requests", { ...UNREADY, ...traffic(10, 9) }, "problem ServiceDown", "down"],
  ["shows a maintenance page", { isInMaintenance: true }, "notice Maintenance", "maintenance"],
  ["was stopped", { wanted: 0, ready: 0, replicas: [], stopped: { replicas: 2 } }, "", "stopped"],
  ["is a stopped job", { job: { runs: [] }, stopped: { replicas: 1 } }, "", "stopped"],
])("describes a service that %s", (_, state, condition, text) => {
  const [severity = "", type = ""] = condition.split(" ");
  const conditions = condition === "" ? [] : [{ kind: "service", name: "web", type, severity, message: "it is ill" }];
  const other = { kind: "service", name: "db", type: "ServiceErrors", severity: "problem", message: "" };
  expect(pageServices([{ ...WEB, ...state }], true, [...conditions, other]).services[0]?.status.text).toBe(text);
});

it("explains a state that only a condition shows", () => {
  const condition = { kind: "service", name: "web", type: "CrashLooping", severity: "problem", message: "it crashes" };
  expect(pageServices([WEB], true, [condition]).services[0]?.note).toBe("It crashes.");
});
