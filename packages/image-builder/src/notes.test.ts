import { expect, it } from "vitest";
import { fixesSince } from "./notes.ts";

const entry = (version: string, text: string) =>
  `curl (${version}) trixie-security; urgency=high\n\n  * ${text}\n\n -- A <a@example.com>  Mon, 28 Dec 2026 10:00:00 +0000\n\n`;
const CHANGELOG = [
  entry("8-2+deb13u10", "Fix a regression (CVE-2026-0002, cve-2026-\n    123456)."),
  entry("8-2+deb13u2", "d/patches/0001_CVE-2026-0002.patch, CVE-2026-XXXX"),
  entry("8-2", "CVE-2025-0001"),
].join("");

it.each([
  ["8-2+deb13u10", []],
  ["8-2+deb13u9", ["CVE-2026-0002", "CVE-2026-123456"]],
  ["8-2+b1", ["CVE-2026-0002", "CVE-2026-123456"]],
  ["8-2~bpo1", ["CVE-2025-0001", "CVE-2026-0002", "CVE-2026-123456"]],
])("finds the CVE ids since %s", (version, want) => {
  expect(fixesSince(CHANGELOG, version)).toEqual(want);
});
