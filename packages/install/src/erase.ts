import { SECTOR_BYTES } from "@keelson/boot/core";
import type { ChangedDisk } from "./contents.ts";
import type { Disk } from "./core/choice.ts";
import { writeAt } from "./extents.ts";
import { tool } from "./tool.ts";
import { openTarget, type Progress, zerosAtEnds } from "./write.ts";

/** Removes the boot code, the table and the signatures of a disk, so that nothing starts or assembles it. The data in between stays readable. */
export async function eraseDisk(
  { disk, regions, layout }: ChangedDisk & { readonly disk: Disk },
  { log }: Progress,
): Promise<void> {
  log(`erasing ${disk.path}`);
  {
    await using file = await openTarget({ target: disk.path, diskBytes: disk.bytes, layout });
    // The table is last, so that a second run still finds the partitions.
    for (const { offset, bytes } of regions.toReversed()) {
      for (const [at, zeros] of zerosAtEnds({ start: offset / SECTOR_BYTES, size: bytes / SECTOR_BYTES }))
        await writeAt(file, at, zeros);
      await file.sync();
    }
  }
  await tool(["blockdev", "--rereadpt", disk.path], { check: false });
}
