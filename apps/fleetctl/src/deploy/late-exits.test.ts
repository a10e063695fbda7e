import type { ServiceEntity } from "@keelson/services/client";
import { expect, it } from "vitest";
import type { Context } from "../io.ts";
import { LateExits } from "./late-exits.ts";

/** Watches a worker from the end of a deploy, at second 0. `isDown` says in which seconds it has exited. */
async function watch(isDown: (second: number) => boolean, changes: Partial<ServiceEntity> = {}) {
  let nowMs = 0;
  const lines: string[] = [];
  const list = () => {
    const exit = isDown(Math.floor(nowMs / 1_000)) ? "exited with status 1" : undefined;
    return [
      {
        name: "worker",
        phase: "deployed",
        replicas: [{ unit: "worker@1.service", exit }],
        ...changes,
      } as ServiceEntity,
    ];
  };
  const print = (text: string) => lines.push(text);
  const sleep = async (ms: number) => (nowMs += ms);
  const io = { out: print, err: print, sleep, nowMs: () => nowMs, signal: new AbortController().signal };
  const exits = new LateExits({ io, services: { services: async () => list() } } as unknown as Context, ["worker"]);
  exits.note(list());
  return { hasRecovered: await exits.awaitRecovery(), seconds: nowMs / 1_000, output: lines.join("") };
}

it.each<[string, (second: number) => boolean, boolean, number]>([
  ["never exits", () => false, true, 0],
  ["exits once", (second) => second < 2, true, 45],
  ["exits once more", (second) => second === 0 || second === 10, true, 55],
  ["exits every 20 seconds", (second) => second % 20 === 0, false, 40],
  ["stays down", () => true, false, 45],
])("judges a worker that %s", async (_, isDown, hasRecovered, seconds) => {
  const { output, ...result } = await watch(isDown);
  expect(result).toEqual({ hasRecovered, seconds });
  expect(output.includes("fleetctl journal worker")).toBe(!hasRecovered);
});

it.each([{ name: "other" }, { phase: "deploying" }])("ignores the exits of a service with %j", async (changes) => {
  expect(await watch(() => true, changes)).toEqual({ hasRecovered: true, seconds: 0, output: "" });
});
