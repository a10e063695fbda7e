import { hash } from "node:crypto";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tempDir } from "@keelson/testkit";
import { expect, it, onTestFinished, vi } from "vitest";
import { ImageResolver } from "../src/image-resolver.ts";

it("moves a service to a new digest only when its machines would run another image", async () => {
  const documents = new Map<string, { body: string; mediaType: string; digest: string }>();
  const add = (kind: string, document: object, tag = "") => {
    const mediaType = `application/vnd.oci.image.${kind}.v1+json`;
    const body = JSON.stringify({ schemaVersion: 2, mediaType, ...document });
    const digest = `sha256:${hash("sha256", body)}`;
    for (const name of [digest, tag]) documents.set(name, { body, mediaType, digest });
    return { mediaType, digest, size: body.length };
  };
  const push = (builds: Record<string, string>) => {
    const manifests = Object.entries(builds).map(([architecture, author]) => {
      const platform = { architecture, os: "linux" };
      const config = add("config", {
        ...platform,
        author,
        config: { Volumes: { "/data/": {} } },
        rootfs: { type: "layers", diff_ids: [] },
      });
      return { ...add("manifest", { config, layers: [] }), platform };
    });
    add("index", { manifests }, "17");
  };
  const methods: unknown[] = [];
  await using server = createServer(({ method, url = "" }, response) => {
    methods.push(method);
    const { body, mediaType = "", digest = "" } = documents.get(url.replace(/.*\//, "")) ?? {};
    response
      .writeHead(body === undefined ? 404 : 200, { "content-type": mediaType, "docker-content-digest": digest })
      .end(body);
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  await using work = await tempDir("resolver");
  await writeFile(work.join("registries.conf"), `[[registry]]\nlocation = "${host}"\ninsecure = true\n`);
  vi.stubEnv("CONTAINERS_REGISTRIES_CONF", work.join("registries.conf"));
  onTestFinished(() => void vi.unstubAllEnvs());
  const [name, { signal }] = [`${host}/db:17`, new AbortController()];

  push({ amd64: "1", arm64: "1", s390x: "1" });
  const first = await new ImageResolver([], signal).resolve("db", name);
  expect(first.imageConfig).toEqual({ user: "", volumes: ["/data"] });
  const resolve = (architectures?: string[], keepsTag = false) => {
    methods.length = 0;
    const history = [{ ...first, revision: 1, createdMs: 0, cause: "" }];
    return new ImageResolver([{ name: "db", image: first.image, architectures, history }], signal).resolve("db", name, {
      keepsTag,
    });
  };
  expect([await resolve(), methods]).toEqual([first, ["HEAD"]]);
  push({ amd64: "1", arm64: "1", s390x: "2" });
  expect(await resolve()).toEqual(first);
  push({ amd64: "1", arm64: "2", s390x: "2" });
  expect(await resolve(["amd64"])).toEqual(first);
  expect(await resolve(["amd64", "arm64"])).not.toEqual(first);
  expect([await resolve(["arm64"], true), methods]).toEqual([first, []]);
  documents.delete(first.image.replace(/.*@/, ""));
  expect(await resolve(["amd64"])).not.toEqual(first);
});

it("keeps an image that a credential has chosen only from the registry that the file means, and says so", async () => {
  const resolve = (repository: string, name: string, isImageConfined?: true) => {
    const image = `${repository}@sha256:${"e".repeat(64)}`;
    const imageConfig = { user: "", volumes: [] };
    const history = [{ image, imageConfig, isImageConfined, revision: 1, createdMs: 0, cause: "" }];
    const resolver = new ImageResolver([{ name: "db", image, history }], new AbortController().signal);
    vi.spyOn(resolver, "resolveDigest").mockRejectedValue(new Error("asked the registry"));
    return resolver.resolve("db", name, { keepsTag: true });
  };
  expect(await resolve("docker.io/acme/db:1", "acme/db:1", true)).toMatchObject({ isImageConfined: true });
  expect(await resolve("a.test/acme/db:1", "a.test/acme/db:1", true)).toMatchObject({ isImageConfined: true });
  expect((await resolve("a.test/acme/db:1", "acme/db:1")).isImageConfined).toBeUndefined();
  await expect(resolve("a.test/acme/db:1", "acme/db:1", true)).rejects.toThrow("asked the registry");
  await expect(resolve("a.test/b.test/db:1", "b.test/db:1")).rejects.toThrow("asked the registry");
});
