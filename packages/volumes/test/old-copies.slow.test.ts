// The tasks that read an old copy. They mount it, so they need root.
import { writeFile } from "node:fs/promises";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { FileRequest, Snapshot, Tasks, VolumeRef } from "../src/core/index.ts";
import { findCopy, findIncoming, readIncomingState } from "../src/files/layout.ts";
import { browse } from "./restic/browse.ts";
import { ResticLab } from "./restic/lab.ts";

const FILL = `mkdir -p db/empty db/sub/deep outside; echo secret >outside/f; cd db
  echo one >row; ln row sub/link; echo two >sub/deep/-n; echo x >$'sub/caf\\xe9\\n\\\\n'; mkfifo pipe
  ln -s "$PWD/../outside" out; ln -s sub in; truncate -s 8M sparse
  python3 -c 'import os; os.setxattr("row", "user.note", b"kept")'
  chown -hR 999:998 .; chmod 4755 row; chmod 750 .; find . -exec touch -h -d @1700000000.25 {} +`;

describe.skipIf(process.getuid?.() !== 0)("an old copy", () => {
  let lab: ResticLab;
  let volume: VolumeRef;
  let backup: Tasks["browse"];

  const describeOperation = () => ({ assignment: { operation: "op" }, operationDirectory: lab.dir.join("operation") });
  const describeTree = (path: string) => lab.sh(`cd ${path}; find . -printf '%p %y %m %U:%G %n %l %T@\\n' | sort`);

  /** Returns what a client gets. Of a tar archive, it returns the members and their contents. */
  async function ask(task: Tasks["browse"] | Tasks["browse-copy"], request: FileRequest) {
    const messages = await Array.fromAsync(browse(lab, task, request));
    const chunks = messages.map(({ stdout }) => stdout).filter((chunk) => chunk !== undefined);
    const output = Buffer.concat(chunks.map((chunk) => Buffer.from(chunk, "base64")));
    const others = messages.filter(({ entry, stderr, exitCode }) => (entry ?? stderr ?? exitCode) !== undefined);
    if (request.wants !== "file-or-archive") return { others, output: output.toString() };
    await writeFile(lab.dir.join("answer.tar"), output);
    // restic leaves out special files, except at the top of an archive.
    return { others, output: await lab.sh("tar -tf answer.tar --exclude=pipe; tar -xOf answer.tar | cksum") };
  }

  beforeAll(async () => {
    lab = await ResticLab.start();
    volume = { id: "db", path: lab.dir.join("db") };
    await lab.sh(FILL);
    await lab.run("server", { type: "open-repositories", repositories: ["db"] });
    const { snapshots } = await lab.run("server", { type: "backup", volumes: [volume], users: [], serverId: "server" });
    const stored = snapshots?.["db"] as Snapshot;
    backup = { repository: "db", snapshot: stored.snapshot, source: { serverId: "server" } };
    await lab.run("worker", { type: "set-aside", volumes: [volume] });
  });
  afterAll(async () => await lab[Symbol.asyncDispose]());

  it("is cloned with all attributes, and stays unchanged", async () => {
    const oldCopy = findCopy("old", volume, "op");
    const before = await describeTree(oldCopy);
    const incoming = findIncoming(volume, describeOperation());
    for (let attempt = 0; attempt < 2; attempt++) {
      await lab.run("worker", { type: "clone-copy", volumes: [volume], copy: "op" });
      expect(await readIncomingState(volume, describeOperation())).toBe("sealed");
      expect(await describeTree(incoming)).toBe(before);
      const script = `stat -c %b sparse; python3 -c 'import os; print(os.getxattr("row", "user.note"))'; echo new >row`;
      expect(await lab.sh(`cd ${incoming}; ${script}`)).toBe("0\nb'kept'\n");
    }
    expect(await describeTree(oldCopy)).toBe(before);
  });

  it("provides a volume inside it, but not through a link", async () => {
    const clone = (inner: VolumeRef) => lab.run("worker", { type: "clone-copy", volumes: [volume, inner], copy: "op" });
    const inner = { id: "inner", path: `${volume.path}/sub/deep` };
    await clone(inner);
    expect(await lab.sh(`ls ${findIncoming(inner, describeOperation())}`)).toBe("-n\n");
    await expect(clone({ id: "inner", path: `${volume.path}/out/f` })).rejects.toThrow("does not contain");
    expect(await readIncomingState(volume, describeOperation())).toBeUndefined();
  });

  it("is reported when it is gone", async () => {
    await expect(lab.run("worker", { type: "clone-copy", volumes: [volume], copy: "x" })).rejects.toThrow("no longer");
    await expect(ask({ volume, copy: "x" }, { wants: "list", path: "" })).rejects.toThrow("no longer");
  });

  it.each<[FileRequest["wants"], string]>([
    ["list", ""],
    ["list", "row"],
    ["list", "out"],
    ["list", "out/f"],
    ["file", "../sub/./deep/-n"],
    ["file", "sub"],
    ["file", "out"],
    ["file", "out/f"],
    ["file", "in/link"],
    ["file", "../../outside/f"],
    ["file", "row/x"],
    ["file", "pipe"],
    ["file-or-archive", "/"],
    ["file-or-archive", "sub/deep"],
    ["file-or-archive", "empty"],
  ])("answers the request %s for %j like a backup", async (wants, path) => {
    expect(await ask({ volume, copy: "op" }, { wants, path })).toEqual(await ask(backup, { wants, path }));
  });

  it("may be a single file, whose rename does not count as a change", async () => {
    const file = { id: "file", path: lab.dir.join("file") };
    await lab.sh("echo text >file; touch -d @1700000000 file");
    await lab.run("worker", { type: "set-aside", volumes: [file] });
    const measured = await lab.run("worker", { type: "check-copy", volumes: [file], copy: "op", isMeasuring: true });
    expect(measured).toEqual({ changedMs: { file: 1_700_000_000_000 } });
    expect((await ask({ volume: file, copy: "op" }, { wants: "file", path: "" })).output).toBe("text\n");
    await lab.run("worker", { type: "clone-copy", volumes: [file], copy: "op" });
    expect(await lab.sh(`cat ${findIncoming(file, describeOperation())}`)).toBe("text\n");
  });

  it("reports the latest ctime of its files, whatever their mtimes are", async () => {
    const printed = await lab.sh(
      `cd ${findCopy("old", volume, "op")}; chmod 600 sub/deep/-n; stat -c %.3Z sub/deep/-n`,
    );
    const measured = await lab.run("worker", { type: "check-copy", volumes: [volume], copy: "op", isMeasuring: true });
    expect(measured.changedMs?.["db"]).toBeCloseTo(1_000 * Number(printed), -1);
  });
});
