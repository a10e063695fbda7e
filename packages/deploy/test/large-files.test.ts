import { chmod, mkdir, readFile, readlink, stat, symlink, utimes, writeFile } from "node:fs/promises";
import { run } from "@keelson/host/command";
import { type TempDir, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { type DeployHost, readComposeSpecs, readDefinitions, readProject } from "../src/index.ts";

const LARGE = Buffer.alloc(1_500_001, "rows\n");

async function define(home: TempDir, keys: object, archives?: string[], rest = {}) {
  const services = { web: { image: "web", ...keys } };
  await writeFile(home.join("compose.yaml"), JSON.stringify({ name: "shop", services, ...rest }));
  const host: DeployHost = {
    readFile: async () => undefined,
    quadletFiles: async () => [],
    warn: () => {},
    signal: new AbortController().signal,
  };
  const composeSpecs = await readComposeSpecs(readProject(host, {}, { paths: [home.path] }), async () => []);
  const existing = [{ name: "shop-web", history: [], archives }];
  const { definitions, uploads } = await readDefinitions(host, [], {
    composeSpecs,
    existing,
    image: undefined,
    isResolving: false,
  });
  return {
    text: JSON.stringify(definitions.map((one) => ({ ...one, advice: undefined }))),
    images: definitions[0]?.runtime.archives?.map(({ image }) => image),
    uploads,
  };
}

it("keeps the image of a large directory until its content changes", async () => {
  await using home = await tempDir("home");
  await mkdir(home.join("site"));
  await writeFile(home.join("site/model"), LARGE);
  const keys = { volumes: ["./site:/site:ro"] };
  const first = await define(home, keys);
  expect([first.images?.length, first.uploads.archives.length]).toEqual([1, 1]);
  await utimes(home.join("site/model"), 4e9, 4e9);
  expect(await define(home, keys, first.images)).toMatchObject({ text: first.text, uploads: { archives: [] } });
  await writeFile(home.join("site/model"), Buffer.from(LARGE).fill("x", 0, 1));
  expect((await define(home, keys, first.images)).images).not.toEqual(first.images);
});

it("leaves large first content out of the definition, and packs it for tar", async () => {
  await using home = await tempDir("home");
  const [keys, long] = [{ volumes: ["./data:/data"], user: "70:70" }, "é".repeat(100)];
  const without = await define(home, keys);
  await mkdir(home.join("data", long), { recursive: true });
  await writeFile(home.join("data", long, "rows"), LARGE, { mode: 0o600 });
  await symlink(`${long}/rows`, home.join("data/link"));
  const { text, uploads } = await define(home, keys);
  expect(text).toBe(without.text);
  expect(uploads.firstContents).toMatchObject([{ path: "/var/lib/rkt/projects/shop/data" }]);
  await writeFile(home.join("data.tar"), uploads.firstContents[0]?.read() ?? []);
  await mkdir(home.join("copy"));
  await run(["tar", "--no-same-owner", "-xf", home.join("data.tar"), "-C", home.join("copy")]);
  expect(await readlink(home.join("copy/link"))).toBe(`${long}/rows`);
  expect((await readFile(home.join("copy/link"))).equals(LARGE)).toBe(true);
  expect((await stat(home.join("copy/link"))).mode & 0o777).toBe(0o600);
});

it.each([
  ["600", "key", "uid=70,gid=71,mode=0600"],
  ["644", "key", "uid=0,gid=0,mode=0444"],
  ["600", { source: "key", mode: "0444" }, "uid=0,gid=0,mode=0444"],
])("mounts a secret from a file with the mode %s and the entry %j as %s", async (mode, entry, access) => {
  await using home = await tempDir("home");
  await writeFile(home.join("key"), "key");
  await chmod(home.join("key"), mode);
  const { text } = await define(home, { user: "70:71", secrets: [entry] }, [], { secrets: { key: { file: "key" } } });
  expect(text).toContain(access);
});
