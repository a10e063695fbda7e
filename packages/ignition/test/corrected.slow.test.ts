import { memoryDir, type Prng, withSeeds } from "@keelson/testkit";
import { expect, it } from "vitest";
import { applyFiles, type Config, readConfig } from "../src/index.ts";
import { accessOf, type Folder, readFolder, writeFolder } from "./folder.ts";

const BEFORE: Folder = {
  "etc/hosts": "127.0.0.1 localhost\n",
  "etc/link": "-> hosts",
  "srv/data/x": "x",
  "etc/passwd": "root:x:0:0:root:/root:/bin/sh\ncore:x:500:500::/home/core:/bin/sh\n",
  "etc/group": "root:x:0:\nsudo:x:27:\ncore:x:500:\n",
  "etc/shadow": "root:*:15887:0:::::\ncore:*:15887:0:::::\n",
  "etc/gshadow": "root:*::\nsudo:*::\ncore:!::\n",
  "etc/skel/.profile": "PATH=/bin\n",
};
const PATHS = [
  "/etc/hosts",
  "/etc/link",
  "/srv/data",
  "/new",
  "/new2",
  "/etc/a",
  "/etc/a/b",
  "/etc/a/b2",
  "/home/ops/x",
];
const USERS = ["core", "ops", "web"];
/** A file whose content is not what its hash says, so that an attempt ends there. */
const WRONG = { contents: { source: "data:,x", verification: { hash: `sha256-${"0".repeat(64)}` } } };

const text = (rng: Prng) => ({ source: `data:,${rng.pick(["one", "two", "three"])}` });
const isRoot = process.getuid?.() === 0;

/** The first attempt replaces nothing: what it replaces is lost. */
function randomNode(rng: Prng, path: string, mayOverwrite: boolean) {
  const overwrite = (mayOverwrite || path.startsWith("/new")) && rng.chance(0.5) ? { overwrite: true } : {};
  const access = {
    ...(rng.chance(0.3) ? { mode: 0o700 } : {}),
    ...(isRoot && rng.chance(0.3) ? { user: { id: 7 } } : {}),
  };
  const kind = rng.pick(["files", "files", "files", "directories", "links"] as const);
  if (kind === "links") return { kind, node: { path, target: rng.pick(["a", "b"]), ...overwrite } };
  if (kind === "directories") return { kind, node: { path, ...access, ...overwrite } };
  const append = rng.chance(0.5) ? { append: [text(rng), text(rng)] } : {};
  const contents = rng.chance(0.5) ? { contents: text(rng), ...overwrite } : {};
  return { kind, node: { path, ...access, ...append, ...contents } };
}

function randomConfig(rng: Prng, isFirst: boolean) {
  const nodes = PATHS.filter(() => rng.chance(0.5)).map((path) => randomNode(rng, path, !isFirst));
  const listOf = (wanted: string) => nodes.filter(({ kind }) => kind === wanted).map(({ node }) => node);
  const users = USERS.filter(() => isRoot && rng.chance(0.5)).map((name) => ({
    name,
    ...(rng.chance(0.5) ? { groups: ["sudo"] } : {}),
    ...(rng.chance(0.5) ? { sshAuthorizedKeys: [`key of ${name}`] } : {}),
  }));
  const files = [
    ...listOf("files"),
    ...(isFirst ? [{ path: rng.pick(["/x", "/etc/a/x", "/etc/a/b/c/x"]), ...WRONG }] : []),
  ];
  const units = ["a", "b"]
    .filter(() => rng.chance(0.5))
    .map((name) => ({ name: `${name}.service`, contents: "[Service]" }));
  const storage = { files, directories: listOf("directories"), links: listOf("links") };
  return { ignition: { version: "3.6.0" }, passwd: { users }, storage, systemd: { units } };
}

async function apply(config: Config, root: string, journal?: string): Promise<string | undefined> {
  try {
    await applyFiles(config, { root, journal, log: () => undefined });
    return undefined;
  } catch (error) {
    return String(error);
  }
}

/** Returns everything below a folder. Empty directories and those that an attempt created above its files may stay. */
function resultOf(root: string) {
  const files = Object.entries(readFolder(root)).filter(([, content]) => content !== "/");
  const paths = files.map(([path]) => path);
  return {
    files: Object.fromEntries(files),
    access: Object.fromEntries(accessOf(root, ...paths).map((one, i) => [paths[i], one])),
  };
}

it("applies a corrected configuration as if the first one had never been there", async () => {
  let applied = 0;
  await withSeeds("ignition-corrected", {
    seeds: 60,
    run: async ({ rng }) => {
      await using dir = await memoryDir("ignition-corrected");
      const [used, fresh] = [dir.join("used"), dir.join("fresh")];
      for (const root of [used, fresh]) writeFolder(root, BEFORE);
      const texts = [randomConfig(rng, true), randomConfig(rng, false)].map((one) => JSON.stringify(one));
      const [first, second] = texts.map((one) => readConfig(one).config);
      // Some have a file below a link.
      if (first === undefined || second === undefined) return;
      expect(await apply(first, used, dir.join("journal"))).toBeDefined();
      const [wanted, found] = [await apply(second, fresh), await apply(second, used, dir.join("journal"))];
      // The texts show what the seed means.
      expect({ texts, isApplied: found === undefined }).toEqual({ texts, isApplied: wanted === undefined });
      if (wanted !== undefined) return;
      applied++;
      expect({ texts, ...resultOf(used) }).toEqual({ texts, ...resultOf(fresh) });
    },
  });
  expect(applied).toBeGreaterThan(0);
});
