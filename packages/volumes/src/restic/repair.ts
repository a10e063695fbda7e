// restic never uploads data again that its index lists, so one damaged pack would spoil all later backups. A repair takes the damaged
// data out of the index. The next backup stores it again if the volume still has it, which also heals the earlier snapshots.
import { createHash } from "node:crypto";
import { createReadStream } from "node:fs";
import { rename } from "node:fs/promises";
import { join } from "node:path";
import { makeDirectories } from "@keelson/host/files";
import { ignoreMissing } from "@keelson/host/optional";
import { runShared } from "./off-site.ts";
import { listFiles } from "./paths.ts";
import { isDirectory, isFailure, isRecentRestic, makeScratch, type Repository, type ResticContext } from "./run.ts";

const activity = "checking the repository for damage";

/** Reads a whole repository, and repairs it as far as this machine's restic can. */
export async function repairRepository(repository: Repository, context: ResticContext): Promise<void> {
  const canSalvage = await isRecentRestic();
  const packs = new Set<string>();
  for (const type of isDirectory(repository) ? ["index", "snapshots", "data"] : []) {
    for await (const { name, path } of listDamaged(join(repository.url, type), context)) {
      if (type === "data" && canSalvage) packs.add(name);
      else await setAside(repository, path, `${type}-${name}`);
    }
  }
  await salvagePacks(repository, packs, context);
  // This drops the packs that are missing or cut short.
  await runShared(repository, canSalvage ? ["repair", "index"] : ["rebuild-index"], context, { activity });
  if (isDirectory(repository)) return;
  const remote = await findDamagedPacks(repository, context);
  if (canSalvage || remote.size === 0) return await salvagePacks(repository, remote, context);
  const files = [...remote].slice(0, 10).map((pack) => `data/${pack.slice(0, 2)}/${pack}`);
  throw new Error(
    `${repository.label}: the repository is damaged, and this version of restic cannot repair it. Move ${files.join(", ")} out of it, and run fleetctl backup run`,
  );
}

/** Keeps a damaged file where restic ignores it, because most of its content may still be readable. */
async function setAside({ url }: Repository, path: string, name: string): Promise<void> {
  await makeDirectories(join(url, "damaged"));
  await rename(path, join(url, "damaged", name));
}

async function salvagePacks(repository: Repository, packs: ReadonlySet<string>, context: ResticContext): Promise<void> {
  if (packs.size === 0) return;
  // restic leaves a copy of each pack in its working directory.
  await using scratch = await makeScratch(context);
  await runShared(repository, ["repair", "packs", ...packs], context, { activity, cwd: scratch.path });
}

async function findDamagedPacks(repository: Repository, context: ResticContext): Promise<Set<string>> {
  try {
    await runShared(repository, ["check", "--read-data"], context, { activity });
    return new Set();
  } catch (error) {
    if (!isFailure(error, "damaged")) throw error;
    const lines = error.printed.match(
      /restic repair packs.*|Pack ID does not match, want \w+|pack \w+ contains \d+ errors/g,
    );
    const named = lines?.join(" ").match(/\b[0-9a-f]{8,64}\b/g) ?? [];
    // restic 0.14 shortens the ids.
    const packs = new Set<string>();
    const onLine = (pack: string) => {
      if (named.some((id) => pack.startsWith(id))) packs.add(pack);
    };
    if (named.length > 0) await runShared(repository, ["list", "packs", "--no-lock"], context, { onLine });
    return packs;
  }
}

/** Yields the files whose content no longer matches their name. */
async function* listDamaged(directory: string, { signal, report }: ResticContext): ReturnType<typeof listFiles> {
  let doneBytes = 0;
  for await (const file of listFiles(directory)) {
    const hash = createHash("sha256");
    try {
      for await (const chunk of createReadStream(file.path, {
        signal,
        highWaterMark: 1 << 20,
      }) as AsyncIterable<Buffer>) {
        hash.update(chunk);
        doneBytes += chunk.length;
      }
    } catch (error) {
      ignoreMissing(error);
      continue;
    }
    report({ activity, doneBytes });
    if (hash.digest("hex") !== file.name) yield file;
  }
}
