import { expect, it } from "vitest";
import { listProbeSettings, parseProbes } from "./probes.ts";

const listPaths = (healthPath?: string) =>
  /\{ path (.*?) \}/.exec(listProbeSettings({ name: "web", healthPath }).join("\n"))?.[1]?.split(" ");

it("counts the health path without its query, and the usual health paths of any service", () => {
  expect(listPaths("/status?full=1")).toContain("/status");
  expect(listPaths()).toContain("/healthz");
});

it("does not count the front page as a probe", () => {
  expect(listPaths("/")).toEqual(listPaths());
});

it("reads the tables of HAProxy 2.6 and 3.0", () => {
  const text = `to-web-h0,BACKEND,0,0
# table: probes, type: string, size:65536, used:2
0x55d0c8: key=web use=0 exp=0 gpc0=7 http_req_cnt=9
0x55d1f0: key=shop-api use=1 exp=0 shard=0 gpc0=0 http_req_cnt=2
`;
  expect(Object.fromEntries(parseProbes(text))).toEqual({
    web: { requests: 9, answered: 7 },
    "shop-api": { requests: 2, answered: 0 },
  });
});

it("finds no probes in a proxy that still has the configuration of 0.6.0", () => {
  expect(parseProbes("No such table\n").size).toBe(0);
});
