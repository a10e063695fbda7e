import { chmod, copyFile, mkdir, mkdtemp, open, readdir, rename, rm, stat, writeFile } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import { ignoreMissing } from "@keelson/host/optional";
import type { Repo } from "@keelson/ostree";
import { HostToolsError, ImageBuildError } from "./errors.ts";
import { findProgram } from "./host.ts";
import { listFiles } from "./read-commit.ts";
import { runTool } from "./run-tool.ts";

/** Directory of the extensions that come with a version, without the first slash. A machine uses those to which `/etc/extensions` has a link. */
export const EXTENSIONS_DIRECTORY = "usr/share/keelson/extensions";

const ELF_MACHINE_AMD64 = 62;
/** With a fixed id and time, the same files give the same extension, and an update does not download it again. */
const REPRODUCIBLE = ["-T0", "-U6b65656c-736f-4e00-8000-000000000000", "--all-root", "-x-1"];

/** Returns the name of an extension, which systemd takes from its file. @throws {ImageBuildError} */
export function extensionName(file: string): string {
  const name = /^([A-Za-z0-9][\w.+-]*)\.raw$/.exec(basename(file))?.[1];
  if (name !== undefined) return name;
  throw new ImageBuildError(`${file}: the file of an extension is named NAME.raw, such as kubernetes.raw`);
}

/**
 * Builds an extension for systemd-sysext(8), an EROFS file. Each source is a program, which goes to /usr/bin, or a directory with `usr` in it.
 * @throws {ImageBuildError | HostToolsError} before the output is changed
 */
export async function buildExtension(output: string, sources: readonly string[]): Promise<void> {
  const name = extensionName(output);
  const mkfs = findProgram("mkfs.erofs");
  if (mkfs === undefined) throw new HostToolsError("mkfs.erofs not found: apt-get install erofs-utils");
  await mkdir(dirname(resolve(output)), { recursive: true });
  const work = await mkdtemp(`${resolve(output)}.work-`);
  try {
    const tree = join(work, "tree");
    await mkdir(tree);
    for (const source of sources) {
      const found = await stat(source).catch(ignoreMissing);
      if (found === undefined) throw new ImageBuildError(`${source} does not exist`);
      await (found.isDirectory() ? addTree : addProgram)(source, tree);
    }
    await writeRelease(name, tree);
    // The directories lie over those of the machine, and give them their mode.
    await runTool(["chmod", "-R", "u+w,a+rX,go-w", tree]);
    await runTool([mkfs, "--quiet", "-zlz4hc", ...REPRODUCIBLE, join(work, "image"), tree]);
    await rename(join(work, "image"), output);
  } finally {
    await rm(work, { recursive: true, force: true });
  }
}

async function addProgram(source: string, tree: string): Promise<void> {
  const problem = await whyNoProgram(source);
  if (problem !== undefined) throw new ImageBuildError(`${source} ${problem}`);
  const target = join(tree, "usr/bin", basename(source));
  await mkdir(dirname(target), { recursive: true });
  if ((await readdir(dirname(target))).includes(basename(source)))
    throw new ImageBuildError(`${source}: two programs have this name`);
  await copyFile(source, target);
  // A download is not executable.
  await chmod(target, 0o755);
}

async function whyNoProgram(path: string): Promise<string | undefined> {
  await using file = await open(path);
  const { buffer } = await file.read(Buffer.alloc(20), 0, 20, 0);
  const start = buffer.toString("latin1");
  if (start.startsWith("#!")) return undefined;
  if (start.startsWith("\x7fELF"))
    return buffer.readUInt16LE(18) === ELF_MACHINE_AMD64 ? undefined : "is for another CPU: get the one for amd64";
  if (start.startsWith("\x1f\x8b")) return "is an archive: unpack it, and name the programs in it";
  if (/^\s*</.test(start)) return "is a web page, probably the error of a download: check its URL";
  return "is not a program for Linux. Other files come in a directory, below usr";
}

async function addTree(source: string, tree: string): Promise<void> {
  if ((await readdir(source)).join() !== "usr") {
    throw new ImageBuildError(
      `${source} must have only a directory usr, since an extension adds to /usr. For programs, name their files: ${join(source, "*")}`,
    );
  }
  await runTool(["cp", "-RH", "--preserve=mode", "--no-target-directory", resolve(source, "usr"), join(tree, "usr")]);
}

async function writeRelease(name: string, tree: string): Promise<void> {
  const directory = join(tree, "usr/lib/extension-release.d");
  await mkdir(directory, { recursive: true });
  const hasUnits = (await readdir(dirname(directory))).includes("systemd");
  // `_any`, since systemd would otherwise refuse it after each update of the OS.
  const lines = ["ID=_any", "ARCHITECTURE=x86-64", ...(hasUnits ? ["EXTENSION_RELOAD_MANAGER=1"] : [])];
  await writeFile(join(directory, `extension-release.${name}`), `${lines.join("\n")}\n`);
}

/** Checks the files of `--extension`, and returns their absolute paths. @throws {ImageBuildError} */
export async function findExtensions(files: readonly string[]): Promise<string[]> {
  const names = files.map(extensionName);
  for (const [i, file] of files.entries()) {
    if (names.indexOf(extensionName(file)) !== i)
      throw new ImageBuildError(`--extension: two files are named ${basename(file)}`);
    if ((await stat(file).catch(ignoreMissing))?.isFile() !== true)
      throw new ImageBuildError(`--extension ${file}: no such file; osctl extension build makes one`);
  }
  return files.map((file) => resolve(file));
}

/** Returns the names of the extensions that come with a commit. */
export async function extensionsOf(repo: Repo, commit: string): Promise<string[]> {
  return [...(await listFiles(repo, commit, EXTENSIONS_DIRECTORY)).keys()].map((file) => basename(file, ".raw"));
}

/** Checks that a new version has the extensions of the one before it, other than those in `dropped`. @throws {ImageBuildError} */
export function checkExtensions(
  version: string,
  names: readonly string[],
  before: readonly string[],
  dropped: readonly string[],
): void {
  const lost = before.find((name) => !names.includes(name) && !dropped.includes(name));
  if (lost === undefined) return;
  throw new ImageBuildError(
    `${version} lacks the extension ${lost} of the version before it: add --extension ${lost}.raw, or --drop-extension ${lost}`,
    { version },
  );
}
