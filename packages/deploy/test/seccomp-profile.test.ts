import { writeFile } from "node:fs/promises";
import { type TempDir, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { readComposeSpecs, readDefinitions, readProject } from "../src/index.ts";

async function define(home: TempDir, option: string) {
  await writeFile(home.join("compose.yaml"), `name: shop\nservices:\n  web: {image: web, security_opt: ["${option}"]}`);
  const { signal } = new AbortController();
  const host = { readFile: async () => undefined, quadletFiles: async () => [], warn: () => {}, signal };
  const composeSpecs = await readComposeSpecs(readProject(host, {}, { paths: [home.path] }), async () => []);
  const options = { composeSpecs, existing: [], image: undefined, isResolving: false };
  return (await readDefinitions(host, [], options)).definitions[0];
}

it.each(["seccomp=./profile.json", "seccomp:profile.json"])("sends the profile of %s", async (option) => {
  await using home = await tempDir("seccomp");
  await expect(define(home, option)).rejects.toThrow(/compose\.yaml:3: .*profile\.json does not exist/);
  await writeFile(home.join("profile.json"), "{}");
  const definition = await define(home, option);
  expect(definition?.runtime.files).toMatchObject([{ entries: [{ path: "files/profile.json", data: btoa("{}") }] }]);
  expect(JSON.stringify(definition?.options)).toMatch(/--seccomp=\S+\/files\/profile\.json/);
});
