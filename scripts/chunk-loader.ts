// The first module of a daemon whose bundle is split. It loads the other modules from the archive that chunk-archive.ts writes.
//
// A daemon may import a chunk months after its start, when an upgrade has replaced or removed its files. It therefore keeps the archive open, and so
// always reads the chunks of its own version.
import type { ArchiveIndex } from "./chunk-archive.ts";

/** The program's name, which the bundler inserts. */
declare const PROGRAM: string;

const { openSync, readSync } = process.getBuiltinModule("node:fs");
const { registerHooks } = process.getBuiltinModule("node:module");

const directory = new URL(".", import.meta.url).href;
const archive = openSync(`${import.meta.dirname}/chunks/${PROGRAM}.chunks`, "r");

function read(position: number, length: number): Buffer {
  const bytes = Buffer.allocUnsafe(length);
  if (readSync(archive, bytes, 0, length, position) < length)
    throw new Error(`chunks/${PROGRAM}.chunks is incomplete: install ${PROGRAM} again`);
  return bytes;
}

const indexBytes = read(0, 4).readUInt32BE();
const { entry, chunks } = JSON.parse(read(4, indexBytes).toString()) as ArchiveIndex;
const places = new Map(chunks.map(([name, offset, length]) => [directory + name, { offset, length }]));

registerHooks({
  resolve(specifier, context, next) {
    const url = specifier.replace(/^\.\//, () => directory);
    return places.has(url) ? { url, format: "module", shortCircuit: true } : next(specifier, context);
  },
  load(url, context, next) {
    const place = places.get(url);
    if (place === undefined) return next(url, context);
    return {
      format: "module",
      source: read(4 + indexBytes + place.offset, place.length).toString(),
      shortCircuit: true,
    };
  },
});
await import(directory + entry);
