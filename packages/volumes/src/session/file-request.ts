// Answers a client that lists or reads files, wherever those are stored.
import { posix } from "node:path";
import { type FileEntry, FileRequest } from "../core/index.ts";
import type { Session } from "./listener.ts";

/** The files of one volume. A path is normalized, and `/` is the top of the volume. */
export interface FileSource {
  /** Returns what is at a path, if anything. It first visits the entries of a directory, if there is a visitor. */
  find(path: string, visit?: (entry: FileEntry) => Promise<void>): Promise<FileEntry | undefined>;
  /** Passes on the contents of a file, or a directory as a tar archive. */
  read(path: string, consume: (output: AsyncIterable<Buffer>) => Promise<void>): Promise<void>;
}

/** Returns the exit code for the client. */
export async function answerFileRequest({ request, send, warn }: Session, source: FileSource): Promise<number> {
  const { data } = FileRequest.safeParse(request);
  if (data === undefined) throw new Error("the client's first line needs a path");
  const refuse = (problem: string) => warn(`${data.path} ${problem}`).then(() => 1);
  const sendEntry = (entry: FileEntry) => send({ entry });
  const path = posix.resolve("/", data.path);
  const found = await source.find(path, data.wants === "list" ? sendEntry : undefined);
  if (found === undefined)
    return await refuse("is not in this backup. Paths begin at the top of the volume (see: fleetctl backup files)");
  if (data.wants === "list") {
    if (found.type !== "dir") await sendEntry(found);
    return 0;
  }
  if (found.type === "dir" && data.wants === "file")
    return await refuse("is a directory. To get it as a tar archive, redirect standard output.");
  if (found.type !== "dir" && found.type !== "file")
    return await refuse(found.type === "symlink" ? "is a symbolic link. Name its target." : "is not a regular file.");
  await source.read(path, async (output) => {
    for await (const bytes of output) await send({ stdout: bytes.toString("base64") });
  });
  return 0;
}
