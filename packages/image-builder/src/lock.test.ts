import fc from "fast-check";
import { describe, expect, it } from "vitest";
import {
  checkChanges,
  compareLock,
  describeChange,
  formatLock,
  type LockedPackage,
  type PackageLock,
  parseLock,
  pinPreferences,
  refuseOlder,
} from "./lock.ts";

const sha = (c: string) => c.repeat(64);
const lock = (packages: Record<string, LockedPackage>): PackageLock => ({
  suite: "trixie",
  architecture: "amd64",
  packages,
});
const p = (version: string, c = "a"): LockedPackage => ({ version, sha256: sha(c) });

describe("compareLock", () => {
  it.each<[string, Record<string, LockedPackage>, Record<string, LockedPackage>, string[]]>([
    ["nothing", { a: p("1") }, { a: p("1") }, []],
    ["a new package", {}, { a: p("1") }, ["a 1 is new"]],
    ["a package that is not needed any more", { a: p("1") }, {}, ["a 1 is no longer needed"]],
    ["a newer version", { a: p("1") }, { a: p("2", "b") }, ["a: locked 1, the mirror has 2"]],
    ["other bytes under one version", { a: p("1") }, { a: p("1", "b") }, ["a 1 has other bytes than locked"]],
  ])("reports %s", (_title, before, after, want) => {
    expect(compareLock(lock(before), lock(after)).map(describeChange)).toEqual(want);
  });
});

describe("checkChanges", () => {
  const changed = compareLock(lock({ a: p("1") }), lock({ a: p("2") }));

  it("warns of newer versions, and rejects them with --frozen", () => {
    expect(checkChanges(changed, { frozen: false })).toEqual(["a: locked 1, the mirror has 2"]);
    expect(() => checkChanges(changed, { frozen: true })).toThrow(/no longer has the locked packages.*--update-lock/);
    expect(checkChanges([], { frozen: true })).toEqual([]);
  });

  it("rejects another checksum of the same version, also without --frozen", () => {
    const rebuilt = compareLock(lock({ a: p("1") }), lock({ a: p("1", "b") }));
    expect(() => checkChanges(rebuilt, { frozen: false })).toThrow(/has other bytes/);
  });
});

describe("the lock file", () => {
  it("is sorted by name and round-trips", () => {
    const name = fc.stringMatching(/^[a-z0-9][a-z0-9+.-]{0,12}$/);
    const locked = fc.record({
      version: fc.stringMatching(/^[0-9][0-9.:~+-]{0,10}$/),
      sha256: fc.stringMatching(/^[0-9a-f]{64}$/),
    });
    fc.assert(
      fc.property(fc.dictionary(name, locked, { noNullPrototype: true }), (packages) => {
        const text = formatLock(lock(packages));
        const back = parseLock(text, "lock");
        expect(back).toEqual(lock(packages));
        expect(formatLock(back)).toBe(text);
      }),
    );
  });

  it.each([
    ["", /is not JSON/],
    ["{", /is not JSON/],
    ["{}", /suite/],
    ['{"suite":"x","architecture":"amd64","packages":{"a":{"version":"1","sha256":"zz"}}}', /sha256/],
  ])("rejects %j", (text, want) => {
    expect(() => parseLock(text, "packages.lock.json")).toThrow(want);
  });

  it("becomes apt preferences for its versions", () => {
    expect(pinPreferences(lock({ a: p("1:2-3") }))).toBe("Package: a\nPin: version 1:2-3\nPin-Priority: 1001\n");
  });
});

describe("refuseOlder", () => {
  const locked = lock({ a: p("1:2-3+deb13u2"), "linux-image-6.12.9-amd64": p("6.12.9-1") });

  it("accepts newer and new packages", () => {
    const got = lock({ a: p("1:2-3+deb13u10"), b: p("0"), "linux-image-6.12.10-amd64": p("6.12.10-1") });
    expect(() => refuseOlder(locked, got)).not.toThrow();
  });

  it.each([
    [{ a: p("1:2-3") }, "a: locked 1:2-3+deb13u2, the mirror has 1:2-3."],
    [{ "linux-image-6.12.8-amd64": p("6.12.8-1") }, "locked 6.12.9-1, the mirror has 6.12.8-1."],
  ])("rejects an older package: %j", (packages, want) => {
    expect(() => refuseOlder(locked, lock(packages))).toThrow(want);
  });
});
