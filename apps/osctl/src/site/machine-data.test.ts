import { expect, it } from "vitest";
import { nameData, requireForgotten } from "./machine-data.ts";

const VOLUMES = [
  { path: "/var/lib/rkt/volumes/db", units: ["db@1.service"] },
  { path: "/srv/uploads", units: [] },
];

it.each([[[]], [["db"]], [["db", "uploads"]], [["all"]]])("refuses a removal that names only %j", (forgotten) => {
  expect(() => requireForgotten("m2", VOLUMES, forgotten)).toThrow("--forget-data db,/srv/uploads");
});

it.each(["db", "/var/lib/rkt/volumes/db"])("accepts a volume as %s", (name) => {
  expect(() => requireForgotten("m2", VOLUMES, [name, "/srv/uploads"])).not.toThrow();
});

it("names the unnamed volume of a replica as fleetctl does", () => {
  expect(nameData("/var/lib/rkt/volumes/.units/db@1/%2Fdata")).toBe("db:/data");
});

it("asks for backups to be named only if they are the last copy", () => {
  const backups = [
    { volume: "old", count: 3, isLastCopy: true },
    { volume: "live", count: 1, isLastCopy: false },
  ];
  expect(() => requireForgotten("m2", [], [], backups)).toThrow(/3 backups of old.*--forget-data old$/s);
  expect(() => requireForgotten("m2", [], ["old"], backups)).not.toThrow();
});

it("needs only one name for a volume and its backups", () => {
  const backups = [{ volume: "db", path: "/var/lib/rkt/volumes/db", count: 1, isLastCopy: true }];
  expect(() => requireForgotten("m2", VOLUMES, [], backups)).toThrow(/--forget-data db,\/srv\/uploads$/);
  expect(() =>
    requireForgotten(
      "m2",
      VOLUMES,
      VOLUMES.map(({ path }) => path),
      backups,
    ),
  ).not.toThrow();
});
