import type { PushedImageEntity } from "@keelson/services/client";
import { expect, it, onTestFinished, vi } from "vitest";
import { CommandError, type Context } from "../io.ts";
import { Computer, THIS_MACHINE } from "./computer.ts";
import type { DockerContainer } from "./inventory.ts";
import { pushRunningImages } from "./running-images.ts";
import type { Site } from "./site.ts";
import { containerOf } from "./testing.ts";

const idOf = (digit: string) => `sha256:${digit.repeat(64)}`;
const [OLD, NEW, GONE] = [idOf("1"), idOf("2"), idOf("3")];
/** The IDs of Docker's images, by all that can name them. */
const IMAGES: Record<string, string> = { [OLD]: OLD, [NEW]: NEW, "docker.io/library/app": OLD, "app:2": NEW };
const webOf = (more: Partial<DockerContainer> = {}) => containerOf("web", { imageName: "app", imageId: OLD, ...more });

function setUp() {
  const saved: string[] = [];
  const docker = new Computer("the old server");
  vi.spyOn(docker, "run").mockImplementation(async (script, [image = "?"] = [], options) => {
    if (script.includes(" save ")) {
      saved.push(image);
      options?.output?.end();
      return "";
    }
    const Id = IMAGES[image];
    if (Id === undefined) throw new CommandError(`Error response from daemon: No such image: ${image}`);
    const Config = { User: "70", Volumes: { "/data": {} }, ExposedPorts: { "80/tcp": {} }, Cmd: null };
    return JSON.stringify({ Id, Os: "linux", Architecture: "amd64", Config });
  });
  const unpack = vi.spyOn(THIS_MACHINE, "run").mockResolvedValue("");
  onTestFinished(() => unpack.mockRestore());
  const cluster = new Map<string, PushedImageEntity>();
  const pusher = {
    find: async (_: string, name: string) => cluster.get(name),
    async push(project: string, _: string, name = "?", dockerId?: string) {
      const pushed = { project, name, image: `pushed@${dockerId}`, dockerId } as PushedImageEntity;
      cluster.set(name, pushed);
      return pushed;
    },
  };
  const context = { io: { signal: new AbortController().signal }, env: {} } as Context;
  const takeOver = (containers: DockerContainer[], name = "app", isDryRun = false) =>
    pushRunningImages(context, { docker, project: "shop" } as Site, containers, pusher, isDryRun)("web", name);
  return { saved, unpack, cluster, takeOver };
}

it("describes an image in a dry run without exporting it", async () => {
  const { saved, takeOver } = setUp();
  const found = await takeOver([webOf()], "app", true);
  expect(found?.imageConfig).toEqual({ user: "70", volumes: ["/data"], ports: [80] });
  expect(saved).toEqual([]);
});

it("exports an image again only if Docker runs another one", async () => {
  const { saved, takeOver } = setUp();
  await takeOver([webOf(), webOf({ number: 2 })]);
  expect(await takeOver([webOf()])).toMatchObject({ image: `pushed@${OLD}` });
  expect(await takeOver([webOf({ imageId: NEW })])).toMatchObject({ image: `pushed@${NEW}` });
  expect(saved).toEqual([OLD, NEW]);
});

it.each([
  ["app:latest", webOf()],
  ["docker.io/library/app", webOf()],
  ["shop-web", webOf({ imageName: "shop_web" })],
])("accepts %s as the name of a container's image", async (name, container) => {
  expect(await setUp().takeOver([container], name)).toMatchObject({ image: `pushed@${OLD}` });
});

it.each([
  ["app", [webOf({ imageId: GONE })], /no longer has the image.*--build/],
  ["app:2", [webOf()], /with the image app, but the file names app:2.*--image app:2/],
  [`app@${GONE}`, [webOf()], /but the file names app@/],
  ["app", [webOf(), webOf({ imageId: NEW })], /different versions.*docker compose up/],
])("refuses containers that do not fit %s, even in a dry run", async (name, containers, message) => {
  await expect(setUp().takeOver(containers, name, true)).rejects.toThrow(message);
});

it("names a remedy if Docker's archive lacks a layer", async () => {
  const { unpack, cluster, takeOver } = setUp();
  unpack.mockRejectedValue(new CommandError("image.tar has no file blobs/sha256/1"));
  await expect(takeOver([webOf()])).rejects.toThrow(/has no file.*Build or pull app again/s);
  expect(cluster.size).toBe(0);
});
