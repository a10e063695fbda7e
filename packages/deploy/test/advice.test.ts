import { mkdir, symlink, writeFile } from "node:fs/promises";
import { tempDir } from "@keelson/testkit";
import { expect, it, onTestFinished } from "vitest";
import { readComposeSpecs, readDefinitions, readProject, selectServices } from "../src/index.ts";

const PORT = "    ports: ['80']\n";
const UNPUBLISHED = expect.stringContaining("names no port of the machine");
const describeProject = (web: string, db = "") =>
  `name: shop\nservices:\n  web:\n    image: localhost/web\n${web}  db:\n    image: localhost/db\n${db}`;

/** Returns a function that deploys a Compose file from a new directory, and returns the warnings. */
function createDeployer() {
  const records = new Map<string, string[] | undefined>();
  return async (text: string, { isDryRun = false, only = [] as string[], bytes = 1 } = {}) => {
    const work = await tempDir("advice");
    onTestFinished(() => work[Symbol.asyncDispose]());
    await writeFile(work.join("compose.yaml"), text);
    await mkdir(work.join("data"));
    await writeFile(work.join("data/file"), Buffer.alloc(bytes));
    await symlink("file", work.join("data/link"));
    const warnings: string[] = [];
    const host = {
      readFile: async () => undefined,
      quadletFiles: async () => [],
      warn: (message: string) => void warnings.push(message),
      signal: new AbortController().signal,
    };
    const existing = Array.from(records, ([name, givenAdvice]) => ({ name, givenAdvice, history: [] }));
    const specs = await readComposeSpecs(readProject(host, {}, { paths: [work.path] }), async () => []);
    const composeSpecs = only.length === 0 ? specs : selectServices(specs, only, existing);
    const options = { composeSpecs, existing, isDryRun, image: undefined, isResolving: false };
    const { definitions } = await readDefinitions(host, [], options);
    if (!isDryRun) for (const { name, advice } of definitions) records.set(name, advice);
    return warnings;
  };
}

it("shows advice once, whatever its line and directory, and again in a dry run", async () => {
  const deploy = createDeployer();
  const text = describeProject(`${PORT}    volumes: [./data:/data]\n`);
  const all = [expect.stringContaining("the link data/link"), UNPUBLISHED, expect.stringContaining("copies ./data")];
  expect(await deploy(text)).toEqual(all);
  expect(await deploy(`# A comment\n${text}`)).toEqual([]);
  expect(await deploy(text, { only: ["db"] })).toEqual([]);
  expect(await deploy(`${text}  cache:\n    image: localhost/cache\n`)).toEqual([]);
  expect(await deploy(text, { isDryRun: true })).toEqual(all);
});

it("shows advice that applies at a further place", async () => {
  const deploy = createDeployer();
  await deploy(describeProject(PORT));
  expect(await deploy(describeProject(PORT, PORT))).toEqual([UNPUBLISHED, UNPUBLISHED]);
  expect(await deploy(describeProject("", PORT))).toEqual([]);
});

it("shows advice that applies again, even if only one service was deployed without it", async () => {
  const deploy = createDeployer();
  await deploy(describeProject(PORT));
  await deploy(describeProject(""), { only: ["web"] });
  expect(await deploy(describeProject(PORT))).toEqual([UNPUBLISHED]);
});

it("shows a risk after the advice, and in every deploy", async () => {
  const deploy = createDeployer();
  const labels = "    labels: ['traefik.enable=true', 'traefik.http.routers.a.rule=Host(`a.example`)']\n";
  const text = describeProject(`${labels}    expose: [80]\n`, PORT);
  const risk = expect.stringContaining("WITHOUT THE PROXY'S OWN RESTRICTIONS");
  expect(await deploy(text)).toEqual([UNPUBLISHED, risk]);
  expect(await deploy(text)).toEqual([risk]);
});

it("does not promise updates to a writable directory that is copied only once", async () => {
  const deploy = createDeployer();
  expect(await deploy(describeProject("    volumes: [./data:/data]\n"), { bytes: 1_500_000 })).toEqual([
    expect.stringContaining("later deploys do not update it"),
    expect.stringContaining("if it is below 1 MiB, later deploys update"),
  ]);
});
