// The local files of `volume export` and `import`. The transfer itself is tested in packages/volumes.
import { readdir, readFile, stat, writeFile } from "node:fs/promises";
import { text } from "node:stream/consumers";
import { tempDir } from "@keelson/testkit";
import { downloadArchive, uploadArchive } from "@keelson/volumes/archive-client";
import { expect, it, vi } from "vitest";
import type { Io } from "../src/io.ts";
import { answerCalls, FAILED, ok, RUNNING, SUCCEEDED, TestFleet } from "../src/testing.ts";

vi.mock("@keelson/volumes/archive-client", () => ({
  downloadArchive: vi.fn<() => Promise<void>>(),
  uploadArchive: vi.fn<() => Promise<void>>(),
}));

const fleet = new TestFleet();
const start = () => ({ operations: [{ ...RUNNING, transfer: { machineId: "m", assignment: "a" } }] });

it("exports to a private file, and imports it again", async () => {
  await using directory = await tempDir();
  const file = `${directory.path}/db.tar`;
  const uploads: string[] = [];
  answerCalls({ exportVolume: start, importVolume: start, getOperation: () => SUCCEEDED });
  vi.mocked(downloadArchive).mockImplementation(async (_client, _transfer, output) => void output.write("rows"));
  vi.mocked(uploadArchive).mockImplementation(
    async (_client, _transfer, input) => void uploads.push(await text(input)),
  );
  expect(await fleet.fleetctl(`volume export db ${file}`)).toEqual(ok("db: done\n"));
  expect((await stat(file)).mode & 0o777).toBe(0o600);
  expect(await fleet.fleetctl(`volume import db ${file}`)).toEqual(ok("db: done\n"));
  expect(uploads).toEqual(["rows"]);
});

it.each([
  ["the operation fails", FAILED, false],
  ["the last bytes are lost", SUCCEEDED, true],
  ["the connection breaks", RUNNING, true],
])("keeps an earlier export if %s", async (_, operation, isBroken) => {
  await using directory = await tempDir();
  const file = `${directory.path}/db.tar`;
  await writeFile(file, "earlier");
  answerCalls({ exportVolume: start, getOperation: () => operation, cancelOperation: () => operation });
  vi.mocked(downloadArchive).mockImplementation(async (_client, _transfer, output) => {
    output.write("half");
    if (isBroken) throw new Error("connection reset");
  });
  expect(await fleet.fleetctl(`volume export db ${file}`)).toMatchObject({ exitCode: 1, stdout: "" });
  expect([await readdir(directory.path), await readFile(file, "utf8")]).toEqual([["db.tar"], "earlier"]);
});

it.each([
  ["export db", "cannot be written to a terminal"],
  ["import db", "cannot be read from a terminal"],
  ["export db DIR", "is not a regular file"],
  ["export db DIR/missing/db.tar", "cannot write"],
  ["import db DIR", "is a directory"],
  ["import db DIR/missing.tar", "cannot read"],
])("refuses %s before it starts an operation", async (line, message) => {
  await using directory = await tempDir();
  const requests = answerCalls({ exportVolume: start, importVolume: start });
  const streams = { stdout: { isTTY: true } } as Io["streams"];
  const result = await fleet.fleetctl(`volume ${line.replace("DIR", directory.path)}`, {}, { streams });
  expect([result.exitCode, result.stderr, requests]).toEqual([1, expect.stringContaining(message), []]);
});
