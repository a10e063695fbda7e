import { CoreError } from "@keelson/types";

/** Media types that may stand in a data URL. */
const MEDIA_TYPE = /^(?:(?:text|image|audio|video|application|message|multipart)[^/]*|[xX]-[^/]*)\/[^/]+$/;
const PARAMETERS = /^(?:;[^\s;=,/"]+=(?:[^\s;=,/"]+|"(?:[^"\\]|\\.)*"))*$/;

/** The address holds no data, or not as RFC 2397 wants it. */
export class DataUrlError extends CoreError<"ERR_IGNITION_DATA_URL"> {
  readonly code = "ERR_IGNITION_DATA_URL";
}

/**
 * Returns the content of a data URL.
 *
 * @throws DataUrlError
 */
export function decodeDataUrl(url: string): Uint8Array {
  const comma = /^data:((?:"(?:[^"\\]|\\.)*"|[^",])*),/.exec(url);
  if (comma === null) throw new DataUrlError("missing comma before data");
  const [before, header = ""] = comma;
  const data = url.slice(before.length);
  const isBase64 = header.endsWith(";base64");
  const media = isBase64 ? header.slice(0, -";base64".length) : header;
  const [type = "", parameters = ""] = /^([^;]*)(.*)$/s.exec(media)?.slice(1) ?? [];
  if (type !== "" && !MEDIA_TYPE.test(type)) throw new DataUrlError(`invalid media type ${type}`);
  if (!PARAMETERS.test(parameters)) throw new DataUrlError(`invalid parameters ${parameters}`);
  return isBase64 ? decodeBase64(data) : decodePercent(data);
}

function decodeBase64(text: string): Uint8Array {
  const digits = /[\r\n]/.test(text) ? text.replace(/[\r\n]/g, "") : text;
  if (digits.length % 4 !== 0 || !/^[A-Za-z\d+/]*={0,2}$/.test(digits)) throw new DataUrlError("illegal base64 data");
  return Buffer.from(digits, "base64");
}

function decodePercent(text: string): Uint8Array {
  const bad = /[^\x21-\x7e]|[<>#"{}|\\^[\]`]|%(?![\da-fA-F]{2})/.exec(text)?.[0];
  if (bad !== undefined) throw new DataUrlError(`invalid character ${JSON.stringify(bad)} in data: write it as %XX`);
  const bytes = new Uint8Array(text.length);
  let length = 0;
  for (let i = 0; i < text.length; i++) {
    if (text[i] === "%") {
      bytes[length++] = Number.parseInt(text.slice(i + 1, i + 3), 16);
      i += 2;
    } else bytes[length++] = text.charCodeAt(i);
  }
  return bytes.subarray(0, length);
}

const UNESCAPED = new Set(
  new TextEncoder().encode("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_.!~*'()"),
);
const ESCAPES = Array.from({ length: 256 }, (_, byte) =>
  UNESCAPED.has(byte) ? String.fromCharCode(byte) : `%${byte.toString(16).toUpperCase().padStart(2, "0")}`,
);

const escape = (content: Uint8Array): string =>
  Buffer.from(content)
    .toString("latin1")
    .replace(/[^\w.!~*'()-]/g, (char) => ESCAPES[char.charCodeAt(0)] ?? "");

const toBase64 = (content: Uint8Array): string =>
  Buffer.from(content.buffer, content.byteOffset, content.byteLength).toString("base64");

/** Content as a field `source`, and how it is compressed. */
export interface EmbeddedContent {
  readonly source: string;
  readonly compression: "" | "gzip";
}

/** Returns content as the shortest of three data URLs: escaped, in base64, or compressed. */
export function encodeDataUrl(
  content: Uint8Array,
  gzip: ((content: Uint8Array) => Uint8Array) | undefined,
): EmbeddedContent {
  const base64 = `;base64,${toBase64(content)}`;
  const escapedLength = content.reduce((sum, byte) => sum + (UNESCAPED.has(byte) ? 1 : 3), 1);
  const shorter = base64.length < escapedLength ? base64 : `,${escape(content)}`;
  if (gzip !== undefined) {
    const compressed = `;base64,${toBase64(gzip(content))}`;
    // The word for the compression takes space, too.
    if (compressed.length + "gzip".length < shorter.length)
      return { source: `data:${compressed}`, compression: "gzip" };
  }
  return { source: `data:${shorter}`, compression: "" };
}
