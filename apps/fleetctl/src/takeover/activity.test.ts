import { expect, it, vi } from "vitest";
import type { Context } from "../io.ts";
import { awaitSameActivity, listListening } from "./activity.ts";
import { THIS_MACHINE } from "./computer.ts";
import type { Site } from "./site.ts";
import { containerOf } from "./testing.ts";

const SOCKETS = `  sl  local_address rem_address   st
   0: 00000000:0BB8 00000000:0000 0A 0
   1: 0100007F:1F90 00000000:0000 0A 0
   2: 00000000:9C40 00000000:0000 0A 0
   3: 020012AC:1538 030012AC:C000 01 0
   0: 00000000000000000000000000000000:0050 00000000000000000000000000000000:0000 0A 0
   1: 00000000000000000000000001000000:0051 00000000000000000000000000000000:0000 0A 0
`;

it("finds the listening ports, without those on loopback and the random ones", () => {
  expect(listListening(SOCKETS)).toEqual([3_000, 80]);
});

it.for<[number[], boolean, string[], RegExp]>([
  [[80, 3_000], false, [], /^$/],
  [[80, 5_432], false, [], /does not listen on port 5432/],
  [[80, 5_432], false, ["web:activity"], /^$/],
  [[], true, [], /has ended, but was running/],
])("compares with a container that listened on %j (ended: %s, consent: %j)", async (row) => {
  const [listensOn, isCompleted, forgetData, problem] = row;
  using _ = vi.spyOn(THIS_MACHINE, "run").mockImplementation(async (script) => (/tcp/.test(script) ? SOCKETS : "7"));
  let nowMs = 0;
  const errors: string[] = [];
  const io = {
    signal: new AbortController().signal,
    nowMs: () => nowMs,
    sleep: async (ms: number) => (nowMs += ms),
    out: () => {},
    err: (line: string) => errors.push(line),
  };
  const replicas = [{ unit: "shop-web@1.service", machine: "m1", isCompleted }];
  const context = { io, services: { services: async () => [{ name: "shop-web", replicas }] } } as unknown as Context;
  const site = { project: "shop", machine: { name: "m1" } } as Site;
  const isSame = await awaitSameActivity(context, { site, forgetData }, [{ ...containerOf("web"), listensOn }]);
  expect(errors.join()).toMatch(problem);
  expect(isSame).toBe(errors.length === 0);
});
