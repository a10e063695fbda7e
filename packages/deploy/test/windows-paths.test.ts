// Runs the library with Node's path rules for Windows. The files are in memory, so this shows nothing about Windows' file systems.
import { formatOptions } from "@keelson/unit";
import { expect, it, vi } from "vitest";
import { defineService } from "../src/testing.ts";

vi.mock(import("node:path"), async (original) => (await original()).win32);

it("finds the drop-ins and volumes of a .container file", async () => {
  const { options, ...service } = await defineService({
    "C:\\shop\\web.container": "[Container]\nImage=web\nVolume=db.volume:/db\nVolume=./data/new:/data",
    "C:\\shop\\web.container.d\\a.conf": "[X-Fleet]\nReplicas=2",
    "C:\\shop\\db.volume": "[Volume]",
  });
  expect(service).toMatchObject({ name: "web", settings: { replicas: 2 } });
  expect(formatOptions(options)).toMatch(/source=\S+\/volumes\/systemd-db .*source=\S+\/volumes\/web.data.new /);
});

it("writes the machine's paths in a Compose service with forward slashes", async () => {
  const { options } = await defineService({
    "C:\\shop\\compose.yaml": "services: {web: {image: web, volumes: [./data/new:/var/data, /srv/logs:/logs]}}",
  });
  expect(formatOptions(options).match(/(?<=source=|target=)\S+/g)).toEqual([
    "/var/lib/rkt/projects/shop/data/new",
    "/srv/logs",
    "/var/data",
    "/logs",
  ]);
});
