import { expect, it } from "vitest";
import { translateProject } from "../index.ts";
import { load, web } from "../testing.ts";
import { type Deployed, NOTHING_DEPLOYED } from "./written-files.ts";

const ROOT = "/var/lib/rkt/projects/shop";
const PRIVATE = `${ROOT}/_parent/private`;
const takenOver = (root: string, path: string): Partial<Deployed> => ({
  origin: {
    paths: [
      { source: ".", path: root },
      { source: "./../private", path },
    ],
    keepsPorts: true,
  },
});

it.for<[string, Partial<Deployed>, "errors" | "warnings" | undefined]>([
  [".:/www, ../private:/data", {}, "errors"],
  [".:/www:ro, ./uploads:/uploads, ../private:/data", {}, "errors"],
  [".:/www, ../private:/data", takenOver(ROOT, PRIVATE), "errors"],
  [".:/www, ../private:/data", { volumes: [ROOT, PRIVATE] }, "warnings"],
  [".:/www, ../private:/data", takenOver("/srv/shop", "/srv/private"), undefined],
  [".:/www, ./private:/data", {}, undefined],
  ["./public:/www, ../private:/data", {}, undefined],
])("for the mounts %s and the cluster %j, reports an exposed directory among the %s", ([mounts, deployed, kind]) => {
  const project = load(web(`volumes: [${mounts}]`), { "uploads/": "" });
  translateProject(project, new Map(), () => [], { ...NOTHING_DEPLOYED, ...deployed });
  const kinds = ["errors", "warnings"] as const;
  expect(kinds.find((one) => [...project.report[one]].join().includes("mounts . can read it"))).toBe(kind);
});
