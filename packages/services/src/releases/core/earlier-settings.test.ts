import { expect, it } from "vitest";
import type { SimService } from "../../testing/sim-services.ts";
import { propose } from "../../testing/test-cluster.ts";
import { buildRules } from "../../traffic/core/host-settings.ts";
import { listUnknownPaths, moveToHosts } from "./earlier-settings.ts";

type File = Partial<SimService>;

function at(text: string) {
  const { hostname, pathname } = new URL(`https://${text}`);
  return { host: hostname, prefix: pathname === "/" ? "" : pathname };
}

const serve = (...places: string[]): File => ({ hosts: places.map(at) });
const protect = (place: string): File => ({
  logins: [{ user: "ann", hash: `{SHA}${"a".repeat(27)}=`, scope: at(place) }],
});
const strip = (prefix: string): File => ({ stripPrefixes: [{ prefix }] });
const redirect = (from: string, to: string): File => ({
  redirects: [{ scope: at(from), to: `https://${to}`, status: 308 }],
});
const readSettings = (parts: readonly File[]) => propose(Object.assign({}, ...parts)).settings;

function describeRules(then: readonly File[], now: readonly File[]): string[] {
  const rules = buildRules("web", moveToHosts(readSettings(then), readSettings(now), []));
  return rules.map(({ host, prefix, logins, stripPrefixes, redirect: target }) => {
    const words = [
      host + prefix,
      logins && "protected",
      stripPrefixes && `without ${stripPrefixes.join()}`,
      target?.to,
    ];
    return words.filter(Boolean).join(" ");
  });
}

it.each<[string, File[], File[], string[]]>([
  [
    "a list follows its path below a stripped prefix",
    [serve("a.test", "a.test/admin"), protect("a.test/admin")],
    [serve("b.test/app"), strip("/app")],
    ["b.test/app without /app", "b.test/app/admin protected without /app"],
  ],
  [
    "a list follows its path below a stripped prefix of the same host",
    [serve("a.test", "a.test/admin"), protect("a.test/admin")],
    [serve("a.test/app"), strip("/app")],
    ["a.test/app without /app", "a.test/app/admin protected without /app"],
  ],
  [
    "a list follows its path from a wildcard to one of its hosts",
    [serve("*.a.test", "*.a.test/admin"), protect("*.a.test/admin")],
    [serve("x.a.test")],
    ["x.a.test", "x.a.test/admin protected"],
  ],
  [
    "a list follows its path to the root of a host",
    [serve("b.test/app", "b.test/app/admin"), strip("/app"), protect("b.test/app/admin")],
    [serve("a.test")],
    ["a.test without /app", "a.test/admin protected without /app"],
  ],
  [
    "a list follows its host to one that had only a path",
    [serve("a.test", "b.test/api"), protect("a.test")],
    [serve("b.test")],
    ["b.test protected"],
  ],
  [
    "a list that was dropped also covers a new host",
    [serve("a.test"), protect("a.test")],
    [serve("a.test", "b.test")],
    ["a.test protected", "b.test protected"],
  ],
  [
    "a host that is still private leaves a new one public",
    [serve("a.test"), protect("a.test")],
    [serve("a.test", "b.test"), protect("a.test")],
    ["a.test protected", "b.test"],
  ],
  [
    "no redirect leads to a path that is gone",
    [serve("a.test/app", "a.test"), redirect("a.test", "a.test/app")],
    [serve("a.test")],
    ["a.test"],
  ],
  [
    "a renamed path loses its new prefix",
    [serve("a.test/v1"), strip("/v1")],
    [serve("a.test/api"), strip("/api")],
    ["a.test/api without /v1,/api"],
  ],
])("%s", (_, then, now, expected) => {
  expect(describeRules(then, now)).toEqual(expected);
});

it.each<[string, File[], File[], boolean]>([
  ["another host", [serve("a.test/api")], [serve("b.test/api")], false],
  ["a part of its host", [serve("a.test")], [serve("a.test/api")], false],
  ["a stripped path", [serve("a.test")], [serve("b.test/app"), strip("/app")], false],
  ["another path", [serve("a.test/v1")], [serve("a.test/api")], true],
  ["one more path", [serve("a.test/v1")], [serve("a.test/v1", "a.test/v2")], true],
  ["all of its host", [serve("a.test/api")], [serve("a.test", "a.test/api")], true],
  ["a renamed private host", [serve("a.test"), protect("a.test")], [serve("b.test")], false],
  [
    "a public host beside its private one",
    [serve("a.test"), protect("a.test")],
    [serve("a.test", "b.test"), protect("a.test")],
    true,
  ],
  ["its first host", [], [serve("a.test")], true],
])("knows whether earlier code gets unknown paths at %s", (_, then, now, isMissed) => {
  const earlier = readSettings(then);
  expect(listUnknownPaths(earlier, moveToHosts(earlier, readSettings(now), [])).length > 0).toBe(isMissed);
});
