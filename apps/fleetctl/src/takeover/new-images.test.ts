import { parseOptions } from "@keelson/unit";
import { expect, it } from "vitest";
import { Findings } from "./findings.ts";
import { checkNewImages } from "./new-images.ts";
import type { Comparison, Revision } from "./situation.ts";
import { containerOf, mountOf } from "./testing.ts";

const PATH = "/var/lib/rkt/volumes/shop_data";
const UNIT = `[Service]\nExecStartPre=/rt-prepare db --volume=data,kind=host,source=${PATH} --mount=volume=data,target=/pg/data\n`;

it.for<[string, string, string[]]>([
  ["/pg/data", "/pg/data", []],
  ["/pg", "/pg/18", [expect.stringContaining("keeps its data in /pg instead of /pg/data")]],
  ["/pg/data", "/pg/data/19", [expect.stringContaining("PGDATA is now /pg/data/19")]],
])("judges a new image with a volume at %s and its database in %s", ([volume, dataDirectory, problems]) => {
  const process = { Env: ["PGDATA=/pg/data"], Volumes: { "/pg/data": {} } };
  const comparison = {
    project: { name: "shop" },
    docker: { containers: [containerOf("db", { process, mounts: [mountOf("shop_data", "/pg/data")] })] },
    replicas: [{ service: "db", index: 1, mounts: [{ target: "/pg/data", kind: "data", path: PATH }] }],
    forgetData: [],
  };
  const imageConfig = { volumes: [volume] };
  const definition = { name: "shop-db", options: parseOptions(UNIT), image: "postgres", imageConfig, dataDirectory };
  const findings = new Findings();
  checkNewImages(comparison as unknown as Comparison, [definition as unknown as Revision], findings);
  expect(findings.problems).toEqual(problems);
});
