// Tests backups on a machine that has no room to restore them.
import type { TaskResult, Tasks } from "../core/index.ts";
import { describeNewestOfSeries } from "../log/series.ts";
import type { Work } from "../worker/work.ts";
import { reachSource } from "./repositories.ts";
import { runRestic } from "./run.ts";
import { countFiles, findCopies } from "./snapshots.ts";

const DISCARD_OUTPUT = ["sh", "-c", 'exec "$@" >/dev/null', "sh"];

export async function verifySnapshots({ snapshots }: Tasks["verify"], work: Work): Promise<TaskResult> {
  for (const stored of snapshots) {
    const repository = await reachSource(stored.source, stored.repository, work);
    const { snapshot, files, sizeBytes } = (await describeNewestOfSeries(repository, stored.series, work)) ?? stored;
    const [id = snapshot] = await findCopies(repository, [snapshot], work);
    const found = await countFiles(repository, id, work);
    if (found.files !== files || found.sizeBytes !== sizeBytes)
      throw new Error(
        `the snapshot ${snapshot.slice(0, 8)} in ${repository.label} should contain ${files} files with ${sizeBytes} bytes, but has ${found.files} files with ${found.sizeBytes} bytes`,
      );
    // restic compares each piece with its hash. `restic check` would also read the data of other snapshots, and fail for their damage.
    await runRestic(repository, ["dump", "--no-lock", "--", id, "/"], work, {
      wrapper: DISCARD_OUTPUT,
      activity: "reading",
      totalBytes: sizeBytes,
    });
  }
  return {};
}
