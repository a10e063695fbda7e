import { expect, it } from "vitest";
import { findFailingServices, findOverloadedServices } from "./traffic.ts";

/** Returns the finding for some samples of five seconds, each with the same number of requests. */
function judge(requests: number, counts: readonly number[], clients: string, paths = "/feed") {
  const samples = counts.map((errors, i) => ({
    atMs: 5_000 * i,
    services: { web: { requests, errors, answered: requests - errors } },
  }));
  const failures = clients
    .split(" ")
    .flatMap((client) => paths.split(" ").map((path) => ({ atMs: 5_000 * counts.length, client, path })));
  return findFailingServices(
    { stepMs: 5_000, samples },
    () => failures,
    () => true,
  )[0];
}

it.each([
  ["lasting errors", 100, [0, 0, 90, 90, 90], "problem"],
  ["a few errors", 100, [5, 5, 5, 5, 5], undefined],
  ["a short burst", 100, [0, 0, 0, 100, 100], undefined],
  ["a repaired service", 100, [100, 100, 100, 100, 0], undefined],
  ["too little traffic", 1, [1, 1, 1, 1, 1], undefined],
])("judges %s of several clients", (_, requests, counts, expected) => {
  expect(judge(requests, counts, "a b c")?.severity).toBe(expected);
});

it.each([
  ["one broken page, while others work", 9, 36, "/feed", "notice"],
  ["several broken pages for a minute", 9, 12, "/a /b /c", "notice"],
  ["several broken pages for three minutes", 9, 36, "/a /b /c", "problem"],
  ["no answer at all for a minute", 10, 12, "/feed", "notice"],
  ["no answer at all for two minutes", 10, 24, "/feed", "problem"],
])("judges a single client that gets %s", (_, errors, length, paths, expected) => {
  expect(judge(10, Array(length).fill(errors), "crawler", paths)?.severity).toBe(expected);
});

it("names the paths that fail", () => {
  expect(judge(10, [9, 9, 9, 9], "a b c", "/cart /orders/*")?.message).toContain("for /orders/*, /cart;");
});

/** Returns the severity for three minutes in which a monitor sends 20 probes in each sample. */
function judgeMonitored(
  visits: { errors: number; answered: number },
  failedProbes: number,
  clients: string,
  paths: string,
) {
  const probes = { requests: 20, answered: 20 - failedProbes };
  const errors = visits.errors + failedProbes;
  const answered = visits.answered + probes.answered;
  const web = { requests: errors + answered, errors, answered, probes };
  const samples = Array.from({ length: 36 }, (_, i) => ({ atMs: 5_000 * i, services: { web } }));
  const failures = clients
    .split(" ")
    .flatMap((client) => paths.split(" ").map((path) => ({ atMs: 180_000, client, path })));
  return findFailingServices(
    { stepMs: 5_000, samples },
    () => failures,
    () => true,
  )[0]?.severity;
}

it.each([
  ["pages that fail for all visitors", 2, 0, 0, "a b c", "/a /b /c", "problem"],
  ["a single endpoint that fails for all clients", 2, 0, 0, "a b c", "/graphql", "problem"],
  ["pages that fail behind a load balancer that hides the clients", 2, 0, 0, "balancer", "/a /b /c", "problem"],
  ["a crawler that is the only visitor", 2, 0, 0, "crawler", "/feed", "notice"],
  ["a few errors on several pages", 2, 30, 0, "a b c", "/a /b /c", undefined],
  ["a health path that sometimes fails", 0, 0, 2, "a b c", "/up", undefined],
  ["a health path that always fails", 0, 0, 20, "a b c", "/up", "problem"],
])("judges %s while a monitor polls", (_, errors, answered, failedProbes, clients, paths, expected) => {
  expect(judgeMonitored({ errors, answered }, failedProbes, clients, paths)).toBe(expected);
});

it.each([
  ["a short burst", 2, 30, 0, ["ServiceOverloaded notice"]],
  ["a lasting overload", 10, 30, 0, ["ServiceOverloaded problem"]],
  ["an overload that ended a minute ago", 10, 30, 65_000, []],
  ["a service that answers nobody", 10, 0, 0, ["ServiceErrors problem"]],
])("judges the refusals of %s", (_, length, answered, agoMs, expected) => {
  const web = { requests: 100, answered, errors: 100 - answered, refused: 60 };
  const samples = Array.from({ length }, (_, i) => ({ atMs: 5_000 * i, services: { web } }));
  const [traffic, endMs] = [{ stepMs: 5_000, samples }, 5_000 * length];
  const failures = ["a", "b", "c"].map((client) => ({ atMs: endMs, client, path: "/" }));
  const failing = findFailingServices(
    traffic,
    () => failures,
    () => true,
  );
  const findings = [...findOverloadedServices(traffic, endMs + agoMs), ...failing];
  expect(findings.map(({ type, severity }) => `${type} ${severity}`)).toEqual(expected);
});
