import { hash } from "node:crypto";
import { once } from "node:events";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { type TempDir, tempDir } from "@keelson/testkit";
import { afterEach, beforeEach, expect, it } from "vitest";
import { findLiveFiles, type OwnRelease } from "./live-files.ts";

const FOLDER = "images/1.0.0/live-vm";
const file = { bytes: 6, sha256: hash("sha256", "kernel") };
const MANIFEST = JSON.stringify({
  protocol: 1,
  version: "1.0.0",
  flavor: "vm",
  commit: "c",
  kernelArguments: [],
  files: { vmlinuz: file, "initrd.img": file },
  drivers: { all: [], disks: [] },
  updateKeys: [],
});

let parts: AsyncDisposableStack;
let site: TempDir;
let own: OwnRelease;
const find = (from?: string, release?: OwnRelease, flavor: "vm" | "metal" = "vm") =>
  findLiveFiles(flavor, { from, own: release, signal: new AbortController().signal });

beforeEach(async () => {
  parts = new AsyncDisposableStack();
  site = parts.use(await tempDir("live"));
  await mkdir(site.join(FOLDER), { recursive: true });
  const files = {
    VERSION: "1.0.0\n",
    [`${FOLDER}/live.json`]: MANIFEST,
    [`${FOLDER}/vmlinuz`]: "kernel",
    [`${FOLDER}/initrd.img`]: "forged",
  };
  for (const [name, text] of Object.entries(files)) await writeFile(site.join(name), text);
  const server = createServer(({ url = "" }, response) => {
    readFile(site.join(url)).then(
      (content) => response.end(content),
      () => response.writeHead(404).end(),
    );
  });
  await once(parts.use(server).listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  own = { url, version: "1.0.0", manifests: { vm: hash("sha256", MANIFEST) } };
});
afterEach(() => parts.disposeAsync());

it("finds the client's own release, a release's directory, and the files of osctl image, and checks each file", async () => {
  for (const live of [
    await find(undefined, own),
    await find(`${own.url}/`, own),
    await find(site.path),
    await find(site.join(FOLDER)),
  ]) {
    expect(String(await live?.read("vmlinuz"))).toBe("kernel");
    await expect(live?.read("initrd.img")).rejects.toThrow("initrd.img is damaged");
  }
});

it("keeps to its own version when the site has a newer one", async () => {
  await writeFile(site.join("VERSION"), "2.0.0\n");
  expect((await find(undefined, own))?.manifest.version).toBe("1.0.0");
});

it("finds no other flavor", async () => {
  expect([await find(undefined, own, "metal"), await find(site.join(FOLDER), own, "metal")]).toEqual([
    undefined,
    undefined,
  ]);
});

it("refuses what nothing vouches for", async () => {
  await expect(find()).rejects.toThrow("--from");
  await expect(find(own.url)).rejects.toThrow("nothing proves");
  await expect(find(`${own.url}/${FOLDER}`, own)).rejects.toThrow("nothing proves");
  await writeFile(site.join(FOLDER, "live.json"), MANIFEST.replace('"protocol":1', '"protocol":2'));
  await expect(find(undefined, own)).rejects.toThrow("is not the file that this client was released with");
  await expect(find(site.path)).rejects.toThrow("belongs to a newer release");
});
