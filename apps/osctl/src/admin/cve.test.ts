import { expect, it } from "vitest";
import { cveId } from "./cve.ts";

it.each(["CVE-2026-1234", " cve-2026-1234", "CVE\u20112026\u20111234", "2026-1234"])("reads the CVE id %j", (text) => {
  expect(cveId(text)).toBe("CVE-2026-1234");
});

it("refuses the id of an advisory", () => {
  expect(() => cveId("DSA-6000-1")).toThrow("is not a CVE id");
});
