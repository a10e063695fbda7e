// npm run sim [-- NAME]: runs a simulation with new seeds until one fails. SEED=n runs that seed; SIM_SEEDS=n stops after n seeds.
import { randomInt } from "node:crypto";
import { run } from "./lib.ts";
import { NATIVE } from "./test-suites.ts";

const SIMULATIONS: Record<string, { folder: string; test: string }> = {
  etcd: { folder: "packages/etcd", test: "whole clusters" },
  raft: { folder: "packages/raft", test: "" },
  locksmith: { folder: "packages/locksmith", test: "no two machines" },
  fleet: { folder: "packages/fleet", test: "fleet-chaos" },
  services: { folder: "packages/services", test: "services-chaos" },
  stalls: { folder: "packages/services", test: "services-stalls" },
  commands: { folder: "packages/services", test: "services-commands" },
  // These four run the judge of `commands` on scripts with a fixed plot.
  data: { folder: "packages/services", test: "services-data" },
  restores: { folder: "packages/services", test: "services-restore-crashes" },
  disasters: { folder: "packages/services", test: "services-disasters" },
  year: { folder: "packages/services", test: "services-backup-year" },
  volumes: { folder: "packages/services", test: "services-volumes" },
  fences: { folder: "packages/services", test: "services-fences" },
  schedules: { folder: "packages/services", test: "services-schedules" },
  update: { folder: "packages/update", test: "update-crashes" },
  trust: { folder: "packages/trust", test: "trust-crashes" },
};

const name = process.argv[2] ?? "etcd";
const simulation = SIMULATIONS[name];
if (simulation === undefined) {
  process.stderr.write(`there is no simulation ${name}: use one of ${Object.keys(SIMULATIONS).join(", ")}\n`);
  process.exitCode = 2;
} else {
  const env: Record<string, string> = {};
  if (process.env["SEED"] === undefined) {
    env["SIM_SEEDS"] = process.env["SIM_SEEDS"] ?? "forever";
    env["SIM_FIRST_SEED"] = process.env["SIM_FIRST_SEED"] ?? String(randomInt(1_000_000_000));
    process.stderr.write(`${name}: seeds from ${env["SIM_FIRST_SEED"]} on\n`);
  }
  const filter = simulation.test === "" ? [] : ["-t", simulation.test];
  const argv = ["vitest", "run", `${simulation.folder}/test/sim/`, "--testTimeout", "2147483647", ...NATIVE, ...filter];
  process.exitCode = (await run(argv, { env })).exitCode;
}
