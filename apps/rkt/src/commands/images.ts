import { stat } from "node:fs/promises";
import { formatAgo, tabTable } from "@keelson/cli";
import { ignoreMissing } from "@keelson/host/optional";
import { type ImageProgress, podImages, type StoredImage } from "@keelson/images";
import { type PodRequest, pullSecurity } from "@keelson/pods";
import { CommandError, type Context } from "../io.ts";
import { isTerminal, STDIN } from "../streams.ts";
import { each } from "./each.ts";
import { checkFormat, toJson } from "./format.ts";
import type { ListOptions } from "./inspect.ts";

/** Options of `rkt fetch`. */
export interface FetchOptions {
  readonly isFull: boolean;
  readonly insecure: PodRequest["insecure"];
  readonly pullPolicy: PodRequest["pullPolicy"];
  /** Name that the image gets, in addition to that in its registry or archive. */
  readonly name?: string;
}

/** `rkt fetch IMAGE…`: prints each image's id. An image is a name, or the path of an OCI layout or of an archive. */
export async function fetchImages(context: Context, words: readonly string[], options: FetchOptions): Promise<number> {
  if (words.length === 0)
    throw new CommandError("give the images to fetch, as in: rkt fetch docker://registry.example/web:1");
  const store = await context.images();
  for (const word of words) {
    const request = { signal: context.io.signal, onProgress: progress(context, word) };
    const path = localPath(word);
    if (path !== undefined) {
      if (path === "-" && isTerminal(STDIN))
        throw new CommandError(
          "the standard input is a terminal: pass an archive, as in: docker save web | rkt fetch -",
        );
      const isDirectory = path === "-" ? false : (await stat(path).catch(ignoreMissing))?.isDirectory();
      if (isDirectory === undefined) throw new CommandError(`${path} does not exist`);
      const named = { ...request, ...(options.name === undefined ? {} : { name: options.name }) };
      const images = isDirectory ? await store.importLayout(path, named) : await store.importArchive(path, named);
      for (const image of images) context.io.out(`${idOf(image, options.isFull)}\n`);
      continue;
    }
    const { pullPolicy } = options;
    const isPulled = pullPolicy === "update" || pullPolicy === "always";
    const here = isPulled ? undefined : await podImages(store).get(word);
    if (here === undefined && pullPolicy === "never")
      throw new CommandError(`the image ${word} is not here, and --pull-policy=never does not fetch it`);
    const image = here ?? (await store.pull(word, { ...request, ...pullSecurity(options.insecure) }));
    if (options.name !== undefined) await store.tag(image.id, options.name);
    context.io.out(`${idOf(image, options.isFull)}\n`);
  }
  return 0;
}

/**
 * Returns the path of a local image (`/a/path`, `./a/path`, `oci:path`, `oci-archive:path`, `docker-archive:path`, or `-` for the
 * standard input), or undefined for a name.
 */
function localPath(word: string): string | undefined {
  const scheme = /^(?:oci|oci-archive|docker-archive|file):(?:\/\/)?(.+)$/.exec(word);
  if (scheme !== null) return scheme[1];
  return word === "-" || word.startsWith("/") || word.startsWith("./") || word.startsWith("../") ? word : undefined;
}

function idOf(image: StoredImage, isFull: boolean): string {
  return isFull ? image.id : image.id.slice(0, "sha256:".length + 32).replace(":", "-");
}

/** Returns a listener that prints a line for each layer, on terminals only. */
function progress(context: Context, name: string): (event: ImageProgress) => void {
  if (!context.io.isWatched) return () => {};
  const short = (digest: string) => digest.slice(7, 19);
  return (event) => {
    if (event.kind === "resolved") context.io.err(`${name}: ${event.layers} layers, ${mebibytes(event.blobBytes)}`);
    else if (event.kind === "layer-exists") context.io.err(`  ${short(event.diffId)} exists`);
    else if (event.kind === "layer-done") context.io.err(`  ${short(event.diffId)} ${mebibytes(event.size)}`);
  };
}

/** `rkt image list`: one row for each name. */
export async function listImages(context: Context, options: ListOptions): Promise<number> {
  const images = await (await context.images()).list();
  const format = checkFormat(options.format);
  if (format !== undefined) {
    context.io.out(
      toJson(
        images.map(({ id, names, size, importedAt }) => ({ id, names, size, import_time: importedAt })),
        format,
      ),
    );
    return 0;
  }
  const rows = images.flatMap(({ id, names, size, importedAt }) =>
    (names.length === 0 ? ["<none>"] : names).map((name) => [
      options.isFull ? id : id.slice(0, 19).replace(":", "-"),
      name,
      mebibytes(size),
      options.isFull ? importedAt : formatAgo(context.io.nowMs() - Date.parse(importedAt)),
    ]),
  );
  context.io.out(tabTable([...(options.hasLegend ? [["ID", "NAME", "SIZE", "IMPORT TIME"]] : []), ...rows]));
  return 0;
}

/** Runs `rkt image rm IMAGE…`. */
export async function removeImages(context: Context, words: readonly string[]): Promise<number> {
  const texts = { command: "image rm", words: "images to remove, by id (or its beginning) or name" };
  return await each(context, words, texts, async (word) => {
    context.io.out(`${(await (await context.images()).remove(word)).id}\n`);
  });
}

/** `rkt image gc`: images that no pod needs and that were not used for a while. */
export async function collectImages(context: Context, graceMs: number, keep: readonly string[]): Promise<number> {
  const { removed, freedBytes } = await (await context.images()).gc({ graceMs, keep });
  for (const id of removed) context.io.err(`removed image ${id}`);
  context.io.err(`${removed.length} images removed, ${mebibytes(freedBytes)} freed`);
  return 0;
}

function mebibytes(bytes: number): string {
  return `${(bytes / 2 ** 20).toFixed(1)} MiB`;
}
