import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { encodeTarHeader, type TarHeader } from "@keelson/oci";
import { tempDir } from "@keelson/testkit";
import { beforeEach, describe, expect, it } from "vitest";
import { nameSource, packFiles, unpackFiles } from "../src/copy/index.ts";

let root = "";
let warnings: string[] = [];
const warn = (message: string) => void warnings.push(message);
const sh = (script: string, input?: Uint8Array) =>
  execFileSync("sh", ["-ec", script], { cwd: root, input, encoding: "latin1" }).trimEnd();
const list = (directory: string) => sh(`cd ${directory}; find . -mindepth 1 -printf '%P:%y\\n' | sort | xargs`);
const pack = (source: string, followsLink = false) => packFiles(`${root}/${source}`, { followsLink, warn });
const copy = (source: string, destination: string, followsLink = false) =>
  unpackFiles(pack(source, followsLink), `${root}/${destination}`, { source: nameSource(source), warn });

beforeEach(async () => {
  const directory = await tempDir("copy");
  [root, warnings] = [directory.path, []];
  sh("mkdir -p src/sub to/dir outside; echo new >src/a; ln -s a src/link; echo old >to/file; echo secret >outside/key");
  return () => directory[Symbol.asyncDispose]();
});

describe("the rules of docker cp", () => {
  it.each([
    ["src/a", "to/new", "dir:d file:f new:f"],
    ["src/a", "to/file", "dir:d file:f"],
    ["src/a", "to/dir", "dir/a:f dir:d file:f"],
    ["src/link", "to/new", "dir:d file:f new:l"],
    ["src", "to/new", "dir:d file:f new/a:f new/link:l new/sub:d new:d"],
    ["src/.", "to/new/", "dir:d file:f new/a:f new/link:l new/sub:d new:d"],
    ["src/", "to/dir", "dir/src/a:f dir/src/link:l dir/src/sub:d dir/src:d dir:d file:f"],
    ["src/.", "to/dir", "dir/a:f dir/link:l dir/sub:d dir:d file:f"],
  ])("copy %s to %s", async (source, destination, expected) => {
    await copy(source, destination);
    expect(list("to").split(" ").sort()).toEqual(expected.split(" ").sort());
  });

  it.each([
    ["src/a", "to/new/", "does not exist"],
    ["src", "to/missing/new", "does not exist"],
    ["src", "to/file", "cannot copy a directory to the file"],
    ["src/nothing", "to", "no such file or directory"],
  ])("refuse %s to %s", async (source, destination, reason) => {
    await expect(copy(source, destination)).rejects.toThrow(reason);
    expect(list("to")).toBe("dir:d file:f");
  });

  it("follow a link at the source on request, and one at the destination always", async () => {
    sh("ln -s file to/alias");
    await copy("src/link", "to/alias", true);
    expect(sh("readlink to/alias; cat to/file")).toBe("file\nnew");
  });
});

describe("an archive", () => {
  const AWKWARD = `cd src; long=$(printf %0200d 7); mkdir $long; head -c 700000 /dev/urandom >$long/$long; ln $long/$long hard; ln -s $long/$long soft
    touch "$(printf 'caf\\351\\nline')"; chmod 640 a; touch -d 1965-01-01 a; echo x >sub/x; chmod 555 sub`;
  const describeTree = (path: string) =>
    sh(
      `cd ${path}; find . -printf '%p %y %m %n %l %Ts\\n' | sort; find . -type f -exec md5sum {} + | sort; chmod 755 sub`,
    );

  it("is read by GNU tar", () => {
    sh(AWKWARD);
    sh("tar -xpf - -C to --delay-directory-restore 2>/dev/null", Buffer.concat([...pack("src")]));
    expect(describeTree("to/src")).toBe(describeTree("src"));
  });

  it("of GNU tar is read", async () => {
    sh(`(${AWKWARD}); tar -cf src.tar src`);
    await unpackFiles([readFileSync(`${root}/src.tar`)], `${root}/to`, { warn });
    expect(describeTree("to/src")).toBe(describeTree("src"));
  });

  it("that is cut off leaves the earlier file, and no draft", async () => {
    const start = Buffer.concat([...pack("src/a")]).subarray(0, 514);
    await expect(unpackFiles([start], `${root}/to/file`, { source: "a", warn })).rejects.toThrow("incomplete");
    expect([list("to"), sh("cat to/file")]).toEqual(["dir:d file:f", "old"]);
  });

  it("brings no pipe and no setuid", async () => {
    sh("mkfifo src/pipe; chmod 6755 src/a; tar -cf src.tar src");
    await copy("src", "to/own");
    await unpackFiles([readFileSync(`${root}/src.tar`)], `${root}/to`, { warn });
    expect(sh("stat -c %a to/own/a to/src/a; find to -type p")).toBe("755\n755");
    expect(warnings).toHaveLength(2);
  });
});

describe("a sender that is not trusted", () => {
  type Entry = readonly [name: string, kind: TarHeader["kind"], linkName?: string];
  const receive = (entries: readonly Entry[]) => {
    const all: Entry[] = [["src", "directory"], ...entries];
    const blocks = all.map(([name, kind, linkName]) =>
      encodeTarHeader({ name, kind, linkName, mode: 0o777, uid: 0, gid: 0, mtimeSeconds: 0 }),
    );
    return unpackFiles([...blocks, new Uint8Array(1_024)], `${root}/to`, { source: "src", warn });
  };
  const LINK: Entry = ["src/out", "symlink", "../../outside"];
  const inspect = () => sh("stat -c '%a %h %Y' outside outside/*; cat outside/key to/file");

  it.each<[string, Entry[]]>([
    ["a sibling of the source", [["file", "file"]]],
    ["a path with ..", [["src/../../outside/key", "file"]]],
    ["an absolute path", [["/file", "file"]]],
    ["a path through its link", [LINK, ["src/out/key", "file"]]],
    ["a directory in place of its link", [LINK, ["src/out", "directory"]]],
    ["a link in place of its directory", [["src/out", "directory"], LINK]],
    ["a hard link with ..", [["src/hard", "hardlink", "../outside/key"]]],
    ["a hard link to a sibling", [["src/hard", "hardlink", "file"]]],
    ["a hard link through its link", [LINK, ["src/hard", "hardlink", "src/out/key"]]],
  ])("cannot send %s", async (_, entries) => {
    const before = inspect();
    await expect(receive(entries)).rejects.toThrow(/leads outside|cannot replace/);
    expect(inspect()).toBe(before);
  });

  it("replaces links instead of writing through them", async () => {
    sh("mkdir to/src; ln outside/key to/src/hard; ln -s ../../outside/key to/src/soft");
    await receive([
      ["src/hard", "file"],
      ["src/soft", "file"],
    ]);
    expect([sh("cat outside/key"), list("to/src"), readdirSync(`${root}/outside`)]).toEqual([
      "secret",
      "hard:f soft:f",
      ["key"],
    ]);
  });
});

it("does not replace a file that is mounted on its own", async () => {
  const isMountPoint = (path: Buffer) => path.toString().endsWith("/to/file");
  const copying = unpackFiles(pack("src/a"), `${root}/to/file`, { source: "a", isMountPoint, warn });
  await expect(copying).rejects.toThrow("is mounted on its own");
  expect([sh("cat to/file"), list("to")]).toEqual(["old", "dir:d file:f"]);
});
