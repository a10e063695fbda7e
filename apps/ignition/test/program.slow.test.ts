import { readdir, readFile, writeFile } from "node:fs/promises";
import { fileURLToPath } from "node:url";
import { runProcess, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";

const PROGRAM = fileURLToPath(new URL("../src/main.ts", import.meta.url));
const MACHINE = `variant: fcos
version: 1.5.0
passwd: { users: [{ name: core, ssh_authorized_keys: [ssh-ed25519 AAAA me] }] }
storage: { files: [{ path: /etc/motd, contents: { local: motd } }] }
`;

const ignition = (args: readonly string[], options: { cwd: string; input?: string }) =>
  runProcess(process.execPath, [PROGRAM, ...args], options);

it("validates, explains and translates a configuration with local files", async () => {
  await using dir = await tempDir("ignition");
  await writeFile(dir.join("machine.bu"), MACHINE);
  await writeFile(dir.join("motd"), "hello\n");
  const run = (...args: string[]) => ignition(args, { cwd: dir.path });
  expect(await run("validate", "machine.bu")).toMatchObject({ code: 0, stdout: "", stderr: "" });
  expect((await run("explain", "machine.bu")).stdout).toBe('user core: 1 SSH key\nfile /etc/motd: "hello"\n');
  expect(await run("from-butane", "--files-dir", ".", "machine.bu", "-o", "machine.ign")).toMatchObject({ code: 0 });
  const translated = await readFile(dir.join("machine.ign"), "utf8");
  expect(JSON.parse(translated)).toMatchObject({
    ignition: { version: "3.4.0" },
    storage: { files: [{ contents: { source: "data:,hello%0A" } }] },
  });
  expect(await ignition(["validate"], { cwd: dir.path, input: translated })).toMatchObject({ code: 0, stderr: "" });
});

it("ends with 1 for a wrong configuration, for warnings with --strict, and for what Keelson refuses", async () => {
  await using dir = await tempDir("ignition-exit");
  const run = async (input: string, ...args: string[]) => {
    const { code, stderr } = await ignition(args, { cwd: dir.path, input });
    return [code, stderr];
  };
  const text = (rest: string) => `variant: fcos\nversion: 1.5.0\n${rest}\n`;
  expect(await run(text("storage: 5"), "validate")).toEqual([
    1,
    '<stdin>:3:10: error: expected keys with values, found "5" (storage)\n',
  ]);
  expect(await run(text("x: 1"), "from-butane", "--check")).toEqual([0, "<stdin>:3:1: warning: unused key x (x)\n"]);
  expect((await run(text("x: 1"), "from-butane", "--strict"))[0]).toBe(1);
  const layered = text("storage: { files: [{ path: /etc/yum.repos.d/a }] }");
  expect(await run(layered, "validate")).toEqual([
    0,
    expect.stringContaining("a Keelson machine does not start with it"),
  ]);
  expect(await run(layered, "explain")).toEqual([1, expect.stringContaining("there is no package manager")]);
  expect((await run("", "explode"))[0]).toBe(2);
});

it("runs single stages, and refuses those with kernel arguments", async () => {
  await using dir = await tempDir("ignition-stages");
  const input = `variant: fcos
version: 1.5.0
kernel_arguments: { should_exist: [quiet] }
storage: { files: [{ path: /etc/motd, contents: { inline: hello } }] }
`;
  const run = async (...args: string[]) =>
    await ignition(["apply", "--root", dir.path, "--config", "-", ...args], { cwd: dir.path, input });
  expect(await run("--stage", "fetch")).toMatchObject({ code: 0, stderr: "" });
  const refusal =
    "kernel arguments are in the boot entry, which a folder does not have: the machine sets them at its first boot. Run the other stages here (disks, mount, files, umount)\n";
  expect(await run()).toMatchObject({ code: 1, stderr: refusal });
  expect(await run("--stage", "kargs")).toMatchObject({ code: 1, stderr: refusal });
  expect(await readdir(dir.path)).toEqual([]);
  expect(await run("--stage", "files")).toMatchObject({ code: 0 });
  expect(await readFile(dir.join("etc/motd"), "utf8")).toBe("hello");
  expect(await run("--stage", "fetch-offline")).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("use fetch,"),
  });
});
