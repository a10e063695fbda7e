/**
 * The spellings of the released formats: records in etcd, certificates, the files of machines and operators, the admin
 * API and the JSON output of osctl. Machines of two versions share them, and a rollback reads them, so they never
 * change. All other code uses the names on the left, and translates where JSON enters or leaves a program.
 */
import { isJsonObject, type JsonObject, parseJsonObject } from "@keelson/types";

/** The role `server` in the organization of a certificate. */
export const SERVER_ORGANIZATION = "voter";

type Spellings = Readonly<Record<string, string>>;

const FIELDS: Spellings = {
  ca: "authority",
  caBundle: "authorities",
  caKeys: "authorityKeys",
  firstAdmin: "founder",
  isCompromised: "isStolen",
  rotation: "change",
  tlsMode: "door",
};

const TLS_MODES: Spellings = { optional: "open", trial: "closing", required: "closed" };

/** Values, by their field. Those of other fields are never translated: a machine may be named `server`. */
const VALUES = new Map<string, Spellings>([
  ["role", { server: SERVER_ORGANIZATION }],
  ["phase", TLS_MODES],
  ["tlsMode", TLS_MODES],
  ["do", { "begin-compromised": "begin-stolen", enforce: "close", revert: "reopen" }],
]);

/** Returns a JSON value in its released spelling. Its keys must be fields, and not names that users choose. */
export function toReleased(value: unknown, field = ""): unknown {
  if (typeof value === "string") return releasedName(VALUES.get(field), value);
  if (Array.isArray(value)) return value.map((item) => toReleased(item));
  if (!isJsonObject(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, item]) => [releasedName(FIELDS, name), toReleased(item, name)]),
  );
}

/** Reverses {@link toReleased}. */
export function fromReleased(value: unknown, field = ""): unknown {
  if (typeof value === "string") return currentName(VALUES.get(field), value);
  if (Array.isArray(value)) return value.map((item) => fromReleased(item));
  if (!isJsonObject(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([released, item]) => {
      const name = currentName(FIELDS, released);
      return [name, fromReleased(item, name)];
    }),
  );
}

/** Formats a value as JSON in its released spelling. */
export function formatReleased(value: unknown, indent?: number): string {
  return JSON.stringify(toReleased(value), undefined, indent);
}

/** Parses a JSON object in the released spelling. Returns undefined for any other text. */
export function parseReleased(text: string): JsonObject | undefined {
  try {
    return fromReleased(parseJsonObject(text)) as JsonObject | undefined;
  } catch (error) {
    // Nested too deeply. A worker writes its own record, which must not stop the machines that read it.
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}

function releasedName(spellings: Spellings | undefined, name: string): string {
  return spellings !== undefined && Object.hasOwn(spellings, name) ? (spellings[name] as string) : name;
}

function currentName(spellings: Spellings | undefined, released: string): string {
  for (const name in spellings) if (spellings[name] === released) return name;
  return released;
}
