import { expect, it } from "vitest";
import { defineService } from "../src/testing.ts";

const compose = (keys: string) => ({ "compose.yaml": `services: {web: {image: db, ${keys}}}` });
const container = (keys: string) => ({ "web.container": `[Container]\nImage=db\n${keys}\n` });
const VARIABLES = { "db.env": "PGDATA=/of/file\n" };

it.each<[Record<string, string>, string | undefined]>([
  [compose("environment: [PGDATA=/pg/data/]"), "/pg/data"],
  [{ ...compose("env_file: db.env"), ...VARIABLES }, "/of/file"],
  [{ ...compose("env_file: db.env, environment: [PGDATA=/own]"), ...VARIABLES }, "/own"],
  [compose("environment: [OTHER=/pg]"), undefined],
  [container("Environment=A=b PGDATA=/pg"), "/pg"],
  [container("Environment=PGDATA=/pg/%i"), undefined],
])("reports where %j keeps its database", async (files, directory) => {
  expect((await defineService(files)).dataDirectory).toBe(directory);
});
