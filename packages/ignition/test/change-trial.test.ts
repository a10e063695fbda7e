import { chmodSync, existsSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { prepareChange, readConfig, superviseTrial } from "../src/index.ts";
import { readBackup, restoreFiles } from "../src/reconcile/backup.ts";
import { Trial } from "../src/reconcile/trial.ts";
import { Root } from "../src/stages/files/root.ts";
import { readFolder, writeFolder } from "./folder.ts";

const log = () => undefined;
const HOUR_MS = 3_600_000;
const FIRST = `{ files: [{ path: /etc/a, contents: { inline: one } }, { path: /srv/gone/b, contents: { inline: b } }],
  directories: [{ path: /srv/gone, mode: 0o750 }], links: [{ path: /etc/link, target: a }] }`;
const SECOND = `{ files: [{ path: /etc/a, mode: 0o600, contents: { inline: two } }, { path: /etc/new/c, contents: { inline: c } },
  { path: /etc/own, overwrite: true, contents: { inline: file } }], directories: [{ path: /etc/new }], links: [{ path: /etc/link, target: c }] }`;

async function change(root: string, storage: string, id?: string, timeoutMs = HOUR_MS, signal?: AbortSignal) {
  const { config } = readConfig(`variant: keelson\nversion: 1.0.0\nstorage: ${storage}`);
  using prepared = await prepareChange(config, { root, log });
  await prepared.apply(signal, id === undefined ? undefined : { id, timeoutMs });
}

/** Returns the files of a machine, without those of a boot and the copies of files that were changed by hand. */
const filesOf = (root: string) =>
  Object.entries(readFolder(root)).filter(([path]) => !/^(?:run|var\/lib\/ignition\/replaced)\//.test(path));
const supervise = (root: string) => superviseTrial(root, log, new AbortController().signal);

/** Returns a machine with the first configuration, of which somebody has changed a file. */
async function machine() {
  const dir = await tempDir("change-trial");
  writeFolder(dir.path, { "etc/own/kept": "kept" });
  await change(dir.path, FIRST);
  writeFileSync(dir.join("etc/a"), "by hand");
  chmodSync(dir.join("etc/a"), 0o640);
  return Object.assign(dir, { before: filesOf(dir.path), trial: new Trial(dir.path) });
}

it("restores files, links, directories and the record when the timeout ends", async () => {
  await using dir = await machine();
  await change(dir.path, SECOND, "x", 50);
  expect(readFolder(dir.path)).toMatchObject({ "etc/a": "two", "etc/own": "file" });
  await supervise(dir.path);
  expect(filesOf(dir.path)).toEqual(dir.before);
  expect(["etc/a", "srv/gone"].map((path) => statSync(dir.join(path)).mode & 0o777)).toEqual([0o640, 0o750]);
  expect([existsSync(dir.join("etc/new")), dir.trial.phaseOf("x"), await dir.trial.confirm()]).toEqual([
    false,
    "undone",
    false,
  ]);
});

it("keeps a confirmed change, also after a reboot, and deletes its backup", async () => {
  await using dir = await machine();
  await change(dir.path, SECOND, "x");
  expect([dir.trial.phaseOf("x"), await dir.trial.confirm(), dir.trial.phaseOf("x")]).toEqual([
    "applied",
    true,
    "confirmed",
  ]);
  rmSync(dir.join("run"), { recursive: true });
  await supervise(dir.path);
  expect(readFolder(dir.path)).toMatchObject({ "etc/a": "two" });
  expect(filesOf(dir.path).filter(([path]) => path.includes("trial"))).toEqual([]);
});

it("undoes at once after a reboot, also if an undo was interrupted", async () => {
  await using dir = await machine();
  await change(dir.path, SECOND, "x");
  rmSync(dir.join("run"), { recursive: true });
  expect([dir.trial.phaseOf("x"), await dir.trial.confirm()]).toEqual(["undoing", false]);
  await expect(change(dir.path, FIRST, "y")).rejects.toThrow("is being undone");
  await dir.trial.beginUndo();
  const backup = await readBackup(dir.trial.recordIn("undoing"));
  await restoreFiles(new Root(dir.path), { ...backup, nodes: backup.nodes.slice(0, 3) });
  await supervise(dir.path);
  expect(filesOf(dir.path)).toEqual(dir.before);
});

it("lets a second run take over a trial, and returns to the state before the first", async () => {
  await using dir = await machine();
  await change(dir.path, SECOND, "x");
  await expect(change(dir.path, "{}")).rejects.toThrow("a change is on trial");
  await change(dir.path, "{ files: [{ path: /etc/d }] }", "y");
  expect(["x", "y"].map((id) => dir.trial.phaseOf(id))).toEqual(["replaced", "applied"]);
  dir.trial.expire();
  await supervise(dir.path);
  expect(filesOf(dir.path)).toEqual(dir.before);
});

it("undoes a change that fails halfway, and makes none without a backup", async () => {
  await using dir = await machine();
  await expect(change(dir.path, SECOND, "x", HOUR_MS, AbortSignal.abort())).rejects.toThrow("aborted");
  await supervise(dir.path);
  expect(filesOf(dir.path)).toEqual(dir.before);
  rmSync(dir.join("run"), { recursive: true });
  writeFolder(dir.path, { "run/ignition-trial/deadline/blocked": "" });
  await expect(change(dir.path, SECOND, "y")).rejects.toThrow("nothing was changed");
  expect(filesOf(dir.path)).toEqual(dir.before);
});
