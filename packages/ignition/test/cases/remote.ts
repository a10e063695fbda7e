import { type Case, file, files, text } from "./case.ts";

const KEY = [{ name: "X-Key", value: "secret" }];
const OWN = [
  { name: "User-Agent", value: "mine" },
  { name: "Accept", value: "text/plain" },
];
/** sha512 of `served text\n`. */
const SERVED =
  "sha512-b2a8467cc597821ff1d40a8050b69c5f4b6341a08dfff3bffaa5896179d8314f1c4a930a0611a0063bfd2251a8ff025ca6fbc73d80943ac8af638c10d9eb6788";
const WRONG = `sha256-${"0".repeat(64)}`;
const GO = "a program in Go never asks a proxy for an address of loopback";

/** How a server can be asked, for everything that can come from one. */
const WAYS: readonly (readonly [name: string, path: string, more: object])[] = [
  ["a server", "open/NAME", {}],
  ["a server that compresses", "open/NAME.gz", { compression: "gzip" }],
  ["a server that wants a header", "guarded/NAME", { httpHeaders: KEY }],
  ["a server that sends on, without the header", "moved/NAME", { httpHeaders: KEY }],
  ["a server that gets other headers than usual", "own/NAME", { httpHeaders: OWN }],
  ["a server that has a fault at first", "busy/NAME", {}],
];
/** Why nothing comes from a server. */
const FAULTS: readonly (readonly [name: string, source: string, more: object, refused: RegExp])[] = [
  ["a server that does not know it", "$server/open/none", {}, /answers 404/],
  ["a server that wants another header", "$server/guarded/NAME", { httpHeaders: OWN }, /answers 400/],
  ["a server, with another hash", "$server/open/NAME", { verification: { hash: WRONG } }, /has the hash sha256-/],
];
const resource = (name: string, source: string, more: object) => ({ source: source.replace("NAME", name), ...more });

const ca = (...sources: readonly string[]) => ({
  ignition: { security: { tls: { certificateAuthorities: sources.map((source) => ({ source })) } } },
});
const WAIT = { ignition: { timeouts: { httpTotal: 1 } } };

const CONTENTS: readonly Case[] = [
  ...WAYS.map(([name, path, more]) => ({
    name: `a file from ${name}`,
    config: file("/a", resource("text", `$server/${path}`, more)),
    after: { a: "served text\n" },
  })),
  ...FAULTS.map(([name, source, more, refused]) => ({
    name: `a file from ${name}`,
    config: file("/a", resource("text", source, more)),
    refused,
  })),
  {
    name: "a file from a server, with its hash",
    config: file("/a", { source: "$server/open/text.gz", compression: "gzip", verification: { hash: SERVED } }),
    after: { a: "served text\n" },
  },
  {
    name: "text from a server at the end of a file",
    config: file("/a", text("1\n"), { append: [{ source: "$server/open/text" }] }),
    after: { a: "1\nserved text\n" },
  },
  {
    name: "a file that exists does not lead to a request",
    config: file("/a", { source: "$server/open/none" }),
    before: { a: "old" },
    refused: /\/a: a file exists already/,
  },
  {
    name: "a server that needs longer than the configuration allows",
    config: {
      ignition: { timeouts: { httpResponseHeaders: 1, httpTotal: 2 } },
      ...file("/a", { source: "$server/late/text" }),
    },
    refused: /timeout|aborted/i,
  },
  {
    name: "the timeout holds for each file",
    config: {
      ignition: { timeouts: { httpTotal: 2 } },
      ...files(...["/a", "/b"].map((path) => ({ path, contents: { source: "$server/late/text" } }))),
    },
    after: { a: "served text\n", b: "served text\n" },
  },
  {
    name: "a server that needs as long as the configuration allows",
    config: { ignition: { timeouts: { httpResponseHeaders: 3 } }, ...file("/a", { source: "$server/late/text" }) },
    after: { a: "served text\n" },
  },
];

const CONFIGS: readonly Case[] = (["replace", "merge"] as const).flatMap((kind) => {
  const config = (source: string, more: object) => {
    const one = resource("config", source, more);
    return { ignition: { config: { [kind]: kind === "merge" ? [one] : one } }, ...file("/own") };
  };
  const after: Case["after"] = kind === "merge" ? { own: "", served: "" } : { served: "" };
  return [
    ...WAYS.map(([name, path, more]) => ({
      name: `${kind} with a configuration from ${name}`,
      // Each needs a path of its own for the server that fails at first.
      config: config(`$server/${path}/${kind}`, more),
      after,
    })),
    ...FAULTS.map(([name, source, more, refused]) => ({
      name: `${kind} with a configuration from ${name}`,
      config: config(source, more),
      refused,
    })),
  ];
});

const SECURITY: readonly Case[] = [
  {
    name: "a server whose CA is in the configuration",
    config: { ...ca("$ca-1"), ...file("/a", { source: "$tls-one/open/text" }) },
    after: { a: "served text\n" },
  },
  {
    name: "a CA from a server",
    config: { ...ca("$server/open/ca"), ...file("/a", { source: "$tls-one/open/text" }) },
    after: { a: "served text\n" },
  },
  ...[["$server/open/cas"], ["$ca-1", "$ca-2"]].map((sources, i) => ({
    name: i === 0 ? "several CAs in one file" : "several CAs",
    config: {
      ...ca(...sources),
      ...files(
        { path: "/a", contents: { source: "$tls-one/open/text" } },
        { path: "/b", contents: { source: "$tls-two/open/text" } },
      ),
    },
    after: { a: "served text\n", b: "served text\n" },
  })),
  {
    name: "a configuration from a server whose CA is in the first one",
    config: {
      ignition: { ...ca("$ca-1").ignition, config: { merge: [{ source: "$tls-one/open/config" }] } },
    },
    after: { served: "" },
  },
  {
    name: "a server whose CA is unknown",
    config: { ...WAIT, ...file("/a", { source: "$tls-one/open/text" }) },
    refused: /timeout|aborted/i,
  },
  {
    name: "a server of another CA",
    config: {
      ignition: { ...WAIT.ignition, ...ca("$ca-1").ignition },
      ...file("/a", { source: "$tls-two/open/text" }),
    },
    refused: /timeout|aborted/i,
  },
  {
    name: "a CA that its server does not know",
    config: { ...ca("$server/open/none"), ...file("/a", { source: "$tls-one/open/text" }) },
    refused: /answers 404/,
  },
];

const replace = (source: string) => ({ config: { replace: { source } } });

const PROXIES: readonly Case[] = [
  {
    name: "a configuration through a proxy",
    isOurs: GO,
    config: { ignition: { ...replace("$behind/config"), proxy: { httpProxy: "$proxy" } } },
    after: { proxied: "" },
  },
  {
    name: "a server that is excluded from the proxy",
    config: { ignition: { ...replace("$server/open/config"), proxy: { httpProxy: "$proxy", noProxy: ["127.0.0.1"] } } },
    after: { served: "" },
  },
  {
    name: "a proxy that closes all connections",
    isOurs: GO,
    config: { ignition: { ...replace("$behind/config"), proxy: { httpProxy: "$closing" }, ...WAIT.ignition } },
    refused: /timeout|aborted/i,
  },
];

export const REMOTE: readonly Case[] = [...CONTENTS, ...CONFIGS, ...SECURITY, ...PROXIES];
