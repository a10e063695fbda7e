import { type Case, directories, file, files, links, text, units } from "./case.ts";

/** Configurations that break a rule of the specification. Nothing of them is carried out. */
const RULES: readonly (readonly [name: string, config: object, refused: RegExp, version?: string])[] = [
  ["a relative path", file("a"), /path not absolute/],
  ["a path with ..", file("/a/../b"), /path is not fully simplified/],
  ["a path twice", files({ path: "/a" }, { path: "/a" }), /duplicate/],
  [
    "a file and a folder with one path",
    { storage: { files: [{ path: "/a" }], directories: [{ path: "/a" }] } },
    /duplicate/,
  ],
  [
    "a file below a link",
    { storage: { files: [{ path: "/l/x" }], links: [{ path: "/l", target: "/d" }] } },
    /path includes link in config/,
  ],
  ["a file below a file", files({ path: "/a" }, { path: "/a/b" }), /./],
  [
    "overwrite without content",
    file("/a", undefined, { overwrite: true }),
    /overwrite must be false if source is unspecified/,
  ],
  ["a mode that does not exist", file("/a", text("x"), { mode: 0o10_000 }), /illegal file mode/],
  ["an owner by id and name", file("/a", text("x"), { user: { id: 1, name: "a" } }), /cannot set both id and name/],
  ["an unknown scheme", file("/a", { source: "ftp://x/a" }), /invalid url scheme/],
  ["an unknown compression", file("/a", { ...text("x"), compression: "xz" }), /invalid compression method/],
  [
    "a hash without an algorithm",
    file("/a", { ...text("x"), verification: { hash: "abc" } }),
    /malformed hash specifier/,
  ],
  [
    "a hash that is too short",
    file("/a", { ...text("x"), verification: { hash: "sha512-ab" } }),
    /incorrect size for hash sum/,
  ],
  ["an unknown hash", file("/a", { ...text("x"), verification: { hash: "md5-ab" } }), /unrecognized hash function/],
  ["a header twice", file("/a", { source: "http://x/a", httpHeaders: [{ name: "a" }, { name: "a" }] }), /duplicate/],
  ["a link without a target", links({ path: "/l" }), /link target is required/],
  [
    "a hard link to a folder",
    { storage: { directories: [{ path: "/d" }], links: [{ path: "/l", target: "/d", hard: true }] } },
    /hard link target is a directory/,
  ],
  ["a folder with a mode that does not exist", directories({ path: "/d", mode: -1 }), /illegal file mode/],
  ["a unit without a known ending", units({ name: "a.x" }), /invalid systemd unit extension/],
  [
    "settings of a unit without their ending",
    units({ name: "a.service", dropins: [{ name: "a.txt" }] }),
    /invalid systemd drop-in extension/,
  ],
  ["a unit twice", units({ name: "a.service" }, { name: "a.service" }), /duplicate/],
  ["a unit with a wrong syntax", units({ name: "a.service", contents: "[Foo" }), /./],
  ["a user twice", { passwd: { users: [{ name: "a" }, { name: "a" }] } }, /duplicate/],
  ["a proxy without a scheme", { ignition: { proxy: { httpProxy: "proxy" } } }, /./],
  [
    "a CA without a source",
    { ignition: { security: { tls: { certificateAuthorities: [{}] } } } },
    /source is required/,
  ],
  ["version 2", {}, /unsupported config version/, "2.3.0"],
  ["a version that does not exist yet", {}, /unsupported config version/, "3.99.0"],
  ["an experimental version of the past", {}, /unsupported config version/, "2.5.0-experimental"],
];

export const REFUSED: readonly Case[] = RULES.map(([name, config, refused, version]) => ({
  name,
  config,
  refused,
  ...(version === undefined ? {} : { version }),
}));
