import { chmod, mkdir, writeFile } from "node:fs/promises";
import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { type DeployHost, readComposeSpecs, readDefinitions, readProject } from "../src/index.ts";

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
  expect(JSON.stringify(await readDefinitions(host, [], options))).toMatch(command);
  expect(warnings.join().includes("does not copy your files")).toBe(source.startsWith("~"));
});
