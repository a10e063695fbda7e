import { randomBytes } from "node:crypto";
import { deflateRawSync } from "node:zlib";
import { formatErrorChain } from "@keelson/types";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { encodeDirTree, encodeZlibFileHeader, pull, S_IFREG, signCommit } from "../src/index.ts";
import { commitFiles } from "./support/commit-files.ts";
import { BIG, KEYS, PullFixture, pullOptions, REF, respond, sendEndlessly } from "./support/pull-fixture.ts";
import { serveStatic } from "./support/static-server.ts";

let fixture: PullFixture;
beforeAll(async () => {
  fixture = await PullFixture.create("pull-content");
});
afterAll(async () => await fixture[Symbol.asyncDispose]());

const HEADER = { uid: 0, gid: 0, mode: S_IFREG | 0o644, symlinkTarget: "", xattrs: [] };

describe("the content of a faulty server", () => {
  it("rejects a file object with a changed byte, and names it", async () => {
    const { error } = await fixture.refused(
      respond(/\.filez$/, (path, response) => {
        const bytes = fixture.file(path);
        bytes[bytes.length - 3] = (bytes[bytes.length - 3] ?? 0) ^ 0x55;
        response.end(bytes);
      }),
    );
    expect(error).toMatchObject({ code: "ERR_OSTREE_BAD_OBJECT" });
    expect(error["message"]).toMatch(
      /^refused http:\/\/127\.0\.0\.1:\d+\/objects\/..\/.*\.filez: .*; the server's copy is damaged or forged/,
    );
  });

  it("rejects another file object than the requested one", async () => {
    const other = deflateRawSync("other");
    const head = encodeZlibFileHeader(HEADER, 5);
    const { error } = await fixture.refused(
      respond(/\.filez$/, (_path, response) => void response.end(Buffer.concat([head, other]))),
    );
    expect(error).toMatchObject({ code: "ERR_OSTREE_BAD_OBJECT", message: expect.stringContaining("checksum") });
  });

  it("rejects another directory than the requested one", async () => {
    const { error } = await fixture.refused(
      respond(/\.dirtree$/, (_path, response) => void response.end(encodeDirTree({ files: [], dirs: [] }))),
    );
    expect(error).toMatchObject({
      code: "ERR_OSTREE_BAD_OBJECT",
      message: expect.stringContaining(".dirtree: its checksum is"),
    });
  });

  it("requests an object again, without caches, when the first copy is damaged", async () => {
    let damaged = 0;
    const server = await serveStatic(
      fixture.remote.path,
      respond(/\.filez$/, (path, response) => {
        const bytes = fixture.file(path);
        if (damaged++ === 0) bytes[12] = (bytes[12] ?? 0) ^ 1;
        response.end(bytes);
      }),
    );
    await using _server = server;
    const repo = await fixture.newRepo();
    expect((await pull(repo, pullOptions(server, { parallel: 1 }))).commit).toBe(fixture.commit);
    const again = server.headers.filter((header) => header["cache-control"] === "no-cache");
    expect(again).toHaveLength(1);
  });

  it("rejects a truncated object", async () => {
    const { error } = await fixture.refused(
      respond(/\.filez$/, (path, response) => {
        const bytes = fixture.file(path);
        response.end(bytes.subarray(0, bytes.length - 10));
      }),
    );
    expect(error).toMatchObject({ code: "ERR_OSTREE_BAD_OBJECT", message: expect.stringMatching(/cut short|damaged/) });
  });

  it("rejects an object that is truncated in its header", async () => {
    const { error } = await fixture.refused(
      respond(/\.filez$/, (path, response) => void response.end(fixture.file(path).subarray(0, 20))),
    );
    expect(error).toMatchObject({ code: "ERR_OSTREE_BAD_OBJECT", message: expect.stringContaining("cut short") });
  });

  it("rejects an object of which more bytes arrive than Content-Length says", async () => {
    const { error } = await fixture.refused(
      respond(/\.filez$/, (path, response) => {
        const bytes = fixture.file(path);
        response.socket?.end(Buffer.concat([Buffer.from("HTTP/1.1 200 OK\r\ncontent-length: 30\r\n\r\n"), bytes]));
      }),
    );
    expect(["ERR_OSTREE_BAD_OBJECT", "ERR_OSTREE_FETCH"]).toContain(error["code"]);
  });

  it("stops reading a directory object after 16 MiB", async () => {
    const { error } = await fixture.refused(respond(/\.dirtree$/, sendEndlessly));
    expect(error).toMatchObject({ code: "ERR_OSTREE_FETCH", problem: "too-large" });
  });

  it("stops reading a file object that does not end", async () => {
    const { error } = await fixture.refused(
      respond(/\.filez$/, (path, response) => {
        response.write(fixture.file(path).subarray(0, 60));
        sendEndlessly(path, response);
      }),
    );
    expect(["ERR_OSTREE_BAD_OBJECT", "ERR_OSTREE_FETCH"]).toContain(error["code"]);
  });

  it("stops reading a summary or ref that does not end", async () => {
    const { error } = await fixture.refused(respond(/^(summary|refs\/)/, sendEndlessly));
    expect(error).toMatchObject({ code: "ERR_OSTREE_FETCH", problem: "too-large" });
  });

  it("rejects a huge object by its header, before the download", async () => {
    const { error } = await fixture.refused(
      respond(/\.filez$/, (path, response) => {
        response.write(encodeZlibFileHeader(HEADER, 2 ** 40));
        sendEndlessly(path, response);
      }),
    );
    expect(error).toMatchObject({ code: "ERR_OSTREE_FETCH", problem: "too-large" });
  });

  it("rejects an object that decompresses to more than its header says", async () => {
    const bomb = deflateRawSync(Buffer.alloc(64 * 1024 * 1024));
    const { error } = await fixture.refused(
      respond(/\.filez$/, (_path, response) => {
        response.end(Buffer.concat([encodeZlibFileHeader(HEADER, 1_000), bomb]));
      }),
    );
    expect(["ERR_OSTREE_BAD_OBJECT", "ERR_OSTREE_FETCH"]).toContain(error["code"]);
  });
});

describe("a large object, verified while it streams", () => {
  it.each<[string, (bytes: Buffer) => Uint8Array, RegExp]>([
    ["changed", (bytes) => bytes.fill(1, 1_000_000, 1_000_001), /checksum|damaged/],
    ["truncated", (bytes) => bytes.subarray(0, bytes.length - 1_000), /cut short|damaged/],
    [
      "another one",
      () => Buffer.concat([encodeZlibFileHeader(HEADER, BIG.length), deflateRawSync(randomBytes(BIG.length))]),
      /checksum/,
    ],
  ])("is rejected when it is %s", async (_title, change, message) => {
    const large = await commitFiles(fixture.remote, { "usr/big": BIG }, { ref: REF });
    await signCommit(fixture.remote, large, KEYS.privateKey);
    await using server = await serveStatic(
      fixture.remote.path,
      respond(/\.filez$/, (path, response) => void response.end(change(fixture.file(path)))),
    );
    const repo = await fixture.newRepo();
    const error = await pull(repo, pullOptions(server)).catch((reason: unknown) => reason);
    expect(error).toMatchObject({ code: "ERR_OSTREE_BAD_OBJECT" });
    expect(formatErrorChain(error)).toMatch(message);
    expect(await repo.refs()).toEqual(new Map());
    server.fault = undefined;
    expect((await pull(repo, pullOptions(server))).commit).toBe(large);
    await using tx = await fixture.remote.transaction();
    tx.setRef(REF, fixture.commit);
    await tx.commit();
  });
});
