// The pure parts of takeover-surroundings.long.test.ts.
import { assert, describe, expect, it } from "vitest";
import { applyIntent, compare, type Fact, maySettle, NO_ANSWER } from "../takeovers/comparison.ts";
import { generateServers } from "../takeovers/generate.ts";
import { ADDRESSES, isBind, listMounts, OBSTACLES, type Project, SECOND_DISK } from "../takeovers/model.ts";
import { Verdict } from "../takeovers/verdict.ts";

const SEEDS = Array.from({ length: 20 }, (_, index) => String(index + 1));
const listProjects = (seed: string, count: number) => generateServers(seed, count).flatMap(({ projects }) => projects);
const listPorts = (project: Project) => project.services.flatMap(({ ports }) => ports);

describe("the generator", () => {
  it("makes the same projects from a seed, however many it makes", () => {
    expect(listProjects("1", 13)).toEqual(listProjects("1", 40).slice(0, 13));
    expect(listProjects("2", 13)).not.toEqual(listProjects("1", 13));
  });

  it("has each firewall and each obstacle in 40 projects, and obstacles in at most a fifth", () => {
    for (const seed of SEEDS) {
      const firewalls = generateServers(seed, 40).map(({ hasUfw, hasDockerUser }) => `${hasUfw} ${hasDockerUser}`);
      const obstacles = listProjects(seed, 40).map(({ obstacle }) => obstacle);
      const present = obstacles.filter((obstacle) => obstacle !== undefined);
      expect(new Set(firewalls).size).toBe(4);
      expect(new Set(present)).toEqual(new Set(OBSTACLES));
      expect(present.length).toBeLessThanOrEqual(8);
    }
  });

  it("uses no port of a server and no target of a service twice", () => {
    for (const { projects } of SEEDS.flatMap((seed) => generateServers(seed, 40))) {
      const ports = projects.flatMap(listPorts);
      const numbers = ports.flatMap(({ target, count }) => Array.from({ length: count }, (_, i) => target + i));
      expect(new Set(numbers).size).toBe(numbers.length);
      for (const { mounts } of projects.flatMap(({ services }) => services))
        expect(new Set(mounts.map(({ target }) => target)).size).toBe(mounts.length);
    }
  });

  it("has every kind of mount and port with the default seed", () => {
    const projects = listProjects("1", 40).filter(({ obstacle }) => obstacle === undefined);
    const mounts = projects.flatMap(listMounts);
    const sources = mounts.filter(isBind).map(({ source }) => source);
    const ports = projects.flatMap(listPorts);
    const addresses = ports.map(({ address }) => address);
    expect(new Set(mounts.map(({ kind }) => kind))).toEqual(new Set(["named", "anonymous", "directory", "file"]));
    expect(mounts.some(({ target }) => target.includes("/in-"))).toBe(true);
    expect(mounts.some(({ isReadOnly }) => isReadOnly)).toBe(true);
    expect(sources).toContain(".");
    for (const prefix of ["./", "../", "/srv/", SECOND_DISK])
      expect(sources.some((source) => source.startsWith(prefix))).toBe(true);
    expect(addresses).toEqual(expect.arrayContaining([undefined, "127.0.0.1", ADDRESSES.server]));
    expect(ports.some(({ protocol }) => protocol === "udp")).toBe(true);
    expect(ports.some(({ count }) => count > 1)).toBe(true);
    expect(new Set(ports.map(({ rule }) => rule)).size).toBe(4);
  });
});

describe("the comparison", () => {
  const toFacts = (values: Record<string, string>): Fact[] =>
    Object.entries(values).map(([key, value]) => ({ project: "p1", key, value }));

  it("finds what has changed, vanished or appeared", () => {
    expect(compare(toFacts({ a: "1", b: "1", c: "1" }), toFacts({ a: "1", b: "2", d: "1" }))).toEqual([
      { key: "b", expected: "1", found: "2" },
      { key: "c", expected: "1", found: undefined },
      { key: "d", expected: undefined, found: "1" },
    ]);
  });

  it("expects the engine and the release of a step, but not from a service that did not run", () => {
    const facts = toFacts({ "web: runs under": "Docker", "web: release": "1", "db: runs under": NO_ANSWER });
    const expected = applyIntent(facts, { engine: "Keelson", release: 2 });
    expect(expected.map(({ value }) => value)).toEqual(["Keelson", "2", NO_ANSWER]);
  });

  it("waits for a port to open, but not for one to close", () => {
    expect(maySettle({ key: "port", expected: "hello", found: NO_ANSWER })).toBe(true);
    expect(maySettle({ key: "port", expected: NO_ANSWER, found: "hello" })).toBe(false);
  });

  it("does not accept a refusal that has changed something", () => {
    const [verdict] = listProjects("1", 1).map((project) => new Verdict(project));
    assert(verdict !== undefined);
    verdict.refusal = "refused";
    expect(verdict.result).toBe("refused");
    verdict.addDifferences("after the takeover", [{ key: "a", expected: "1", found: "2" }]);
    expect(verdict.result).toBe("different");
  });
});
