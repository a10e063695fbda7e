import { buildLayer, type MadeEntry, makeTar } from "@keelson/oci/testing";
import { expect, it } from "vitest";
import { findUnmappedFile } from "./unmapped-file.ts";

const RANGE = [{ containerID: 0, hostID: 600_000, size: 65_536 }];
const BASE: MadeEntry[] = [
  { name: "bin/sh", uid: 65_535 },
  { name: "app/lib/index.js", uid: 718_322_462 },
];

it.each<[string, MadeEntry[], string | undefined]>([
  ["adds another file", [{ name: "app/main.js" }], "/app/lib/index.js"],
  ["has a large group", [{ name: "data", type: "5", gid: 65_536 }], "/data"],
  ["changes the owner", [{ name: "app/lib/index.js" }], undefined],
  ["deletes the directory", [{ name: "app/.wh.lib" }], undefined],
])("finds what is left of large IDs after a layer that %s", (_, top, path) => {
  const layers = [BASE, top].map((entries) => buildLayer(makeTar(entries)).reader);
  expect(findUnmappedFile(layers, { uids: RANGE, gids: RANGE })?.path).toBe(path);
});
