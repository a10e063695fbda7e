// The archive with the chunks of a daemon: the length of its index (4 bytes, big-endian), the index as JSON, and the code. chunk-loader.ts reads it.
import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { basename, dirname } from "node:path";

export interface ArchiveIndex {
  /** The chunk that starts the program. */
  readonly entry: string;
  /** Offsets are in bytes, from the end of the index. */
  readonly chunks: readonly (readonly [name: string, offset: number, length: number])[];
}

/** Moves files into a new archive. */
export async function archiveChunks(archive: string, entry: string, files: readonly string[]): Promise<void> {
  const contents: Buffer[] = [];
  const chunks: [string, number, number][] = [];
  let offset = 0;
  for (const file of files.toSorted()) {
    const code = await readFile(file);
    contents.push(code);
    chunks.push([basename(file), offset, code.length]);
    offset += code.length;
    await rm(file);
  }
  const index = Buffer.from(JSON.stringify({ entry, chunks } satisfies ArchiveIndex));
  const header = Buffer.alloc(4);
  header.writeUInt32BE(index.length);
  await mkdir(dirname(archive), { recursive: true });
  await writeFile(archive, [header, index, ...contents]);
}
