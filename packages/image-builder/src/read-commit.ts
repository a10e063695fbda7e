import { loadCommit, loadDirTree, metadataString, type Repo } from "@keelson/ostree";
import { ImageBuildError } from "./errors.ts";

/**
 * Returns the checksum of a commit, given by branch, checksum or the start of a checksum, or undefined if there is none.
 * @throws {ImageBuildError} several commits begin with it
 */
export async function findCommit(repo: Repo, name: string): Promise<string | undefined> {
  const found = new Set<string>();
  // As with upstream, a branch comes first, and there is no minimum length.
  const checksum = await repo.resolve(name);
  if (checksum !== undefined) {
    if (await repo.has("commit", checksum)) found.add(checksum);
  } else if (/^[0-9a-f]+$/.test(name)) {
    for await (const object of repo.objects()) {
      if (object.type === "commit" && object.checksum.startsWith(name)) found.add(object.checksum);
    }
  }
  const [first, second] = found;
  if (second === undefined) return first;
  throw new ImageBuildError(`several commits of ${repo.path} begin with ${name}; use a longer checksum`, { name });
}

/** Returns the version in a commit's metadata. */
export async function versionOf(repo: Repo, commit: string): Promise<string | undefined> {
  return metadataString((await loadCommit(repo, commit)).metadata, "version");
}

/** Returns the files directly in a directory of a commit, such as `usr/etc`: their checksums by name. A missing directory is empty. */
export async function listFiles(repo: Repo, commit: string, directory: string): Promise<ReadonlyMap<string, string>> {
  let tree = await loadDirTree(repo, (await loadCommit(repo, commit)).rootTree);
  for (const name of directory.split("/")) {
    const next = tree.dirs.find(([dir]) => dir === name);
    if (next === undefined) return new Map();
    tree = await loadDirTree(repo, next[1]);
  }
  return new Map(tree.files);
}

/** Returns the text files of a directory in a commit, by name. `wanted` selects them. */
export async function readTexts(
  repo: Repo,
  commit: string,
  directory: string,
  wanted: (name: string) => boolean = () => true,
): Promise<Map<string, string>> {
  const texts = new Map<string, string>();
  for (const [name, checksum] of await listFiles(repo, commit, directory)) {
    if (!wanted(name)) continue;
    const chunks: Uint8Array[] = [];
    for await (const chunk of (await repo.readFile(checksum)).content()) chunks.push(chunk);
    texts.set(name, Buffer.concat(chunks).toString("utf8"));
  }
  return texts;
}
