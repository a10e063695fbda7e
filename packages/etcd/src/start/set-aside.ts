import { mkdir, rename, rmdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { syncPath } from "@keelson/host/files";
import { listOptional } from "@keelson/host/optional";
import { freeName } from "../upstream/data-dir-content.ts";

/** File that keeps upstream etcd from starting, since it first creates a directory of this name. */
const GUARD = "snap";
const GUARD_TEXT = `The data of this etcd member is in member/db, in another format than upstream etcd's.
This file keeps upstream etcd from starting here with an empty store.

To go back to upstream etcd with the data of today, stop this etcd and run, with upstream's etcdutl for the second command:

  etcdutl export backup.db --data-dir DATA-DIR
  etcdutl snapshot restore backup.db --data-dir NEW-DATA-DIR

If there is a directory member/upstream, it holds the data from before the migration:

  mv DATA-DIR/member DATA-DIR/member.new && mv DATA-DIR/member.new/upstream DATA-DIR/member
`;

/** Moves upstream's files in `member/` to `member/upstream`, and returns that path. Mount points stay. */
export async function setUpstreamAside(member: string): Promise<string | undefined> {
  const names = (await listOptional(member)).filter((name) => /^(snap|wal)/.test(name));
  if (names.length === 0) return undefined;
  const kept = await freeName(join(member, "upstream"));
  await mkdir(kept, { mode: 0o700 });
  let moved = 0;
  for (const name of names) {
    try {
      await rename(join(member, name), join(kept, name));
      moved++;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EBUSY") throw error;
    }
  }
  if (moved === 0) {
    await rmdir(kept);
    return undefined;
  }
  await syncPath(kept);
  await syncPath(member);
  return kept;
}

/** Creates the file that makes upstream etcd refuse this directory, unless the name exists. */
export async function guardFromUpstream(member: string): Promise<void> {
  await writeFile(join(member, GUARD), GUARD_TEXT, { flag: "wx", mode: 0o644 }).catch(
    (error: NodeJS.ErrnoException) => {
      if (error.code !== "EEXIST") throw error;
    },
  );
}
