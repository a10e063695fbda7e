import { readFile } from "node:fs/promises";
import { memoryDir, runProcess, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { readImageFile } from "../src/index.ts";
import { ImageServer, makeImage } from "../src/serve/index.ts";
import { testStore } from "./harness/store-helpers.ts";
import { must } from "./harness/upstream.ts";

const image = (text: string) =>
  makeImage({
    entries: [
      { path: "www", kind: "directory" },
      { path: "www/index.html", kind: "file", content: Buffer.from(text) },
      { path: "bin", kind: "directory" },
      { path: "bin/sh", kind: "symlink", target: "busybox" },
    ],
    command: ["/bin/busybox", "httpd", "-f"],
    ports: ["8080/tcp"],
    workingDir: "/www",
  });

it("our store pulls what was made on the spot; equal recipes are equal images", async () => {
  expect(image("hello").manifest).toBe(image("hello").manifest);
  expect(image("hello").manifest).not.toBe(image("hello!").manifest);
  await using dir = await memoryDir("serve");
  await using server = await ImageServer.start({
    images: new Map([
      ["web:1", image("one")],
      ["team/web:2", image("two")],
    ]),
  });
  using opened = await testStore(dir.join("store"));
  for (const [name, want] of [
    ["web:1", "one"],
    ["team/web:2", "two"],
  ]) {
    const pulled = await opened.store.pull(`127.0.0.1:${server.port}/${name}`);
    expect(pulled.config.run).toMatchObject({ cmd: ["/bin/busybox", "httpd", "-f"], workingDir: "/www" });
    const paths = pulled.layers.map((layer) => layer.erofsPath);
    expect(Buffer.from(readImageFile(paths, "/www/index.html") ?? "").toString()).toBe(want);
  }
  await expect(opened.store.pull(`127.0.0.1:${server.port}/web:9`)).rejects.toThrow("web/manifests/9 is not there");
});

it("skopeo pulls from it, and finds what it was told", async () => {
  await using dir = await tempDir("serve");
  await using server = await ImageServer.start({ images: new Map([["web:1", image("hello")]]) });
  const source = `docker://127.0.0.1:${server.port}/web:1`;
  await must("skopeo", ["copy", "-q", "--src-tls-verify=false", source, `oci:${dir.join("layout")}:1`], dir.path);
  const { stdout } = await runProcess("skopeo", ["inspect", "--tls-verify=false", "--config", source]);
  expect(JSON.parse(stdout)).toMatchObject({ config: { ExposedPorts: { "8080/tcp": {} }, WorkingDir: "/www" } });
  await must("umoci", ["unpack", "--rootless", "--image", "layout:1", "bundle"], dir.path);
  expect(await readFile(dir.join("bundle/rootfs/www/index.html"), "utf8")).toBe("hello");
});

it("is read only, answers ranges, and knows nothing but its images", async () => {
  await using server = await ImageServer.start({ images: new Map([["web:1", image("hello")]]) });
  const { manifest, blobs } = image("hello");
  const base = `http://127.0.0.1:${server.port}/v2`;
  const ask = async (path: string, options: RequestInit = {}) => {
    const response = await fetch(`${base}${path}`, options);
    return { status: response.status, headers: response.headers, body: Buffer.from(await response.arrayBuffer()) };
  };
  expect((await ask("/")).status).toBe(200);
  expect((await ask(`/web/manifests/${manifest}`)).body).toEqual(blobs.get(manifest));
  const head = await ask("/web/manifests/1", { method: "HEAD" });
  expect([head.status, head.headers.get("docker-content-digest"), head.body.length]).toEqual([200, manifest, 0]);

  const [digest = "", bytes = new Uint8Array()] = [...blobs][0] ?? [];
  const part = await ask(`/web/blobs/${digest}`, { headers: { range: "bytes=500-" } });
  expect([part.status, part.headers.get("content-range")]).toEqual([
    206,
    `bytes 500-${bytes.length - 1}/${bytes.length}`,
  ]);
  expect(part.body).toEqual(Buffer.from(bytes.subarray(500)));
  expect((await ask(`/web/blobs/${digest}`, { headers: { range: "bytes=99999999-" } })).status).toBe(416);

  for (const [path, code] of [
    ["/web/manifests/2", "MANIFEST_UNKNOWN"],
    ["/other/manifests/1", "NAME_UNKNOWN"],
    [`/web/blobs/sha256:${"0".repeat(64)}`, "BLOB_UNKNOWN"],
    ["/web/blobs/..%2f..%2fetc%2fpasswd", "BLOB_UNKNOWN"],
    ["/nothing", "NAME_UNKNOWN"],
  ] as const) {
    const { status, body } = await ask(path);
    expect([path, status, body.toString()]).toEqual([path, 404, expect.stringContaining(code)]);
  }
  expect((await ask("/web/manifests/1", { method: "PUT", body: "{}" })).status).toBe(405);
});
