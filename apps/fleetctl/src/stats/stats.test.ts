// Otherwise a test loads it, with the globals of zod.
import "@keelson/deploy";
import { ApiError, FleetClient } from "@keelson/fleet/client";
import { type ServiceEntity, ServicesClient, type StatsEntity } from "@keelson/services/client";
import { expect, it, vi } from "vitest";
import type { Context } from "../io.ts";
import { parseFormat } from "./format.ts";
import { type StatsFlags, showStats } from "./stats.ts";

const MIB = 1 << 20;
const PLACES = [
  ["shop-web@1.service", "m1", "running"],
  ["shop-web@2.service", "m2", "running"],
  ["shop-web@3.service", "m1", "failed"],
  ["blog-db@1.service", "m1", "running"],
] as const;
const serviceOf = (name: string, more: ServiceEntity["replicas"] = []) =>
  ({ name, project: name.split("-")[0], replicas: more }) as ServiceEntity;

/** The web server uses a quarter of a core. The database has restarted between any two samples. */
const answerOf = (call: number): StatsEntity => ({
  monotonicMs: 2_000 * call,
  machineMemoryBytes: 2_048 * MIB,
  replicas: [
    {
      unit: "shop-web@1.service",
      groupId: 1,
      cpuMs: 500 * call,
      memoryBytes: 16.5 * MIB,
      limitBytes: 64 * MIB,
      pids: 3,
      receivedBytes: 1_040,
      sentBytes: 0,
      readBytes: 12_345_678,
      writtenBytes: 999,
    },
    { unit: "blog-db@1.service", groupId: call, cpuMs: 900 * call, memoryBytes: 512 * MIB },
  ],
});

async function run(args: string[], flags: Partial<StatsFlags> = {}, failure = new ApiError(404, ""), seconds = 1) {
  const client = new FleetClient({ endpoint: "http://127.0.0.1:1" });
  const services = new ServicesClient(client);
  const lost = { unit: "blog-db@2.service", index: 2, revision: 1, machine: "m3", condition: "unknown" };
  vi.spyOn(services, "services").mockResolvedValue([serviceOf("shop-web"), serviceOf("blog-db", [lost])]);
  vi.spyOn(client, "machines").mockResolvedValue(["m1", "m2"].map((name) => ({ id: `id-${name}`, name }) as never));
  vi.spyOn(client, "states").mockResolvedValue(
    PLACES.map(([name, machine, systemdSubState]) => ({ name, machineID: `id-${machine}`, systemdSubState }) as never),
  );
  let calls = 0;
  vi.spyOn(services, "call").mockImplementation(async (_, input) => {
    if ("machineID" in input && input.machineID === "id-m1") return answerOf(++calls);
    throw failure;
  });
  const [lines, stop] = [[] as string[], new AbortController()];
  let slept = 0;
  const io = {
    out: (text: string) => void lines.push(text),
    err: (line: string) => void lines.push(`${line}\n`),
    async sleep() {
      if (++slept > seconds) stop.abort();
    },
    nowMs: () => 0,
    readFile: async () => undefined,
    signal: stop.signal,
  };
  const context = { io, client, services, env: {} } as unknown as Context;
  await showStats(context, args, { showsAll: false, isStreaming: false, format: undefined, isJson: false, ...flags });
  return lines.join("");
}

it("shows all machines in Docker's units, and never shows 0 for a figure that it lacks", async () => {
  expect(await run([])).toMatchInlineSnapshot(`
    "NAME        MACHINE  CPU %   MEM USAGE / LIMIT  MEM %   NET I/O      BLOCK I/O      PIDS
    blog-db@1   m1       --      512MiB / 2GiB      25.00%  --           --             --
    shop-web@1  m1       25.00%  16.5MiB / 64MiB    25.78%  1.04kB / 0B  12.3MB / 999B  3
    shop-web@2  m2       --      --                 --      --           --             --
    WARNING: m3 is offline, so its replicas are missing
    WARNING: the figures of m2 are missing: they need Keelson 0.6.0 or later there, and on the server that you ask
    "
  `);
});

it("selects a replica, and includes stopped ones on request", async () => {
  const format = "{{.Name}}";
  expect(await run(["shop-web@1"], { format })).toBe("shop-web@1\n");
  expect(await run(["shop"], { format, showsAll: true })).toMatch(/^shop-web@1\nshop-web@2\nshop-web@3\nWARNING/);
});

it("prints numbers as JSON, once", async () => {
  expect(JSON.parse(await run(["shop-web@1"], { isJson: true, isStreaming: true }))).toMatchObject([
    { name: "shop-web@1", project: "shop", machine: "m1", cpuPercent: 25, memoryLimitBytes: 64 * MIB },
  ]);
});

it("streams until it is interrupted, and names a silent machine once", async () => {
  const flags = { isStreaming: true, format: "{{ .CPUPerc }}" };
  expect(await run(["shop"], flags, new ApiError(502, "no route"), 2)).toBe(
    "25.00%\n--\nWARNING: the figures of m2 are missing: no route\n25.00%\n--\n",
  );
});

it("understands Docker's formats", async () => {
  expect(await run(["shop-web@1"], { format: "table {{.Container}}\\t{{.MemPerc}}" })).toBe(
    "NAME        MEM %\nshop-web@1  25.78%\n",
  );
  expect(JSON.parse(await run(["shop-web@1"], { format: "json" }))).toMatchObject({ Name: "shop-web@1", PIDs: "3" });
  expect(() => parseFormat("{{.Cpu}}")).toThrow("cannot use {{.Cpu}}. Choose from {{.Name}}");
  expect(() => parseFormat("yaml")).toThrow("must be table, json, or a template");
});
