import { expect, it } from "vitest";
import { parseMountTable } from "./proc.ts";

it("parses mounts with optional fields and escaped spaces", () => {
  const text =
    "30 1 8:1 / /my\\040data rw shared:1 master:2 - ext4 /dev/sda1 rw\n31 1 0:5 / /run ro,nodev - tmpfs  rw\n";
  expect(parseMountTable(text)).toEqual([
    { number: "8:1", root: "/", mount: "/my data", isReadOnly: false, type: "ext4", device: "/dev/sda1" },
    { number: "0:5", root: "/", mount: "/run", isReadOnly: true, type: "tmpfs", device: "" },
  ]);
});
