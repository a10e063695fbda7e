// Cases for disks. Each runs in a machine, with empty disks of its own, and is verified by Debian's programs.
import { ATTEMPT_CASES } from "./attempt-cases.ts";
import type { DiskCase } from "./guest-tools.ts";
import { PARTITION_CASES } from "./partition-cases.ts";
import { VOLUME_CASES } from "./volume-cases.ts";

export const CASES: readonly DiskCase[] = [...PARTITION_CASES, ...VOLUME_CASES, ...ATTEMPT_CASES];

interface Image {
  readonly file: string;
  readonly device: string;
  readonly mib: number;
}

/** Returns the disks of a case. */
export function imagesOf(index: number): readonly Image[] {
  const first = CASES.slice(0, index).reduce((sum, { disks }) => sum + disks.length, 0);
  return (CASES[index]?.disks ?? []).map((mib, i) => {
    const letter = String.fromCharCode("a".charCodeAt(0) + first + i);
    return { file: `${letter}.img`, device: `/dev/ubd${letter}`, mib };
  });
}
