import { once } from "node:events";
import { stat } from "node:fs/promises";
import { basename, dirname } from "node:path";
import { addAbortSignal } from "node:stream";
import { finished } from "node:stream/promises";
import { abortable } from "@keelson/host/abortable";
import type { TaskResult, Tasks } from "../core/index.ts";
import { withConsistentCopy } from "../files/stage.ts";
import type { Work } from "../worker/work.ts";
import { type ArchiveClient, acceptClient } from "./listener.ts";
import { runTar } from "./tar.ts";

/** More than tar's end marker and padding. The odd size cuts the file inside a block, which every reader notices. */
const WITHHELD_BYTES = 70_001;

/** Sends a volume to a client. The end of the tar file follows only when the copy has proved consistent, so a failed export cannot be imported. */
export async function exportVolume(task: Tasks["export"], work: Work): Promise<TaskResult> {
  using stack = new DisposableStack();
  let complete: (() => Promise<number>) | undefined;
  const { pauseMs, inconsistencies } = await withConsistentCopy(task, work, async (volume, path) => {
    const members = await listMembers(path, basename(volume.path));
    complete = await sendArchive(members, stack.use(await acceptClient(work)), work);
  });
  const [inconsistency] = Object.values(inconsistencies);
  if (inconsistency !== undefined) throw new Error(`the archive would be inconsistent: ${inconsistency}`);
  return { pauseMs, sizeBytes: await complete?.() };
}

/** Returns tar's arguments for the contents of a directory, or for a single file under the volume's name. */
async function listMembers(path: string, name: string): Promise<string[]> {
  if ((await stat(path)).isDirectory()) return [`--directory=${path}`, "."];
  return [`--transform=s/.*/${name.replaceAll(/[\\&]/g, "_")}/`, `--directory=${dirname(path)}`, `./${basename(path)}`];
}

/** Sends all but the end of a tar file. Returns a function that sends the rest, and returns the size. */
async function sendArchive(
  members: readonly string[],
  { response, signal }: ArchiveClient,
  { report }: Work,
): Promise<() => Promise<number>> {
  let [withheld, doneBytes] = [Buffer.alloc(0), 0];
  await runTar(["--create", "--format=posix", "--sparse", "--sort=name", ...members], async (_, stdout) => {
    for await (const chunk of addAbortSignal(signal, stdout) as AsyncIterable<Buffer>) {
      const bytes = Buffer.concat([withheld, chunk]);
      withheld = bytes.subarray(-WITHHELD_BYTES);
      doneBytes += chunk.length;
      report({ activity: "sending", doneBytes });
      if (!response.write(bytes.subarray(0, -WITHHELD_BYTES))) await once(response, "drain", { signal });
    }
  }).catch((error: unknown) => {
    signal.throwIfAborted();
    throw error;
  });
  // The copy is checked and deleted now, which is no stall of the client.
  const { timeout = 0 } = response.socket ?? {};
  response.setTimeout(0);
  return async () => {
    await abortable(() => finished(response.setTimeout(timeout).end(withheld)), signal).catch((error: unknown) => {
      // The connection also closes after a complete response.
      if (!response.writableFinished) throw error;
    });
    return doneBytes;
  };
}
