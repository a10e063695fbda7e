import { decodeHuffman } from "./huffman.ts";
import { ConnectionError, REASON } from "./protocol.ts";

/** Header fields with names in lower case. Repeated fields are joined, as in node:http. */
export type Headers = Readonly<Record<string, string | undefined>>;

interface Field {
  readonly name: string;
  readonly value: string;
}

/** RFC 7541, appendix A. */
const STATIC: readonly Field[] = `:authority
:method GET
:method POST
:path /
:path /index.html
:scheme http
:scheme https
:status 200
:status 204
:status 206
:status 304
:status 400
:status 404
:status 500
accept-charset
accept-encoding gzip, deflate
accept-language
accept-ranges
accept
access-control-allow-origin
age
allow
authorization
cache-control
content-disposition
content-encoding
content-language
content-length
content-location
content-range
content-type
cookie
date
etag
expect
expires
from
host
if-match
if-modified-since
if-none-match
if-range
if-unmodified-since
last-modified
link
location
max-forwards
proxy-authenticate
proxy-authorization
range
referer
refresh
retry-after
server
set-cookie
strict-transport-security
transfer-encoding
user-agent
vary
via
www-authenticate`
  .split("\n")
  .map((line) => {
    const cut = line.indexOf(" ");
    return cut < 0 ? { name: line, value: "" } : { name: line.slice(0, cut), value: line.slice(cut + 1) };
  });

const TABLE_BYTES_MAX = 4_096;
const ENTRY_OVERHEAD = 32;
/** Maximum size of a request's headers as RFC 9113 counts it (SETTINGS_MAX_HEADER_LIST_SIZE); grpc-go's default. */
export const LIST_BYTES_MAX = 16 << 20;
/** Maximum number of fields; further ones are omitted too. */
const FIELDS_MAX = 4_096;
/** At this multiple of a maximum the connection closes, because decoding takes time even if the fields are omitted. */
const EXCESS_MAX = 2;
/** Maximum size of a header list that is cached for the next request. */
const REPEATED_BYTES_MAX = 16 * 1024;
const NAME = /^:?[!#$%&'*+\-.^_`|~0-9a-z]+$/;

/** Creates objects that inherit nothing, like `Object.create(null)`, but with the fast field access of a class. */
const HeaderList = function HeaderList() {} as unknown as new () => Record<string, string | undefined>;
HeaderList.prototype = Object.create(null);

/** Decodes the header blocks of one connection, in their order. */
export class HeaderDecoder {
  /** Newest entry last. */
  #table: Field[] = [];
  #tableBytes = 0;
  #tableMax = TABLE_BYTES_MAX;
  #block: Buffer = Buffer.alloc(0);
  #at = 0;
  /** Clients mostly repeat their headers. This is the last block that did not change the table, and its result. */
  #lastBlock: Buffer = Buffer.alloc(0);
  #lastHeaders: Headers | undefined;
  #listBytes = 0;
  #isTooLarge = false;

  /** Size of the last header list: names and values, plus 32 bytes for each field. */
  get listBytes(): number {
    return this.#listBytes;
  }

  /** Whether fields of the last header list were omitted. */
  get isTooLarge(): boolean {
    return this.#isTooLarge;
  }

  /**
   * Returns the headers of a block, or undefined if only this request is malformed. Fields beyond the maximum are
   * omitted, and `isTooLarge` is set; the table stays in sync with the client's.
   * @throws ConnectionError if later blocks cannot be decoded either
   */
  decode(block: Buffer): Headers | undefined {
    if (this.#lastHeaders !== undefined && this.#lastBlock.equals(block)) return this.#lastHeaders;
    this.#block = block;
    this.#at = 0;
    const headers: Record<string, string | undefined> = new HeaderList();
    let bytes = 0;
    let fields = 0;
    let isGood = true;
    let isRepeatable = true;
    while (this.#at < block.length) {
      const first = block[this.#at] as number;
      if ((first & 0xe0) === 0x20) {
        this.#resize(this.#int(5));
        isRepeatable = false;
        continue;
      }
      const isIndexed = (first & 0x80) !== 0;
      const isKept = (first & 0xc0) === 0x40;
      const field = isIndexed ? this.#lookUp(this.#int(7)) : this.#literal(isKept);
      if (isKept) isRepeatable = false;
      bytes += field.name.length + field.value.length + ENTRY_OVERHEAD;
      if (++fields > FIELDS_MAX || bytes > LIST_BYTES_MAX) {
        if (fields <= EXCESS_MAX * FIELDS_MAX && bytes <= EXCESS_MAX * LIST_BYTES_MAX) continue;
        throw new ConnectionError(REASON.calm, `headers with ${fields} fields and ${bytes} bytes`);
      }
      isGood &&= isIndexed || NAME.test(field.name);
      add(headers, field);
    }
    this.#listBytes = bytes;
    this.#isTooLarge = fields > FIELDS_MAX || bytes > LIST_BYTES_MAX;
    this.#lastHeaders = isRepeatable && isGood && bytes <= REPEATED_BYTES_MAX ? headers : undefined;
    if (this.#lastHeaders !== undefined) this.#lastBlock = Buffer.from(block);
    return isGood ? headers : undefined;
  }

  #literal(isKept: boolean): Field {
    const index = this.#int(isKept ? 6 : 4);
    const name = index === 0 ? this.#string() : this.#lookUp(index).name;
    const field = { name, value: this.#string() };
    if (isKept) this.#keep(field);
    return field;
  }

  #keep(field: Field): void {
    this.#table.push(field);
    this.#tableBytes += sizeOf(field);
    this.#evict();
  }

  #resize(bytes: number): void {
    if (bytes > TABLE_BYTES_MAX) throw malformed("a table larger than allowed");
    this.#tableMax = bytes;
    this.#evict();
  }

  #evict(): void {
    while (this.#tableBytes > this.#tableMax) this.#tableBytes -= sizeOf(this.#table.shift() as Field);
  }

  #lookUp(index: number): Field {
    const known = STATIC[index - 1];
    if (known !== undefined) return known;
    const field = this.#table[this.#table.length - 1 - (index - 1 - STATIC.length)];
    if (field === undefined) throw malformed("an index that is not in the table");
    return field;
  }

  /** Reads an integer whose first byte also contains flags (5.1). */
  #int(prefixBits: number): number {
    const mask = (1 << prefixBits) - 1;
    const first = (this.#block[this.#at++] ?? 0) & mask;
    if (first < mask) return first;
    let value = mask;
    for (let scale = 1; scale <= 0x80 ** 3; scale *= 0x80) {
      const byte = this.#block[this.#at++];
      if (byte === undefined) break;
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
    }
    throw malformed("an integer without end");
  }

  #string(): string {
    const isHuffman = ((this.#block[this.#at] ?? 0) & 0x80) !== 0;
    const length = this.#int(7);
    const start = this.#at;
    this.#at += length;
    if (this.#at > this.#block.length) throw malformed("a string that goes beyond its end");
    if (!isHuffman) return this.#block.toString("latin1", start, this.#at);
    const text = decodeHuffman(this.#block.subarray(start, this.#at));
    if (text === undefined) throw malformed("a string that cannot be decoded");
    return text;
  }
}

function add(headers: Record<string, string | undefined>, { name, value }: Field): void {
  const before = headers[name];
  headers[name] = before === undefined ? value : `${before}${name === "cookie" ? "; " : ", "}${value}`;
}

function sizeOf({ name, value }: Field): number {
  return name.length + value.length + ENTRY_OVERHEAD;
}

function malformed(what: string): ConnectionError {
  return new ConnectionError(REASON.compression, `a header block has ${what}`);
}

const STATUS_OK = 0x88;
const STATUS_NAME = 0x08;

/**
 * Encodes headers without a table and without Huffman coding: a server's headers are short, and nearly always one of two
 * blocks that are encoded in advance. `:status` has to come first.
 */
export function encodeHeaders(fields: Iterable<readonly [name: string, value: string]>): Buffer {
  const parts: Buffer[] = [];
  for (const [name, value] of fields) {
    if (name === ":status" && value === "200") parts.push(Buffer.from([STATUS_OK]));
    else if (name === ":status") parts.push(Buffer.from([STATUS_NAME]), encodeString(value));
    else parts.push(Buffer.from([0]), encodeString(name.toLowerCase()), encodeString(value));
  }
  return Buffer.concat(parts);
}

function encodeString(text: string): Buffer {
  const bytes = Buffer.from(text, "latin1");
  if (bytes.length < 0x7f) return Buffer.concat([Buffer.from([bytes.length]), bytes]);
  const head = [0x7f];
  for (let rest = bytes.length - 0x7f; ; rest >>>= 7) {
    if (rest < 0x80) return Buffer.concat([Buffer.from([...head, rest]), bytes]);
    head.push((rest & 0x7f) | 0x80);
  }
}
