// What a deploy says about its own copy of a file that came from Docker.
import { mkdir, writeFile } from "node:fs/promises";
import type { Project } from "@keelson/compose";
import { readProject } from "@keelson/deploy";
import type { ServiceEntity } from "@keelson/services/client";
import type { Definition } from "@keelson/services/definition";
import { tempDir } from "@keelson/testkit";
import { assert } from "@keelson/types";
import { expect, it, vi } from "vitest";
import { digestFiles } from "../src/deploy/digest.ts";
import { readOrigin, rememberChanges } from "../src/deploy/origin.ts";
import type { Context } from "../src/io.ts";

vi.mock("../src/deploy/machine-paths.ts", () => ({
  findThisMachine: async () => ({ name: "m1" }),
  lacksPath: async () => false,
}));

/** Takes a project with the file `./users` over. The function that it returns deploys on m1, and returns the warning. */
async function takeOver(directory: string, machine: string) {
  const path = `${directory}/users`;
  await writeFile(path, "alice");
  const stored = { paths: [{ source: "./users", path, digest: await digestFiles(path) }], keepsPorts: true };
  const context = { services: { call: async () => ({ origin: stored }) } } as unknown as Context;
  const project = { name: "shop", directory, services: new Map(), host: { stat: () => undefined } };
  let service = { name: "shop-web", project: "shop", volumes: [{ path, machine }] } as unknown as ServiceEntity;
  return async (users: string) => {
    await writeFile(path, users);
    const origin = await readOrigin(context, project as unknown as Project, [service]);
    assert(origin !== undefined, "the project has an origin");
    const { advice } = rememberChanges({ name: service.name } as Definition, origin, [service]);
    service = { ...service, givenAdvice: advice };
    return origin.paths[0]?.warning;
  };
}

it("says nothing about a change of the file that the service mounts", async () => {
  await using directory = await tempDir("origin");
  const deploy = await takeOver(directory.path, "m1");
  expect(await deploy("alice bob")).toBeUndefined();
});

it("warns about a file that a move has left behind, even when a change is undone", async () => {
  await using directory = await tempDir("origin");
  const deploy = await takeOver(directory.path, "m2");
  expect(await deploy("alice")).toBeUndefined();
  expect(await deploy("alice bob")).toContain("rsync -rt --inplace ./users ");
  expect(await deploy("alice")).toContain("is not sent");
});

it.for([
  ['"./config:/config:ro"', "./config/ "],
  ['"./config:/config"', "./config/FILE "],
  ['"./config:/config:ro", "./config/db:/db"', "./config/FILE "],
])("for the mounts %s, suggests that the user sends %s", async ([mounts, sent]) => {
  await using directory = await tempDir("origin");
  await mkdir(`${directory.path}/config`);
  await writeFile(`${directory.path}/config/settings.yaml`, "theme: dark");
  await writeFile(`${directory.path}/compose.yaml`, `name: shop\nservices: {web: {image: web, volumes: [${mounts}]}}`);
  const { signal } = new AbortController();
  const host = { readFile: async () => undefined, quadletFiles: async () => [], warn: () => {}, signal };
  const project = readProject(host, {}, { paths: [directory.path] });
  const stored = { paths: [{ source: "./config", path: "/srv/shop/config", digest: "earlier" }], keepsPorts: true };
  const context = { services: { call: async () => ({ origin: stored }) } } as unknown as Context;
  const origin = await readOrigin(context, project, []);
  expect(origin?.paths[0]?.warning).toContain(`rsync -rt --inplace ${sent}`);
});
