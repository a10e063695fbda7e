import { expect, it } from "vitest";
import { defineService } from "./testing.ts";

const define = (value: string) =>
  defineService({ "web.container": `[Container]\nImage=web\n[X-Fleet]\nWritableLayerMax=${value}` });

it.each([
  ["1.5G", 1.5 * 2 ** 30],
  ["200MiB", 200 * 2 ** 20],
  ["infinity", 0],
])("reads WritableLayerMax=%s", async (value, bytes) => {
  expect((await define(value)).settings).toMatchObject({ layerBytesMax: bytes });
});

it.each(["500", "0", "10%", "999999999T"])("refuses WritableLayerMax=%s with its line", async (value) => {
  await expect(define(value)).rejects.toThrow(`web.container:4: WritableLayerMax=${value} is not a size`);
});
