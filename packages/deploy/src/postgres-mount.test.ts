import { loadProject } from "@keelson/compose";
import { expect, it } from "vitest";
import { checkPostgresMount } from "./postgres-mount.ts";
import { readComposeSpecs } from "./read-compose.ts";

const OLD = "volumes: ['db:/var/lib/postgresql/data/']";

async function check(keys: string, dataDirectory = "/var/lib/postgresql/18/docker") {
  const text = `volumes: {db: }\nservices: {db: {image: postgres, ${keys}}}`;
  const stat = (path: string) => (path.endsWith("compose.yaml") ? { size: 0, isDirectory: false } : undefined);
  const project = loadProject({ stat, readText: () => text, env: {} }, { paths: ["compose.yaml"], name: "shop" });
  const specs = await readComposeSpecs(project, async () => []);
  for (const spec of specs) checkPostgresMount(spec, { volumes: [], user: "", dataDirectory });
  return { errors: specs.flatMap(({ errors }) => errors), warnings: specs.flatMap(({ risks }) => risks) };
}

it.each([
  OLD,
  `${OLD}, command: postgres -c fsync=on`,
  `${OLD}, entrypoint: [bash, /pitr.sh]`,
  `${OLD}, entrypoint: /bin/bash /scripts/pitr.sh, command: -c fsync=on`,
  `${OLD}, entrypoint: /pitr.sh, command: postgres`,
  `${OLD}, entrypoint: docker-entrypoint.sh postgres`,
])("refuses PostgreSQL 18 with %s", async (keys) => {
  const { errors } = await check(keys);
  expect(errors).toEqual([expect.stringMatching(/^compose.yaml:2: PostgreSQL 18 .* mount the volume at/)]);
});

it.each([
  `${OLD}, entrypoint: /backup`,
  `${OLD}, entrypoint: [bash, /wrapper.sh], command: postgres`,
  `${OLD}, entrypoint: [sh, -c, 'PGDATA=/var/lib/postgresql/data exec bash /pitr.sh']`,
])("only warns of %s, which may work", async (keys) => {
  const warning = expect.stringMatching(/^compose.yaml:2: PostgreSQL 18 .* If the entrypoint starts the server/);
  expect(await check(keys)).toEqual({ errors: [], warnings: [warning] });
});

it.each([
  "volumes: ['db:/var/lib/postgresql']",
  "volumes: ['db:/var/lib/postgresql'], entrypoint: [bash, /pitr.sh]",
  `${OLD}, environment: [PGDATA=/var/lib/postgresql/data]`,
  `${OLD}, environment: [PGDATA=/var/lib/postgresql/data], entrypoint: [bash, /pitr.sh]`,
  `${OLD}, command: pg_upgrade`,
  `${OLD}, command: pg_upgrade, entrypoint: [bash, /pitr.sh]`,
])("accepts %s", async (keys) => {
  expect(await check(keys)).toEqual({ errors: [], warnings: [] });
});

it("accepts the old path in an earlier version", async () => {
  expect(await check(OLD, "/var/lib/postgresql/data")).toEqual({ errors: [], warnings: [] });
});
