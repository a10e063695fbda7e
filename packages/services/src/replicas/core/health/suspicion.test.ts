import { NO_OUTCOMES, type Outcomes, sumOutcomes } from "@keelson/proxy/core";
import { expect, it } from "vitest";
import { makeRecord } from "../../../testing/observations.ts";
import type { SimService } from "../../../testing/sim-services.ts";
import { OutcomeLog } from "./outcomes.ts";
import { type Readiness, STOPPED } from "./readiness.ts";
import { type Evidence, failsToRespond, isPiledUp, judgeSilence, type Suspicion } from "./suspicion.ts";

const SILENT: Readiness = { ...STOPPED, health: "unhealthy", wasReady: true, isUnresponsive: true, invocationId: "i" };
const ERROR: Readiness = { ...SILENT, isUnresponsive: false, failsOwnCheck: true };
const OPTED_IN = { healthRestartMs: 30_000 };
const WORKER = { ports: [] };

interface Story extends Partial<Pick<Evidence, "readiness" | "hasData" | "isSurge" | "copy">> {
  readonly service?: Partial<SimService>;
  /** The counters at the start, and what is added to them in each second. */
  readonly first?: Partial<Outcomes>;
  readonly each?: Partial<Outcomes>;
  readonly seconds?: number;
}

/** Returns what the agent knows after a replica has failed its checks for some time. */
function watch({ service, first = { requests: 1 }, each = {}, seconds = 70, ...rest }: Story): Evidence {
  const [log, record] = [new OutcomeLog(), makeRecord(service, { phase: "deployed" })];
  const reading = { unit: "web@1.service", hash: "a", revision: 2, invocationId: "i", isEjected: false };
  const read = (): Evidence => {
    const activity = log.readActivity(reading.unit, reading.hash);
    return { record, activity, readiness: SILENT, hasData: false, isSurge: false, copy: "pending", ...rest };
  };
  for (let i = 0, totals = { ...NO_OUTCOMES, ...first }; i < seconds; i++, totals = sumOutcomes([totals, each]))
    log.add([{ ...reading, isUnresponsive: failsToRespond(read()), totals }], 1_000 * i, 1_000);
  return read();
}

const EXPORT = { requests: 1, open: 1 };

it.for<[string, Story, Suspicion]>([
  ["a short silence", { seconds: 50 }, {}],
  ["a long silence", {}, { needsCopy: true }],
  ["a long silence next to a ready copy", { copy: "ready" }, { needsCopy: true, hungId: "i" }],
  ["an export next to a ready copy", { first: EXPORT, copy: "ready" }, { isBusy: true, needsCopy: true }],
  ["an export while others give up", { first: EXPORT, each: { requests: 1, abandoned: 1 } }, { needsCopy: true }],
  ["an overload", { each: { requests: 1, answered: 1 } }, { isBusy: true }],
  ["a WebSocket that carries messages", { first: EXPORT, each: { bytes: 9 } }, { isBusy: true }],
  ["a worker in the middle of a job", { service: WORKER }, { isBusy: true }],
  ["a worker that stays silent", { service: WORKER, seconds: 100 }, {}],
  ["a check that ends with an error", { readiness: ERROR, service: OPTED_IN }, {}],
  ["a copy that is silent itself", { isSurge: true, service: OPTED_IN }, {}],
  ["HealthRestartSec=0", { service: { healthRestartMs: 0 } }, {}],
  ["a slow start", { readiness: { ...SILENT, health: "starting" }, service: { timeoutMs: 90_000 } }, {}],
  ["a slow start on a volume", { readiness: { ...SILENT, lastExit: "x" }, hasData: true, service: OPTED_IN }, {}],
])("judges %s", ([, story, expected]) => {
  expect(judgeSilence(watch(story))).toEqual(expected);
});

it.for<[string, Story]>([
  ["a worker", { service: WORKER }],
  ["a worker whose check ends with an error", { service: WORKER, readiness: ERROR }],
  ["a worker whose port is only for its check", { first: {} }],
  ["a store that speaks TCP", { service: { ports: [{ port: 6379, isHttp: false }] }, first: EXPORT }],
  ["a replica with data", { hasData: true }],
  ["a service with Surge=false", { service: { surge: false } }],
  ["a replica whose copy fits no machine", { copy: "unschedulable" }],
])("restarts %s only if the user has asked for that", ([, story]) => {
  const asked = { ...story, service: { ...story.service, ...OPTED_IN } };
  expect([story, asked].map((one) => judgeSilence(watch(one)).hungId)).toEqual([undefined, "i"]);
});

it.for<[string, Story, boolean]>([
  ["patient clients keep arriving", { each: EXPORT, seconds: 130 }, true],
  ["they have not waited for long", { each: EXPORT, seconds: 100 }, false],
  ["some of them get an answer", { each: { ...EXPORT, answered: 1 }, seconds: 130 }, false],
  ["many WebSockets are idle", { first: { requests: 50, open: 50 }, seconds: 130 }, false],
])("decides whether requests pile up when %s", ([, story, expected]) => {
  expect(isPiledUp(watch(story).activity)).toBe(expected);
});
