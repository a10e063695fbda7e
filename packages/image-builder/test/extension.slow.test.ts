import { mkdir, readdir, readFile, stat, writeFile } from "node:fs/promises";
import { type TempDir, tempDir } from "@keelson/testkit";
import { describe, expect, it } from "vitest";
import { buildExtension } from "../src/extension.ts";
import { findProgram } from "../src/host.ts";
import { runTool } from "../src/run-tool.ts";

const fsck = findProgram("fsck.erofs");
if (fsck === undefined) process.stdout.write("skipped: extensions: apt-get install erofs-utils\n");

const elf = (machine: number) => Buffer.from(`\x7fELF${"\0".repeat(14)}${String.fromCharCode(machine)}\0`, "latin1");

/** Returns the names of the programs, which have the mode of a download with a strict umask. */
async function download(dir: TempDir, files: Readonly<Record<string, string | Buffer>>): Promise<string[]> {
  for (const [name, content] of Object.entries(files)) await writeFile(dir.join(name), content, { mode: 0o600 });
  return Object.keys(files).map((name) => dir.join(name));
}

describe.skipIf(fsck === undefined)("buildExtension", () => {
  it("puts programs and trees into /usr, and gives the same file each time", async () => {
    await using dir = await tempDir("extension");
    await mkdir(dir.join("more/usr/lib/systemd/system"), { recursive: true, mode: 0o700 });
    await download(dir, { "more/usr/lib/systemd/system/a.service": "[Unit]\n" });
    const sources = [...(await download(dir, { kubelet: elf(62), tool: "#!/bin/sh\n" })), dir.join("more")];
    await buildExtension(dir.join("k8s.raw"), sources);
    await runTool([fsck ?? "", `--extract=${dir.join("x")}`, "--preserve-perms", dir.join("k8s.raw")]);
    const modeOf = async (path: string) => ((await stat(dir.join("x", path))).mode & 0o777).toString(8);
    const paths = ["usr", "usr/bin/kubelet", "usr/bin/tool", "usr/lib/systemd/system/a.service"];
    expect(await Promise.all(paths.map(modeOf))).toEqual(["755", "755", "755", "644"]);
    expect(await readFile(dir.join("x/usr/lib/extension-release.d/extension-release.k8s"), "utf8")).toBe(
      "ID=_any\nARCHITECTURE=x86-64\nEXTENSION_RELOAD_MANAGER=1\n",
    );
    await buildExtension(dir.join("again/k8s.raw"), sources);
    expect(await readFile(dir.join("again/k8s.raw"))).toEqual(await readFile(dir.join("k8s.raw")));
  });

  it.each([
    [elf(183), "kubelet is for another CPU"],
    ["<?xml version='1.0'?><Error><Code>NoSuchKey</Code></Error>", "kubelet is a web page"],
    [Buffer.from([0x1f, 0x8b, 8]), "kubelet is an archive"],
    ["", "kubelet is not a program"],
  ])("refuses a wrong download, and leaves nothing (%#)", async (kubelet, message) => {
    await using dir = await tempDir("extension");
    await expect(buildExtension(dir.join("k.raw"), await download(dir, { kubelet }))).rejects.toThrow(message);
    expect(await readdir(dir.path)).toEqual(["kubelet"]);
  });

  it("refuses other names than NAME.raw, and directories without usr", async () => {
    await using dir = await tempDir("extension");
    const sources = await download(dir, { kubelet: elf(62) });
    await expect(buildExtension(dir.join("kubeadm"), sources)).rejects.toThrow("is named NAME.raw");
    await expect(buildExtension(dir.join("k.raw"), [dir.path])).rejects.toThrow("name their files");
    await expect(buildExtension(dir.join("k.raw"), [...sources, ...sources])).rejects.toThrow("two programs");
  });
});
