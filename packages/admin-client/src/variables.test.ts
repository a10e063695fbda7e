import { expect, it } from "vitest";
import { TOOLS, variablesOf } from "./places.ts";
import { completed } from "./variables.ts";

const ALL = variablesOf(TOOLS.etcdctl, ["https://a:2379", "https://b:2379"], { ca: "ca", cert: "cert", key: "key" });
const namesFor = (env: Record<string, string>, ...argv: string[]) =>
  Object.keys(completed(TOOLS.etcdctl, ALL, env, argv))
    .join(" ")
    .replaceAll("ETCDCTL_", "");

it("leads a tool to the cluster", () => {
  expect(completed(TOOLS.etcdctl, ALL, { HOME: "/home" }, ["get", "key"])).toEqual({ HOME: "/home", ...ALL });
});

it("adds no variable beside the caller's flag, which etcdctl would refuse", () => {
  expect(namesFor({}, "--endpoints=x")).toBe("CACERT CERT KEY");
  expect(namesFor({}, "-cacert", "x")).toBe("ENDPOINTS CERT KEY");
});

it("does not give the caller's certificate another key", () => {
  expect(namesFor({ ETCDCTL_CERT: "own" })).toBe("CERT ENDPOINTS CACERT");
});
