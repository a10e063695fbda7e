import type { Socket } from "node:net";
import { CoreError, type ErrorDetails, formatErrorChain, isJsonObject, parseJsonObject } from "@keelson/types";
import {
  type JournalQuery,
  RequirementsError,
  UnitManagerError,
  UnitManagerUnavailableError,
  UnitNameError,
  UnitNotLoadedError,
  type UnitStatus,
  UnitSyntaxError,
  UnitValueError,
} from "@keelson/unit";

/** Maximum length of a message. It must fit the units of one `load`. */
export const MESSAGE_LENGTH_MAX = 16 * 1024 * 1024;

/** A client's request. `cancel` aborts the request with the same id and has no reply. */
export type Request =
  | { readonly id: number; readonly method: "load"; readonly units: readonly { name: string; content: string }[] }
  | { readonly id: number; readonly method: "unload"; readonly names: readonly string[] }
  | { readonly id: number; readonly method: "start" | "stop" | "content" | "status"; readonly name: string }
  | { readonly id: number; readonly method: "list" | "subscribe" | "cancel" }
  | ({ readonly id: number; readonly method: "search" } & JournalQuery)
  | {
      readonly id: number;
      readonly method: "journal";
      readonly name: string;
      readonly lines: number;
      readonly follow: boolean;
    };

/** A message of the server: a result or error that ends a request, a line of a journal, or a unit's status. */
export type Reply =
  | { readonly id: number; readonly result: unknown }
  | { readonly id: number; readonly error: WireError }
  | { readonly id: number; readonly line: string }
  | { readonly status: UnitStatus };

/** An encoded error. */
export interface WireError {
  readonly code: string;
  readonly message: string;
  readonly details?: ErrorDetails;
}

/** Writes a message. Returns false when the peer reads too slowly and the caller should wait for "drain". */
export function writeMessage(socket: Socket, message: unknown): boolean {
  if (socket.destroyed || !socket.writable) return true;
  return socket.write(`${JSON.stringify(message)}\n`);
}

/** Encodes an error, with its chain of causes as one text. */
export function encodeError(error: unknown): WireError {
  const message = formatErrorChain(error);
  if (!(error instanceof CoreError)) return { code: "ERR_UNIT_MANAGER", message };
  return { code: error.code, message, details: error.details };
}

/** Decodes an error to the class that the port documents, or to a {@link UnitManagerError}. */
export function decodeError({ code, message, details = {} }: WireError): Error {
  const text = String(message);
  switch (code) {
    case "ERR_UNIT_NOT_LOADED":
      return new UnitNotLoadedError(String(details["name"]));
    case "ERR_UNIT_NAME":
      return new UnitNameError(text, details);
    case "ERR_UNIT_VALUE":
      return new UnitValueError(text, details);
    case "ERR_UNIT_REQUIREMENTS":
      return new RequirementsError(text, details);
    case "ERR_UNIT_MANAGER_UNAVAILABLE":
      return new UnitManagerUnavailableError(text, details);
    case "ERR_UNIT_SYNTAX":
      return new UnitSyntaxError(
        text.replace(/^line \d+, column \d+: /, ""),
        Number(details["line"]),
        Number(details["column"]),
      );
    default:
      return new UnitManagerError(text, details);
  }
}

/** Parses a client's message. Returns undefined when it is not a valid request. */
export function parseRequest(text: string): Request | undefined {
  const value = parseJsonObject(text);
  if (value === undefined || typeof value["id"] !== "number") return undefined;
  const id = value["id"];
  const { name, names, units, lines, follow, sinceMs, grep } = value;
  switch (value["method"]) {
    case "load":
      if (!Array.isArray(units) || !units.every(isUnitFile)) return undefined;
      return { id, method: "load", units: units.map((unit) => ({ name: unit.name, content: unit.content })) };
    case "unload":
      if (!Array.isArray(names) || !names.every((one) => typeof one === "string")) return undefined;
      return { id, method: "unload", names };
    case "start":
    case "stop":
    case "content":
    case "status":
      return typeof name === "string" ? { id, method: value["method"], name } : undefined;
    case "list":
    case "subscribe":
    case "cancel":
      return { id, method: value["method"] };
    case "search":
      if (!Array.isArray(units) || typeof lines !== "number") return undefined;
      return {
        id,
        method: "search",
        units: units.map(String),
        lines,
        sinceMs: Number(sinceMs ?? 0),
        grep: typeof grep === "string" ? grep : undefined,
      };
    case "journal":
      if (typeof name !== "string" || typeof lines !== "number") return undefined;
      return { id, method: "journal", name, lines, follow: follow === true };
    default:
      return undefined;
  }
}

function isUnitFile(value: unknown): value is { name: string; content: string } {
  return isJsonObject(value) && typeof value["name"] === "string" && typeof value["content"] === "string";
}
