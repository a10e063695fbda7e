// The frames of SPDY/3.1 that Kubernetes uses. Source: "SPDY Protocol - Draft 3.1", section 2.
import { ProtocolError } from "../errors.ts";

export const HEAD_BYTES = 8;
const VERSION = 0x8003;
const FIN = 1;
const SYN_STREAM = 1;
const SYN_REPLY = 2;
const RST_STREAM = 3;
const PING = 6;
const HEADERS = 8;
const ID_MASK = 0x7fff_ffff;

/** A frame of a client. Blocks of headers are compressed, and each depends on those before. */
export type Frame =
  | { readonly kind: "data"; readonly id: number; readonly data: Uint8Array; readonly isLast: boolean }
  | { readonly kind: "open"; readonly id: number; readonly block: Uint8Array; readonly isLast: boolean }
  | { readonly kind: "headers"; readonly block: Uint8Array }
  | { readonly kind: "reset" | "ping"; readonly id: number }
  | { readonly kind: "other" };

const viewOf = (bytes: Uint8Array) => new DataView(bytes.buffer, bytes.byteOffset, bytes.length);

/** Returns the length of the frame that begins with these {@link HEAD_BYTES} bytes. */
export const frameLength = (head: Uint8Array): number => HEAD_BYTES + (viewOf(head).getUint32(4) & 0xff_ffff);

/** Parses a whole frame. @throws ProtocolError */
export function parseFrame(frame: Uint8Array): Frame {
  const view = viewOf(frame);
  const isLast = (view.getUint8(4) & FIN) !== 0;
  const body = frame.subarray(HEAD_BYTES);
  if (view.getUint8(0) < 0x80) return { kind: "data", id: view.getUint32(0), data: body, isLast };
  if (view.getUint16(0) !== VERSION) throw new ProtocolError("the frame is not of SPDY 3");
  const type = view.getUint16(2);
  if (![SYN_STREAM, RST_STREAM, PING, HEADERS].includes(type)) return { kind: "other" };
  if (body.length < (type === SYN_STREAM ? 10 : 4)) throw new ProtocolError("the frame is too short");
  const id = view.getUint32(HEAD_BYTES);
  if (type === SYN_STREAM) return { kind: "open", id: id & ID_MASK, block: body.subarray(10), isLast };
  if (type === HEADERS) return { kind: "headers", block: body.subarray(4) };
  return type === PING ? { kind: "ping", id } : { kind: "reset", id: id & ID_MASK };
}

/** Parses a block of headers that is no longer compressed. @throws ProtocolError */
export function parseHeaders(block: Uint8Array): Map<string, string> {
  let at = 0;
  const take = (length: number) => {
    if (at + length > block.length) throw new ProtocolError("the block of headers ends early");
    at += length;
    return block.subarray(at - length, at);
  };
  const number = () => viewOf(take(4)).getUint32(0);
  const text = () => new TextDecoder().decode(take(number()));
  const headers = new Map<string, string>();
  for (let count = number(); count > 0; count--) headers.set(text().toLowerCase(), text());
  return headers;
}

function frameOf(
  first: number,
  flags: number,
  words: readonly number[],
  rest: Uint8Array = new Uint8Array(),
): Uint8Array {
  const frame = new Uint8Array(HEAD_BYTES + 4 * words.length + rest.length);
  const view = viewOf(frame);
  for (const [i, word] of [first, frame.length - HEAD_BYTES, ...words].entries()) view.setUint32(4 * i, word);
  view.setUint8(4, flags);
  frame.set(rest, frame.length - rest.length);
  return frame;
}

const control = (type: number) => VERSION * 0x1_0000 + type;

export const dataFrame = (id: number, data: Uint8Array): Uint8Array => frameOf(id, 0, [], data);
export const endFrame = (id: number): Uint8Array => frameOf(id, FIN, []);
export const replyFrame = (id: number, block: Uint8Array): Uint8Array => frameOf(control(SYN_REPLY), 0, [id], block);
export const pingFrame = (id: number): Uint8Array => frameOf(control(PING), 0, [id]);
/** With the status CANCEL. */
export const resetFrame = (id: number): Uint8Array => frameOf(control(RST_STREAM), 0, [id, 5]);

const WORDS =
  `options,head,post,put,delete,trace,accept,accept-charset,accept-encoding,accept-language,accept-ranges,age,allow,authorization,
  cache-control,connection,content-base,content-encoding,content-language,content-length,content-location,content-md5,content-range,content-type,date,
  etag,expect,expires,from,host,if-match,if-modified-since,if-none-match,if-range,if-unmodified-since,last-modified,location,max-forwards,pragma,
  proxy-authenticate,proxy-authorization,range,referer,retry-after,server,te,trailer,transfer-encoding,upgrade,user-agent,vary,via,warning,
  www-authenticate,method,get,status,200 OK,version,HTTP/1.1,url,public,set-cookie,keep-alive,origin`.split(/,\s*/);

/** The dictionary with which headers are compressed: section 2.6.10.1. */
export const DICTIONARY: Uint8Array = new TextEncoder().encode(
  [
    ...WORDS.map((word) => `\0\0\0${String.fromCharCode(word.length)}${word}`),
    "100101201202205206300302303304305306307402405406407408409410411412413414415416417502504505",
    "203 Non-Authoritative Information204 No Content301 Moved Permanently400 Bad Request401 Unauthorized403 Forbidden404 Not Found",
    "500 Internal Server Error501 Not Implemented503 Service Unavailable",
    "Jan Feb Mar Apr May Jun Jul Aug Sept Oct Nov Dec 00:00:00 Mon, Tue, Wed, Thu, Fri, Sat, Sun, GMT",
    "chunked,text/html,image/png,image/jpg,image/gif,application/xml,application/xhtml+xml,text/plain,text/javascript,",
    "publicprivatemax-age=gzip,deflate,sdchcharset=utf-8charset=iso-8859-1,utf-,*,enq=0.",
  ].join(""),
);
