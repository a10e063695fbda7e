import { gunzipSync } from "node:zlib";
import { SourceError } from "./found.ts";

const BYTES_MAX = 16 * 1024 * 1024;

/** What cloud-init accepts as user data and Keelson does not, by the beginning of the text. */
const FOREIGN: readonly (readonly [beginning: RegExp, name: string])[] = [
  [/^#cloud-config/, "a #cloud-config"],
  [/^#!/, "a script"],
  [/^#include/, "a list of addresses (#include)"],
  [/^#(?:cloud-boothook|part-handler|upstart-job)/, "a program for cloud-init"],
  [/^## *template:/i, "a template"],
  [/^(?:[\w-]+:.*\n(?:[ \t].*\n)*)*(?:content-type: *multipart\/|mime-version:)/i, "a multi-part MIME message"],
];

/** Returns the text of user data, which may be compressed, or come from an editor of Windows. */
function decode(data: Uint8Array, from: string): string {
  const isCompressed = data[0] === 0x1f && data[1] === 0x8b;
  try {
    const bytes = isCompressed ? gunzipSync(data, { maxOutputLength: BYTES_MAX }) : data;
    const encoding = bytes[0] === 0xff && bytes[1] === 0xfe ? "utf-16le" : "utf-8";
    return new TextDecoder(encoding).decode(bytes).replaceAll("\r\n", "\n");
  } catch (cause) {
    throw new SourceError(`${from} begins as gzip does, but cannot be decompressed`, {}, { cause });
  }
}

/**
 * Returns the text of a configuration; undefined if it is empty.
 *
 * @throws SourceError if it is meant for cloud-init
 */
export function readConfigText(data: Uint8Array, from: string): string | undefined {
  const text = decode(data, from);
  const foreign = foreignFormat(text);
  if (foreign !== undefined) throw new SourceError(`${from} has ${foreign} for cloud-init: ${INSTEAD}`);
  return text.trim() === "" ? undefined : text;
}

const INSTEAD = "write a Butane or Ignition file instead";
const foreignFormat = (text: string) => FOREIGN.find(([beginning]) => beginning.test(text))?.[1];

/**
 * Returns the first configuration among user data, by the place where each was found. What is meant for cloud-init is ignored with a message: clouds and hypervisors
 * write it without being asked.
 */
export function chooseConfig(
  candidates: readonly (readonly [from: string, data: Uint8Array | undefined])[],
  log: (message: string) => void,
  hint = "",
): { readonly from: string; readonly text: string } | undefined {
  const texts = candidates.map(([from, data]) => ({ from, text: data === undefined ? "" : decode(data, from) }));
  const found = texts.find(({ text }) => text.trim() !== "" && foreignFormat(text) === undefined);
  for (const { from, text } of texts) {
    const foreign = foreignFormat(text);
    if (foreign !== undefined)
      log(
        `passing over ${foreign} for cloud-init, which ${from} has${found === undefined ? `; ${INSTEAD}${hint}` : ""}`,
      );
  }
  return found;
}
