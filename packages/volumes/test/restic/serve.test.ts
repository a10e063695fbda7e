import { hash } from "node:crypto";
import { readFile } from "node:fs/promises";
import { PassThrough } from "node:stream";
import { HttpClient, type HttpRequest, readBody } from "@keelson/host/http";
import { afterAll, expect, it } from "vitest";
import type { Task } from "../../src/core/index.ts";
import { derivePassword } from "../../src/restic/passwords.ts";
import { ResticLab } from "./lab.ts";

const lab = await ResticLab.start();
const client = new HttpClient({ ca: await readFile(lab.caFile), env: {} });
afterAll(async () => {
  client[Symbol.dispose]();
  await lab[Symbol.asyncDispose]();
});
await lab.sh("for name in own other; do mkdir -p backups/$name; printf $name >backups/$name/config; done");

const VOLUME = { id: "own", path: "/own" };
const BACKUP = { type: "backup", volumes: [VOLUME], users: [], serverId: "server" } satisfies Task;
const NAME = hash("sha256", "content");
const backup = lab.assign(BACKUP);

async function ask(base: string, method: HttpRequest["method"], path: string, more: Partial<HttpRequest> = {}) {
  const response = await client.send({ url: new URL(`${base}/restic/${path}`), method, ...more });
  return `${response.status} ${(await readBody(response, 4_096)).toString()}`.trim();
}

it("gives a machine the password and the files of its own repository only", async () => {
  expect(await ask(backup, "GET", "own/password")).toBe(`200 ${derivePassword(lab.backupKey, "own")}`);
  expect(await ask(backup, "GET", "own/config")).toBe("200 own");
  for (const path of ["other/password", "other/config", "other/keys/", "own/..%2fother/config"])
    expect(await ask(backup, "GET", path)).toBe("403");
  expect(await ask(backup, "POST", `other/data/${NAME}`, { body: "content" })).toBe("403");
  expect(await ask(lab.assign({ ...BACKUP, serverId: "another" }), "GET", "own/password")).toBe("403");
});

it.each(["data", "index", "snapshots"])("adds to %s, and neither replaces nor deletes there", async (type) => {
  const path = `own/${type}/${NAME}`;
  expect(await ask(backup, "HEAD", path)).toBe("404");
  expect(await ask(backup, "POST", path, { body: "content" })).toBe("200");
  expect(await ask(backup, "POST", path, { body: "changed" })).toBe("400");
  expect(await ask(backup, "DELETE", path)).toBe("403");
  expect(await ask(backup, "GET", path, { headers: { range: "bytes=1-3" } })).toBe("206 ont");
  expect(await ask(backup, "GET", path, { headers: { range: "bytes=7-" } })).toBe("416");
  expect(await ask(backup, "GET", `own/${type}/`)).toBe(`200 [{"name":"${NAME}","size":7}]`);
});

it("deletes locks, and leaves the configuration and the keys alone", async () => {
  expect(await ask(backup, "POST", `own/locks/${NAME}`, { body: "content" })).toBe("200");
  expect(await ask(backup, "DELETE", `own/locks/${NAME}`)).toBe("200");
  expect(await ask(backup, "GET", "own/locks/")).toBe("200 []");
  for (const path of ["own/", "own/config", `own/keys/${NAME}`]) {
    expect(await ask(backup, "POST", path, { body: "content" })).toBe("403");
    expect(await ask(backup, "DELETE", path)).toBe("403");
  }
});

it("lets a restore only read", async () => {
  const volume = {
    ...VOLUME,
    repository: "other",
    snapshot: NAME,
    source: { serverId: "server" },
    files: 0,
    sizeBytes: 0,
  };
  const restore = lab.assign({ type: "restore", volumes: [volume] });
  expect(await ask(restore, "GET", "other/config")).toBe("200 other");
  expect(await ask(restore, "POST", `other/data/${NAME}`, { body: "content" })).toBe("403");
});

it("cuts an upload when its task ends, and keeps nothing of it", async () => {
  const [ended, body] = [new AbortController(), new PassThrough()];
  const base = lab.assign(BACKUP, ended.signal);
  const upload = ask(base, "POST", `own/locks/${NAME}`, { body, headers: { "content-length": "7" } });
  body.write("con");
  await expect.poll(() => lab.sh("cat backups/own/.uploads/*")).toBe("con");
  ended.abort();
  await expect(upload).rejects.toThrow("failed");
  await expect.poll(() => lab.sh("find backups/own/{.uploads,locks} -type f")).toBe("");
  expect(await ask(base, "GET", "own/config")).toBe("403");
});
