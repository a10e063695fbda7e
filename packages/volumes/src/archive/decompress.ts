import { pipeline } from "node:stream";
import { createGunzip, createZstdDecompress } from "node:zlib";

/** Formats by their first bytes, in hexadecimal. A file of pzstd begins with a skippable frame. */
const DECODERS = [
  [/^1f8b08/, createGunzip],
  [/^(?:28b52ffd|5.2a4d18)/, createZstdDecompress],
] as const;
const UNSUPPORTED = [
  [/^fd377a585a00/, "xz"],
  [/^425a683.314159/, "bzip2"],
  [/^04224d18/, "lz4"],
] as const;
const MAGIC_BYTES = 8;

/** Yields the content of an input that may be compressed with gzip or zstd. */
export async function* decompress(input: AsyncIterableIterator<Buffer>): AsyncGenerator<Buffer> {
  let head = Buffer.alloc(0);
  while (head.length < MAGIC_BYTES) {
    const next = await input.next();
    if (next.done === true) break;
    head = Buffer.concat([head, next.value]);
  }
  async function* readAll() {
    yield head;
    yield* input;
  }
  const magic = head.toString("hex", 0, MAGIC_BYTES);
  const program = UNSUPPORTED.find(([pattern]) => pattern.test(magic))?.[1];
  if (program !== undefined)
    throw new Error(
      `the archive is compressed with ${program}. Import it with: ${program} -dc FILE | fleetctl volume import VOLUME`,
    );
  const createDecoder = DECODERS.find(([pattern]) => pattern.test(magic))?.[1];
  if (createDecoder === undefined) return yield* readAll();
  try {
    // An error of either stream is thrown by the iteration.
    yield* pipeline(readAll(), createDecoder({ chunkSize: 1 << 17 }), () => {});
  } catch (cause) {
    throw new Error("the compressed archive is truncated or damaged", { cause });
  }
}
