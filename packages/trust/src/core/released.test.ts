import { expect, it } from "vitest";
import { formatReleased, parseReleased } from "./released.ts";

it.each([
  ['{"name":"server","role":"voter","isStolen":true}', { name: "server", role: "server", isCompromised: true }],
  ['{"name":"voter","role":"worker","by":"open"}', { name: "voter", role: "worker", by: "open" }],
  [
    '{"authorities":{"change":{"phase":"making"}},"authorityKeys":[],"founder":{},"door":{"phase":"closing"}}',
    { caBundle: { rotation: { phase: "making" } }, caKeys: [], firstAdmin: {}, tlsMode: { phase: "trial" } },
  ],
  ['{"door":"closed","machines":[{"role":"voter"}]}', { tlsMode: "required", machines: [{ role: "server" }] }],
  ['{"do":"close","authority":"x"}', { do: "enforce", ca: "x" }],
  ['{"type":"ca","mode":"change","role":"toString"}', { type: "ca", mode: "change", role: "toString" }],
])("reads and writes %s as version 0.3.0 does", (text, value) => {
  expect(parseReleased(text)).toEqual(value);
  expect(formatReleased(value)).toBe(text);
});

it("rejects JSON that is nested deeper than the stack", () => {
  expect(parseReleased(`{"a":${"[".repeat(100_000)}${"]".repeat(100_000)}}`)).toBeUndefined();
});
