import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { isSameImage } from "./image-inspected.ts";

const DEPLOYED = `docker.io/library/postgres:17@sha256:${"a".repeat(64)}`;

it.for([
  [[`postgres@sha256:${"a".repeat(64)}`], true],
  [[`postgres@sha256:${"b".repeat(64)}`], false],
  [[], false],
] as const)("compares the digests %j if this machine lacks the deployed image", async ([digests, isSame]) => {
  await using store = await tempDir("images");
  const found = { Id: "sha256:1", Os: "linux", Architecture: "amd64", Config: null, RepoDigests: digests };
  expect(await isSameImage(found, DEPLOYED, store.path)).toBe(isSame);
});
