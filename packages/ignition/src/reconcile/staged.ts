import { createHash } from "node:crypto";
import { createReadStream, createWriteStream, mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { RESOURCE, type Resource } from "../core/schema.ts";
import { complete } from "../core/shape.ts";
import type { ContentSource } from "../stages/files/node-writer.ts";

/** Longer texts are not compared line by line. */
export const TEXT_BYTES_MAX = 32 * 1024;

/** Content that is ready to be written. */
export interface StagedContent {
  readonly resource: Resource;
  readonly sha256: string;
  /** Undefined if it is long, or not a text. */
  readonly text: string | undefined;
}

/** Contents of files while a change is planned and made, so that exactly what was planned is written. */
export class StagedContents implements ContentSource, Disposable {
  readonly #source: ContentSource;
  readonly #opened: (() => AsyncIterable<Uint8Array>)[] = [];
  /** Folder for what servers have sent. */
  #folder: string | undefined;
  readonly #parent: string;

  constructor(source: ContentSource, parent: string) {
    this.#source = source;
    this.#parent = parent;
  }

  [Symbol.dispose](): void {
    if (this.#folder !== undefined) rmSync(this.#folder, { recursive: true, force: true });
  }

  open({ source = "" }: Resource): AsyncIterable<Uint8Array> {
    const open = this.#opened[Number(source)];
    if (open === undefined) throw new Error(`no content is staged as ${source}`);
    return open();
  }

  /** Reads what resources refer to, as one content. */
  async stage(resources: readonly Resource[]): Promise<StagedContent> {
    if (resources.every(isEmbedded)) return this.stageBytes(await this.read(resources));
    this.#folder ??= mkdtempSync(join(this.#parent, "ignition-"));
    const path = join(this.#folder, String(this.#opened.length));
    const hash = createHash("sha256");
    await pipeline(
      this.#read(resources),
      async function* (pieces: AsyncIterable<Uint8Array>) {
        for await (const piece of pieces) {
          hash.update(piece);
          yield piece;
        }
      },
      createWriteStream(path, { mode: 0o600 }),
    );
    const resource = this.#add(() => createReadStream(path) as AsyncIterable<Uint8Array>);
    return { resource, sha256: hash.digest("hex"), text: undefined };
  }

  stageBytes(bytes: Uint8Array): StagedContent {
    const resource = this.#add(async function* () {
      yield await Promise.resolve(bytes);
    });
    return { resource, sha256: createHash("sha256").update(bytes).digest("hex"), text: textOf(bytes) };
  }

  /** Returns a content that is read only when it is written. */
  stageLater(resources: readonly Resource[]): Resource {
    return this.#add(() => this.#read(resources));
  }

  async read(resources: readonly Resource[]): Promise<Buffer> {
    return Buffer.concat(await Array.fromAsync(this.#read(resources)));
  }

  async *#read(resources: readonly Resource[]): AsyncGenerator<Uint8Array> {
    for (const resource of resources) yield* this.#source.open(resource);
  }

  #add(open: () => AsyncIterable<Uint8Array>): Resource {
    return complete(RESOURCE, { source: String(this.#opened.push(open) - 1) });
  }
}

export const isEmbedded = ({ source = "" }: Resource): boolean => source === "" || source.startsWith("data:");

/** Returns a short text, and undefined for other content. */
export function textOf(bytes: Uint8Array): string | undefined {
  if (bytes.length > TEXT_BYTES_MAX || bytes.includes(0)) return undefined;
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    return undefined;
  }
}
