import { expect, it } from "vitest";
import { parse } from "yaml";
import { changeButane } from "./butane.ts";

const HEAD = "variant: keelson\nversion: 1.0.0\n";
const CHANGES = { remove: ["/old"], put: { "/new": "[Match]\n\nName=a: #b\n" } };
const ADDED = { path: "/new", contents: { inline: CHANGES.put["/new"] } };

it("replaces entries, keeps all others and the comments, and changes nothing the second time", () => {
  const own = "    # Mine.\n    - path: /own\n      mode: 0600\n      overwrite: yes\n      user: { name: '0700' }\n";
  const changed = changeButane(
    `# The server m1.\n${HEAD}storage:\n  files:\n    - path: /old\n${own}`,
    CHANGES,
    "m1.bu",
  );
  expect(changed).toBe(
    `# The server m1.\n${HEAD}storage:\n  files:\n${own}    - path: /new\n      contents:\n        inline: |\n          [Match]\n\n          Name=a: #b\n`,
  );
  expect(changeButane(changed, CHANGES, "m1.bu")).toBe(changed);
});

it.each([
  HEAD,
  `${HEAD}storage:\n`,
  `${HEAD}storage:\n  files:\n`,
  `${HEAD}storage: { files: [{ path: /old }] }\n`,
  `\uFEFF${HEAD}storage:\n  files: []\n`.replaceAll("\n", "\r\n"),
])("adds to %j", (text) => {
  expect(parse(changeButane(text, CHANGES, "m1.bu")).storage.files).toEqual([ADDED]);
});

it("does not reformat a file without changes, and refuses a list that is an alias", () => {
  const text = `${HEAD}x: &all   []\nstorage: {files: *all}\n`;
  expect(changeButane(text, { remove: [], put: {} }, "m1.bu")).toBe(text);
  expect(() => changeButane(text, CHANGES, "m1.bu")).toThrow("m1.bu: make storage.files a plain list");
});
