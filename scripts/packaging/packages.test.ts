import { join, relative } from "node:path";
import { expect, it } from "vitest";
import { readDefinition } from "../../packages/image-builder/src/definition.ts";
import { PITR_SCRIPT } from "../../packages/service-records/src/schemas.ts";
import { ROOT } from "../lib.ts";
import { PACKAGES } from "./packages.ts";

const SOURCE = join(ROOT, "examples/postgres-pitr/pitr.sh");

it("installs pitr.sh with fleetd, whose version tells a deploy that the machine has it", () => {
  const fleet = PACKAGES.filter(({ programs }) => Object.hasOwn(programs, "fleetd"));
  const files = fleet.flatMap((one) => Object.entries(one.files));
  const sources = files.map(([target, source]) => join(ROOT, source, relative(`/${target}`, PITR_SCRIPT)));
  expect(sources).toContain(SOURCE);
});

it("installs pitr.sh at the same path in Keelson OS", async () => {
  const { overlays } = await readDefinition(join(ROOT, "image"));
  expect(overlays.map(({ source, target }) => join(source, relative(target, PITR_SCRIPT)))).toContain(SOURCE);
});
