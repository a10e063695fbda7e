import { describe, expect, it } from "vitest";
import { parseList } from "./definition.ts";
import { missingLibraries, parseReadelf } from "./elf.ts";
import { isExcluded } from "./glob.ts";
import { chooseFromList, chooseMirror, debianSources, parseTargets, pickOptions } from "./mirror.ts";
import { moduleClosure, moduleName, parseModulesDep } from "./modules.ts";

describe("modules", () => {
  const dependencies = parseModulesDep(
    [
      "kernel/net/a.ko.xz: kernel/net/b.ko.xz kernel/net/c-d.ko.xz",
      "kernel/net/b.ko.xz: kernel/net/c-d.ko.xz",
      "kernel/net/c-d.ko.xz:",
      "kernel/net/unused.ko.xz:",
      "",
    ].join("\n"),
  );

  it("are loaded after their dependencies", () => {
    const files = moduleClosure(["a"], dependencies, new Set());
    expect(files.map(moduleName)).toEqual(["c_d", "b", "a"]);
  });

  it("may be built into the kernel, but must exist", () => {
    expect(moduleClosure(["ext4"], dependencies, new Set(["ext4"]))).toEqual([]);
    expect(() => moduleClosure(["nope", "a"], dependencies, new Set())).toThrow("this kernel has no module nope");
  });

  it("can be named by their directory", () => {
    expect(moduleClosure(["net/"], dependencies, new Set()).map(moduleName)).toEqual(["c_d", "b", "a", "unused"]);
    expect(() => moduleClosure(["ne/"], dependencies, new Set())).toThrow("this kernel has no module ne/");
  });

  it("are found with - and _ in their names", () => {
    expect(moduleClosure(["c_d", "c-d"], dependencies, new Set())).toHaveLength(1);
  });
});

it.each([
  ["/usr/share/doc/x/y", true],
  ["/usr/share/doc/.hidden", true],
  ["/usr/share/doc", false],
  ["/usr/share/documents", false],
  ["/usr/sbin/e2scrub_all", true],
  ["/usr/sbin/e2fsck", false],
  ["/etc/passwd-", true],
  ["/etc/passwd", false],
])("excludes: %s → %s", (path, want) => {
  expect(isExcluded(path, ["/usr/share/doc/**", "/usr/sbin/e2scrub*", "/etc/*-"])).toBe(want);
});

it("names missing libraries and the programs that need them", () => {
  const text = [
    "File: /r/usr/bin/x",
    " 0x0000000000000001 (NEEDED)             Shared library: [libc.so.6]",
    " 0x0000000000000001 (NEEDED)             Shared library: [libgone.so.1]",
    "File: /r/usr/bin/script",
  ].join("\n");
  expect(missingLibraries(parseReadelf(text), new Set(["libc.so.6"]))).toEqual(["/r/usr/bin/x needs libgone.so.1"]);
});

it("ignores comments in lists", () => {
  expect(parseList("# head\na\n\n b # why\nc#d\n")).toEqual(["a", "b", "c#d"]);
});

describe("the mirror", () => {
  const line = (...fields: string[]) => fields.join("\t");

  it("is the Debian archive of the host's apt, not the security archive", () => {
    const text = [
      line("http://one.invalid/debian-security/", "x-security", "Debian", "Debian-Security", "main"),
      line("http://one.invalid/other/", "stable", "Vendor", "Vendor", "main"),
      line("http://two.invalid/mirror/", "x", "Debian", "Debian", "main"),
      line("http://three.invalid/debian/", "x", "Debian", "Debian", "contrib"),
    ].join("\n");
    expect(chooseMirror(parseTargets(text))).toBe("http://two.invalid/mirror/");
  });

  it("is recognized by its path before apt-get update", () => {
    expect(chooseMirror(parseTargets(line("http://one.invalid/debian", "x", "", "", "main")))).toBe(
      "http://one.invalid/debian",
    );
    expect(chooseMirror([])).toBeUndefined();
  });

  const host = parseTargets(
    [
      line("http://a.invalid/debian/", "x", "Debian", "Debian", "main"),
      line("http://s.invalid/fixes/", "x-security", "Debian", "Debian-Security", "main"),
    ].join("\n"),
  );
  const trixie = { suite: "trixie", components: ["main"] };

  it("comes with the archives of updates and of security fixes", () => {
    expect(debianSources({}, host, trixie)).toEqual([
      "deb http://a.invalid/debian/ trixie main",
      "deb http://a.invalid/debian/ trixie-updates main",
      "deb http://s.invalid/fixes/ trixie-security main",
    ]);
  });

  it.each([
    [{ mirror: "http://b.invalid/debian/" }, [], "deb http://b.invalid/debian-security trixie-security main"],
    [{ securityMirror: "http://c.invalid/s" }, host, "deb http://c.invalid/s trixie-security main"],
    [{ securityMirror: "none" }, host, "deb http://a.invalid/debian/ trixie main"],
    [
      { mirror: "http://b.invalid/debian", snapshot: "20260101T000000Z" },
      host,
      "deb [check-valid-until=no] http://b.invalid/debian-security/20260101T000000Z/ trixie-security main",
    ],
  ])("for security fixes follows %j", (options, sources, want) => {
    expect(debianSources(options, sources, trixie).at(-1)).toBe(want);
  });

  it("for security fixes must be a URL", () => {
    expect(() => debianSources({ securityMirror: "here" }, host, trixie)).toThrow('--security-mirror "here" is not');
  });

  it("inherits only the host's proxies and date checks", () => {
    const dump = "APT::Architecture\tamd64\nAcquire::http::Proxy\thttp://p.invalid:1\nAcquire::Check-Date\t\n";
    expect(pickOptions(dump)).toEqual(['Acquire::http::Proxy "http://p.invalid:1";']);
  });
});

it.each([
  ["# comment\n\nhttps://a.example/debian\r\nhttps://b.example/debian\n", "https://a.example/debian"],
  ["http://a.example/\nhttp://b.example/\tpriority:2\nfile:/part\tpriority:1 type:index", "http://b.example/"],
  ["", undefined],
])("chooses the preferred complete mirror of list %#", (list, want) => {
  expect(chooseFromList(list)).toBe(want);
});
