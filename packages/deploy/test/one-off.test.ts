import { proposeOneOff } from "@keelson/services/definition";
import { expect, it } from "vitest";
import { defineService } from "../src/testing.ts";

const compose = (keys: string) => ({ "compose.yaml": `services: {web: {image: web, ${keys}}}` });
const container = (keys: string) => ({ "web.container": `[Container]\nImage=web\n${keys}\n` });

it.each([
  [compose("entrypoint: python manage.py, command: serve now"), "manage.py migrate"],
  [compose("entrypoint: [python, 'my app.py']"), '"my app.py" migrate'],
  [compose("entrypoint: /start, command: serve"), "migrate"],
  [compose("command: serve"), "migrate"],
  [container('Entrypoint=["tini", "--", "app"]\nExec=serve'), "-- app migrate"],
  [container("Entrypoint=/start\nExec=serve"), "migrate"],
])("appends a one-off command to the whole entrypoint of %j", async (files, args) => {
  const { options } = proposeOneOff(await defineService(files), ["migrate"], "abc");
  expect(options.flatMap(({ value }) => value.split("--health-cmd=none -- ")[1] ?? [])).toEqual([args]);
});

it("replaces the program of a service that clears its entrypoint", async () => {
  const { options } = proposeOneOff(
    await defineService(compose("entrypoint: [], command: serve now")),
    ["sh", "-x"],
    "abc",
  );
  const line = options.find(({ value }) => value.includes("--exec="))?.value;
  expect(line).toMatch(/--exec=sh .*-- -x$/);
  expect(line).not.toContain("serve");
});

it("does not guess where the entrypoint of an earlier release's service ends", async () => {
  const service = await defineService(compose("entrypoint: python manage.py"));
  expect(() => proposeOneOff({ ...service, entrypointWords: undefined }, ["migrate"], "abc")).toThrow("--file");
});
