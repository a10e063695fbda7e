import { readFile } from "node:fs/promises";
import { containerMounts, parseRequirements, parseUnitName } from "@keelson/unit";
import { expect, it } from "vitest";
import { defineService } from "./testing.ts";

const SCRIPT = "/usr/share/keelson/postgres-pitr/pitr.sh";
const EXAMPLE = new URL("../../../examples/postgres-pitr/compose.yaml", import.meta.url);

it("mounts the machine's pitr.sh from a computer that lacks it, and neither sends it nor treats it as data", async () => {
  const { options, runtime, warnings } = await defineService({ "compose.yaml": await readFile(EXAMPLE, "utf8") });
  const unit = parseUnitName("shop-db@1.service");
  expect(containerMounts(options, unit)).toContainEqual({ source: SCRIPT, target: "/pitr.sh", isReadOnly: true });
  expect(parseRequirements(options, unit).requirements.volumes).toEqual([
    "/var/lib/rkt/volumes/shop_db",
    "/var/lib/rkt/volumes/shop_log",
  ]);
  expect(options.filter(({ value }) => value.includes("rt-create") && value.includes(SCRIPT))).toEqual([]);
  expect(JSON.stringify(runtime.files)).not.toContain("pitr");
  expect(warnings.join()).not.toContain("pitr");
});
