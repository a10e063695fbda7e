// Lists or sends single files of an old copy, in the same form as restic does for a snapshot. The service has chosen
// the names, so the files are read through a view, on which the kernel follows no symbolic link.
import { createReadStream, type Stats } from "node:fs";
import { lstat, readdir } from "node:fs/promises";
import { basename, dirname, relative, resolve } from "node:path";
import { pipeline } from "node:stream/promises";
import { runTar } from "../archive/tar.ts";
import type { FileEntry, TaskResult, Tasks } from "../core/index.ts";
import { openOldCopy, statInView } from "../files/old-copies.ts";
import type { Work } from "../worker/work.ts";
import { answerFileRequest, type FileSource } from "./file-request.ts";
import { holdSession } from "./listener.ts";

/** Like restic, tar stores each hard link as a file. It reads the names of the members from its input. */
const TAR_FLAGS = ["--create", "--format=posix", "--hard-dereference", "--no-recursion", "--null", "--files-from=-"];

export async function browseOldCopy({ volume, copy }: Tasks["browse-copy"], work: Work): Promise<TaskResult> {
  await using stack = new AsyncDisposableStack();
  const view = await openOldCopy(stack, volume, copy, work);
  await holdSession(work, (session) => answerFileRequest(session, readDirectory(view.path)));
  return {};
}

function readDirectory(top: string): FileSource {
  return {
    async find(path, visit) {
      const file = resolve(top, `.${path}`);
      const stats = await statInView(file);
      if (stats === undefined) return undefined;
      if (visit !== undefined && stats.isDirectory())
        for await (const child of listChildren(Buffer.from(file)))
          await visit(describeEntry(child.name.toString(), child.stats));
      return describeEntry(basename(file), stats);
    },
    async read(path, consume) {
      const file = resolve(top, `.${path}`);
      if ((await lstat(file)).isFile()) return await consume(createReadStream(file));
      // As in a snapshot, the name of each member begins with the name of the volume.
      const members = listMembers(Buffer.from(file), Buffer.from(relative(dirname(top), file)));
      await runTar([`--directory=${dirname(top)}`, ...TAR_FLAGS], async (stdin, stdout) => {
        await Promise.all([pipeline(members, stdin), consume(stdout)]);
      });
    },
  };
}

const joinBytes = (directory: Buffer, name: Buffer) => Buffer.concat([directory, Buffer.from("/"), name]);

/** Yields the entries of a directory in restic's order. Names stay bytes, because they need not be valid UTF-8. */
async function* listChildren(directory: Buffer): AsyncGenerator<{ name: Buffer; stats: Stats }> {
  const names = await readdir(directory, "buffer");
  names.sort((a, b) => a.compare(b));
  for (const name of names) yield { name, stats: await lstat(joinBytes(directory, name)) };
}

/** Yields the null-terminated names of the files, directories and symbolic links below a directory. */
async function* listMembers(directory: Buffer, prefix: Buffer): AsyncGenerator<Buffer> {
  for await (const { name, stats } of listChildren(directory)) {
    if (!stats.isFile() && !stats.isDirectory() && !stats.isSymbolicLink()) continue;
    const member = joinBytes(prefix, name);
    yield Buffer.concat([member, Buffer.from("\0")]);
    if (stats.isDirectory()) yield* listMembers(joinBytes(directory, name), member);
  }
}

function describeEntry(name: string, stats: Stats): FileEntry {
  const sizeBytes = stats.isFile() ? stats.size : 0;
  return { name, type: nameType(stats), sizeBytes, modifiedMs: Math.floor(stats.mtimeMs) };
}

/** Returns restic's word for the type of a file. */
function nameType(stats: Stats): string {
  if (stats.isFile()) return "file";
  if (stats.isDirectory()) return "dir";
  if (stats.isSymbolicLink()) return "symlink";
  if (stats.isFIFO()) return "fifo";
  if (stats.isSocket()) return "socket";
  return stats.isCharacterDevice() ? "chardev" : "dev";
}
