import { appendFile, readFile, writeFile } from "node:fs/promises";
import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { butaneOf } from "../src/site/butane.ts";
import { Site } from "../src/site/site.ts";

it("corrects the address in a generated Butane file, but not in one that the operator has edited", async () => {
  await using directory = await tempDir("site");
  const machine = { name: "m2", role: "worker", address: "10.0.0.2/24" } as const;
  const index = { name: "prod", machines: [machine], sshKeys: [] };
  const [site, file] = [new Site(directory.path, index), directory.join("m2.bu")];
  await writeFile(file, butaneOf(machine, index));
  await site.correct({ ...machine, address: "110.0.1.2/24" });
  expect(await readFile(file, "utf8")).toMatch(/Address=110.0.1.2.*Gateway=110.0.1.1.*FLEET_PUBLIC_IP=110.0.1.2/s);

  await appendFile(file, "# mine\n");
  await site.correct({ ...machine, address: "110.0.1.2/24" });
  await expect(site.correct({ ...machine, address: "10.0.1.2/24" })).rejects.toThrow("without the address");
  expect(await readFile(file, "utf8")).toContain("# mine");
});
