import { writeFile } from "node:fs/promises";
import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { defineService } from "./testing.ts";

it.each([
  ["UserNS=auto", ["key,readOnly=true,idmap=true", "page,readOnly=true"]],
  ["UserNS=host", ["key,readOnly=true", "page,readOnly=true"]],
])("keeps a private file private with %s", async (line, mounts) => {
  await using work = await tempDir("private");
  await writeFile(work.join("key"), "key", { mode: 0o600 });
  await writeFile(work.join("page"), "page", { mode: 0o644 });
  const text = `[Container]\nImage=localhost/db\nUser=70:70\nVolume=./key:/key:ro\nVolume=./page:/page:ro\n${line}`;
  const { options, warnings } = await defineService({ [work.join("db.container")]: text });
  const unit = options.map(({ value }) => value).join("\n");
  expect(unit.match(/(?<=source=\S+\/files\/)\w+,\S+/g)).toEqual(mounts);
  expect(unit.match(/\/bin\/ch\w+ \S+/g)).toEqual(["/bin/chown 70:70", "/bin/chmod 600"]);
  expect(warnings).toEqual([]);
});

it("refuses a user that the namespace lacks, with its line", async () => {
  const text = "services:\n  web:\n    image: localhost/web\n    userns_mode: auto\n    user: '100000'";
  await expect(defineService({ "compose.yaml": text })).rejects.toThrow(/compose\.yaml:5: .*the user 100000 is not in/);
});
