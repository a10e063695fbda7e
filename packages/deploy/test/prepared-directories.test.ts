import { chmod, chown, mkdir, symlink, writeFile } from "node:fs/promises";
import { type TempDir, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { type DeployHost, readComposeSpecs, readDefinitions, readProject } from "../src/index.ts";

async function define(home: TempDir, source: string, user: string) {
  const web = { image: "web", user, volumes: [`${source}:/data`] };
  await writeFile(home.join("compose.yaml"), JSON.stringify({ name: "shop", services: { web } }));
  const warnings: string[] = [];
  const host: DeployHost = {
    readFile: async () => undefined,
    quadletFiles: async () => [],
    warn: (message) => void warnings.push(message),
    signal: new AbortController().signal,
  };
  const project = readProject(host, { HOME: home.path }, { paths: [home.path] });
  const composeSpecs = await readComposeSpecs(project, async () => []);
  const options = { composeSpecs, existing: [], image: undefined, isResolving: false };
  return { text: JSON.stringify(await readDefinitions(host, [], options)), warnings };
}

it.each([
  ["~/data", "777", "app", /RKT_MODE=a\+rwX \S+rt-create directory \S+\/data \d+:\d+"/],
  ["./data", "777", "app", /RKT_MODE=a\+rwX \S+rt-create directory \S+\/shop\/data /],
  ["~/data", "755", "app", /"\S+rt-create directory/],
  ["~/data", "777", "root", /"\S+rt-create directory \S+ 0:0"/],
  ["~/data", "777", "70:71", /"\S+rt-create directory \S+ 70:71"/],
])("creates %s, which has the mode %s, for the user %s", async (source, mode, user, command) => {
  await using home = await tempDir("home");
  await mkdir(home.join("data"));
  await chmod(home.join("data"), mode);
  const { text, warnings } = await define(home, source, user);
  expect(text).toMatch(command);
  expect(warnings.join().includes("does not copy your files")).toBe(source.startsWith("~"));
});

it.skipIf(process.getuid?.() !== 0)("keeps a directory writable for its group", async () => {
  await using home = await tempDir("home");
  await mkdir(home.join("data"));
  await chown(home.join("data"), 0, 44);
  await chmod(home.join("data"), "775");
  expect((await define(home, "./data", "app")).text).toMatch(/RKT_MODE=g\+rwX \S+rt-create directory \S+ 0:44 /);
  expect((await define(home, "./data", "root")).text).not.toContain("RKT_MODE");
});

it("warns that the links in a writable directory become copies", async () => {
  await using home = await tempDir("home");
  await mkdir(home.join("data/live"), { recursive: true });
  await writeFile(home.join("data/key1.pem"), "key");
  await symlink("../key1.pem", home.join("data/live/key.pem"));
  expect((await define(home, "./data", "root")).warnings.join()).toContain("data/live/key.pem arrives as a copy");
});

it.runIf(process.getuid?.() === 0).each([
  ["app", "0:44 664"],
  ["70", "70:44 664"],
])("lets the group of a file write to it in a container of the user %s", async (user, access) => {
  await using home = await tempDir("home");
  await writeFile(home.join("notes"), "first");
  await chown(home.join("notes"), 0, 44);
  await chmod(home.join("notes"), 0o664);
  expect((await define(home, "./notes", user)).text).toContain(`/shop/notes ${access} `);
});
