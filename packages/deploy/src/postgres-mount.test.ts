import { loadProject } from "@keelson/compose";
import { expect, it } from "vitest";
import { checkPostgresMount } from "./postgres-mount.ts";
import { readComposeSpecs } from "./read-compose.ts";

const OLD = "volumes: ['db:/var/lib/postgresql/data/']";

async function listErrors(keys: string, dataDirectory = "/var/lib/postgresql/18/docker"): Promise<string[]> {
  const text = `volumes: {db: }\nservices: {db: {image: postgres, ${keys}}}`;
  const stat = (path: string) => (path.endsWith("compose.yaml") ? { size: 0, isDirectory: false } : undefined);
  const project = loadProject({ stat, readText: () => text, env: {} }, { paths: ["compose.yaml"], name: "shop" });
  const specs = await readComposeSpecs(project, async () => []);
  for (const spec of specs) checkPostgresMount(spec, { volumes: [], user: "", dataDirectory });
  return specs.flatMap(({ errors }) => errors);
}

it.each([OLD, `${OLD}, command: postgres -c fsync=on`])("refuses PostgreSQL 18 with %s", async (keys) => {
  expect(await listErrors(keys)).toEqual([
    expect.stringMatching(/^compose.yaml:2: PostgreSQL 18 .* mount the volume at/),
  ]);
});

it.each([
  "volumes: ['db:/var/lib/postgresql']",
  `${OLD}, environment: [PGDATA=/var/lib/postgresql/data]`,
  `${OLD}, command: pg_upgrade`,
  `${OLD}, entrypoint: /backup`,
])("accepts %s", async (keys) => {
  expect(await listErrors(keys)).toEqual([]);
});

it("accepts the old path in an earlier version", async () => {
  expect(await listErrors(OLD, "/var/lib/postgresql/data")).toEqual([]);
});
