// Lists or sends single files of a snapshot. They go straight from the repository to the client, and need no disk space.
import { posix } from "node:path";
import { linesOf } from "@keelson/host/lines";
import { parseJsonObject } from "@keelson/types";
import * as z from "zod";
import type { FileEntry, TaskResult, Tasks } from "../core/index.ts";
import { reachSource } from "../restic/repositories.ts";
import { runRestic } from "../restic/run.ts";
import { findCopies } from "../restic/snapshots.ts";
import type { Work } from "../worker/work.ts";
import { answerFileRequest, type FileSource } from "./file-request.ts";
import { holdSession } from "./listener.ts";

/** A line of `restic ls --json`. */
const StoredFile = z.object({
  name: z.string(),
  type: z.string(),
  path: z.string(),
  size: z.number().default(0),
  mtime: z.string(),
});
type StoredFile = z.infer<typeof StoredFile>;

/** Runs a command of restic on a path of the snapshot. */
type Reader = (
  command: readonly string[],
  path: string,
  consume: (output: AsyncIterable<Buffer>) => Promise<void>,
) => Promise<void>;

export async function browseSnapshot(
  { repository: name, snapshot, source }: Tasks["browse"],
  work: Work,
): Promise<TaskResult> {
  const repository = await reachSource(source, name, work);
  const ids = "location" in source ? await findCopies(repository, [snapshot], work) : [snapshot];
  await holdSession(work, async (session) => {
    const context = { ...work, signal: session.signal };
    const read: Reader = (command, path, consume) =>
      runRestic(repository, [...command, "--no-lock", "--", ...ids, path], context, { consume });
    return await answerFileRequest(session, await readSnapshot(read));
  });
  return {};
}

async function readSnapshot(read: Reader): Promise<FileSource> {
  // The only top-level entry is the volume.
  let top = "";
  await listFiles(read, "/", async (file) => {
    top ||= file.path;
  });
  const locate = (path: string) => posix.resolve("/", top, `.${path}`);
  return {
    async find(path, visit) {
      const storedPath = locate(path);
      let found: FileEntry | undefined;
      await listFiles(read, storedPath, async (file) => {
        const entry = { name: file.name, type: file.type, sizeBytes: file.size, modifiedMs: Date.parse(file.mtime) };
        if (file.path === storedPath) found = entry;
        else await visit?.(entry);
      });
      return found;
    },
    read: (path, consume) => read(["dump"], locate(path), consume),
  };
}

/** Visits what is at a path, and the entries of a directory. */
function listFiles(read: Reader, path: string, visit: (file: StoredFile) => Promise<void>): Promise<void> {
  return read(["ls", "--json"], path, async (output) => {
    for await (const line of linesOf(output)) {
      const { data } = StoredFile.safeParse(parseJsonObject(line));
      if (data !== undefined) await visit(data);
    }
  });
}
