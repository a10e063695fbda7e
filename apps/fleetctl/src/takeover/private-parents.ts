// A directory often has no protection of its own, because other accounts cannot enter one above it.
import { posix } from "node:path";
import { quoteShellWord } from "@keelson/types";
import { type Computer, THIS_MACHINE } from "./computer.ts";
import { findStore } from "./disks.ts";
import type { Findings } from "./findings.ts";
import { isOfCluster } from "./matching.ts";
import { probe } from "./paths.ts";
import type { Comparison } from "./situation.ts";
import type { Copy } from "./transfer.ts";

/** Prints $1 and the directories above it, as far as they exist and keep other accounts out. */
const LIST_CLOSED = `path=$1
while [ -n "$path" ]; do
  [ ! -d "$path" ] || find -H "$path" -maxdepth 0 ! -perm -o=x -print0
  path=\${path%/*}
done`;

async function listClosed(computer: Computer, path: string): Promise<string[]> {
  const output = await computer.run(LIST_CLOSED, [path]);
  return output.split("\0").filter((one) => one !== "");
}

/** Refuses a copy from another server that this machine's accounts could reach, although those there could not. */
export async function checkPrivateParents({ site }: Comparison, copy: Copy, findings: Findings): Promise<void> {
  const { name, from, to } = copy;
  const isHostPath = name.startsWith("/") && !isOfCluster(to) && findStore(to) === undefined;
  if (site.address === undefined || !isHostPath) return;
  const closed = await listClosed(site.docker, from);
  // The copy has the mode of its original.
  if (closed.length === 0 || closed.includes(from)) return;
  const parent = posix.dirname(to);
  if ((await listClosed(THIS_MACHINE, parent)).length > 0) return;
  // If both sides have the same path, the copy creates the missing directories with their modes.
  if (from === to) for (const path of closed) if ((await probe(THIS_MACHINE, path)).kind === "missing") return;
  findings.refuse(
    `${closed[0]} keeps the accounts of ${site.docker.name} away from ${name}, but nothing would do so here. Close a directory above it, for example with: install -d -m 750 ${quoteShellWord(parent)}. Or close ${name} itself there`,
  );
}
