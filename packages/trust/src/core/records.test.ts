import { expect, it } from "vitest";
import { type CaBundleRecord, type KeyRecord, parseCaBundle, parseKey } from "./records.ts";
import { parseReleased } from "./released.ts";
import { CA_BUNDLE_KEY, KEYS_PREFIX, put, TOKENS_PREFIX, unchanged, viewOf } from "./view.ts";

const ID = "k".repeat(43);
const KEY: KeyRecord = { version: 1, name: "m1", role: "server", sinceMs: 5, by: "ann" };
const CA_BUNDLE: CaBundleRecord = {
  version: 1,
  trusted: [{ id: ID, certificate: "PEM" }],
  issuing: ID,
  links: [],
  rotation: { phase: "making", sinceMs: 5, by: "ann", isCompromised: false },
};
const entry = (key: string, value: string, modRevision = 3) => ({
  key,
  value,
  createRevision: 2,
  modRevision,
  lease: 0n,
});

it("keeps the fields of later versions when it rewrites a record", () => {
  const read = parseKey(JSON.stringify({ ...KEY, serial: 7, notes: { a: [1] } }));
  const write = put(KEYS_PREFIX + ID, { ...(read as KeyRecord), revokedMs: 9 });
  expect(write).toMatchObject({ key: `/_keelson/trust/keys/${ID}` });
  expect(parseReleased("value" in write ? write.value : "")).toEqual({
    ...KEY,
    serial: 7,
    notes: { a: [1] },
    revokedMs: 9,
  });
});

it.each([
  ["of a version that must not be misread", { ...KEY, version: 2 }],
  ["with an unknown role", { ...KEY, role: "root" }],
  ["without a name", { ...KEY, name: undefined }],
  ["whose revocation is damaged", { ...KEY, revokedMs: "yesterday" }],
])("does not read a key record %s", (_title, record) => expect(parseKey(JSON.stringify(record))).toBeUndefined());

it("reads the CAs with their change", () => {
  expect(parseCaBundle(JSON.stringify(CA_BUNDLE))).toEqual(CA_BUNDLE);
  expect(parseCaBundle(JSON.stringify({ ...CA_BUNDLE, trusted: [{ id: "x", certificate: "PEM" }] }))).toBeUndefined();
  expect(parseCaBundle(JSON.stringify({ ...CA_BUNDLE, rotation: { phase: "done" } }))).toBeUndefined();
});

it("makes a view of all records, and names those that it cannot read", () => {
  const entries = [
    entry(CA_BUNDLE_KEY, JSON.stringify(CA_BUNDLE)),
    entry(KEYS_PREFIX + ID, JSON.stringify(KEY), 8),
    entry(`${TOKENS_PREFIX}0badcafe`, "{}"),
  ];
  const view = viewOf({ revision: 9, entries });
  expect([view.caBundle, view.keys.get(ID)]).toEqual([CA_BUNDLE, KEY]);
  expect([...view.unreadable]).toEqual([`${TOKENS_PREFIX}0badcafe`]);
  expect(unchanged(view, KEYS_PREFIX + ID)).toEqual({ key: KEYS_PREFIX + ID, modRevision: 8 });
  expect(unchanged(view, "none")).toEqual({ key: "none", modRevision: 0 });
});
