// An image that only names the digest of another image's content must not get that content from a store.
import { readdir } from "node:fs/promises";
import { parseReference } from "@keelson/oci";
import { memoryDir } from "@keelson/testkit";
import { describe, expect, it, onTestFinished } from "vitest";
import { BlobStore, copyImage } from "../src/cluster/index.ts";
import { findOrigin } from "../src/store/origins.ts";
import { type MadeImage, makeImage } from "./harness/make-image.ts";
import { startRegistry } from "./harness/registry.ts";
import { snapshot, testStore } from "./harness/store-helpers.ts";

const PUBLIC = { entries: [{ name: "base", content: "public" }] };
const PRIVATE = { entries: [{ name: "code", content: "private" }] };
const blog = makeImage([PUBLIC, PRIVATE]);
const configured = makeImage([PUBLIC], { run: { Env: ["KEY=private"] } });

/** Returns an image whose registry lacks one of its blobs. */
function withhold(image: MadeImage, digest: string | undefined): MadeImage {
  return { ...image, blobs: new Map([...image.blobs].filter(([one]) => one !== digest)) };
}

const WITHHELD: [string, MadeImage][] = [
  ["a layer", withhold(makeImage([PRIVATE]), blog.layers[1])],
  ["a config", withhold(configured, configured.config)],
  ["the whole content of an image", withhold(blog, blog.layers[1])],
];

/** Starts a registry for each of two projects. */
async function start() {
  const parts = new AsyncDisposableStack();
  onTestFinished(() => parts.disposeAsync());
  return {
    root: parts.use(await memoryDir("origins")).path,
    ofBlog: parts.use(await startRegistry({ blog, configured })),
    ofShop: parts.use(await startRegistry()),
  };
}

it("counts the pushed images of a project as one origin, and each repository of a registry as one", () => {
  const names = ["fleet.internal/shop/web:1", "fleet.internal/shop/a/b", "registry.example/team/web:1"];
  const origins = names.map((name) => findOrigin(parseReference(name)));
  expect(origins).toEqual(["fleet.internal/shop", "fleet.internal/shop", "registry.example/team/web"]);
});

describe("the store of a machine", () => {
  const otherLayer = makeImage([PUBLIC], {
    changeConfig: (config) => {
      const stolen = JSON.parse(Buffer.from(blog.blobs.get(blog.config) ?? []).toString());
      return { ...config, rootfs: { type: "layers", diff_ids: stolen.rootfs.diff_ids.slice(1) } };
    },
  });

  it.for([...WITHHELD, ["the diff id of a layer", otherLayer] as const])(
    "refuses an image that only names %s from another repository",
    async ([, image]) => {
      const { root, ofBlog, ofShop } = await start();
      using opened = await testStore(root);
      for (const tag of ofBlog.tags.keys()) await opened.store.pull(`${ofBlog.host}/blog:${tag}`);
      const before = await snapshot(root);
      ofShop.tags.set("latest", image);
      await expect(opened.store.pull(`${ofShop.host}/shop`)).rejects.toThrow(/is not there|the unpacked layer is/);
      expect(await snapshot(root)).toEqual(before);
    },
  );

  it("downloads a shared layer once for each repository, stores it once, and removes its receipts", async () => {
    const { root, ofBlog, ofShop } = await start();
    using opened = await testStore(root);
    await opened.store.pull(`${ofBlog.host}/blog:blog`);
    for (const tag of ["1", "2"]) {
      ofShop.tags.set(tag, makeImage([PUBLIC], { run: { Cmd: [tag] } }));
      await opened.store.pull(`${ofShop.host}/shop:${tag}`);
      await opened.store.gc({ graceMs: 0, keep: [blog.config] });
    }
    expect(ofShop.seen.filter(({ url }) => url.endsWith(`/blobs/${blog.layers[0]}`))).toHaveLength(1);
    expect(await readdir(`${root}/layers`)).toHaveLength(2);
    await opened.store.remove(blog.config);
    expect(await readdir(`${root}/blobs`)).toEqual([]);
  });
});

describe("the store of a server", () => {
  const copy = (store: BlobStore, image: string) =>
    copyImage(store, {
      image,
      servers: [],
      architectures: ["amd64"],
      deployedMs: 0,
      readAuth: async () => undefined,
      hasRoom: async () => true,
    });

  it.for(WITHHELD)("refuses an image that only names %s from another repository", async ([, image]) => {
    const { root, ofBlog, ofShop } = await start();
    const store = await BlobStore.open(root);
    for (const tag of ofBlog.tags.keys()) await copy(store, `${ofBlog.host}/blog:${tag}`);
    ofShop.tags.set("latest", image);
    await expect(copy(store, `${ofShop.host}/shop:latest`)).rejects.toThrow("is not there");
    expect(store.copies.size).toBe(2);
  });

  it("downloads a shared layer once for each repository, even across a restart", async () => {
    const { root, ofBlog, ofShop } = await start();
    await copy(await BlobStore.open(root), `${ofBlog.host}/blog:blog`);
    for (const tag of ["1", "2"]) {
      ofShop.tags.set(tag, makeImage([PUBLIC], { run: { Cmd: [tag] } }));
      await copy(await BlobStore.open(root), `${ofShop.host}/shop:${tag}`);
    }
    expect(ofShop.seen.filter(({ url }) => url.endsWith(`/blobs/${blog.layers[0]}`))).toHaveLength(1);
  });
});
