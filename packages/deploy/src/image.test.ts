import { loadProject } from "@keelson/compose";
import type { PushedImageEntity } from "@keelson/services/client";
import { expect, it, onTestFinished, vi } from "vitest";
import { ImageResolver } from "./image-resolver.ts";
import { type ReadOptions, readComposeSpecs, readDefinitions } from "./index.ts";

const DIGEST = `sha256:${"a".repeat(64)}`;
const imageConfig = { user: "", volumes: [] };
const imageOf = (source: string) => ({ image: `${source}.test/app@${DIGEST}`, imageConfig });
const PUSHED: PushedImageEntity = {
  ...imageOf("pushed"),
  project: "shop",
  name: "app:latest",
  architectures: ["amd64"],
  sizeBytes: 1,
  pushedMs: 1,
  copies: 1,
};
const TAKEN_OVER = { ...PUSHED, dockerId: "sha256:1" };

interface Setup extends Partial<ReadOptions> {
  readonly pushed?: PushedImageEntity;
  readonly localId?: string;
}

/** Returns where the image of each service comes from: `pushed`, `registry`, `built` or `running`. */
async function deploy(services: string, { pushed = TAKEN_OVER, localId, ...options }: Setup = {}) {
  vi.spyOn(ImageResolver.prototype, "resolve").mockResolvedValue(imageOf("registry"));
  onTestFinished(() => void vi.restoreAllMocks());
  const files = {
    stat: (path: string) => (path.endsWith("compose.yaml") ? { size: 0, isDirectory: false } : undefined),
    readText: () => `services: {${services}}`,
    env: {},
  };
  const project = loadProject(files, { paths: ["compose.yaml"], name: "shop" });
  const warnings: string[] = [];
  const host = {
    readFile: async () => undefined,
    quadletFiles: async () => [],
    warn: (message: string) => void warnings.push(message),
    signal: new AbortController().signal,
  };
  const composeSpecs = await readComposeSpecs(project, async () => []);
  const { definitions, superseded } = await readDefinitions(host, [], {
    composeSpecs,
    existing: [],
    image: undefined,
    isResolving: true,
    pusher: { find: async () => pushed, build: async () => imageOf("built"), identifyLocal: async () => localId },
    ...options,
  });
  // Each deploy must say that it keeps an image, so that is no advice.
  expect(composeSpecs.flatMap((spec) => spec.warnings).join()).not.toContain("fleetctl image");
  const sources = definitions.map(({ image }) => image?.split(".")[0]);
  return { sources, superseded, warnings: warnings.filter((one) => one.includes("fleetctl image")) };
}

it.each([
  ["image: app", "pushed"],
  ["image: app, pull_policy: missing", "pushed"],
  ["image: app, pull_policy: never", "pushed"],
  ["image: app, pull_policy: always", "registry"],
  ["image: app, pull_policy: daily", "registry"],
  ["image: localhost/app, pull_policy: always", "pushed"],
  ["image: app, build: ., pull_policy: build", "built"],
  ["build: .", "built"],
])("after a takeover, gives a service with {%s} the %s image", async (keys, source) => {
  const superseded = source === "registry" ? [TAKEN_OVER] : [];
  expect(await deploy(`web: {${keys}}`)).toEqual({ sources: [source], superseded, warnings: [] });
});

it("keeps the image from a takeover in place of a pull, but not the result of an earlier build", async () => {
  const web = "web: {image: app, build: .}";
  expect((await deploy(web, { isResolving: false })).sources).toEqual(["pushed"]);
  expect((await deploy(web, { isResolving: false, pushed: PUSHED })).sources).toEqual(["app"]);
});

it("pulls an image for all services that name it", async () => {
  const { sources } = await deploy("worker: {image: app}, web: {image: app, pull_policy: always}");
  expect(sources).toEqual(["registry", "registry"]);
  expect((await deploy("web: {image: app}", { image: "app" })).sources).toEqual(["registry"]);
});

it("says how to use another image that this computer has under the name", async () => {
  const services = "web: {image: app}, worker: {image: app}";
  expect((await deploy(services, { localId: "sha256:1" })).warnings).toEqual([]);
  expect(await deploy(services, { localId: "sha256:2" })).toMatchObject({
    sources: ["pushed", "pushed"],
    warnings: [expect.stringContaining("fleetctl image push -p shop app")],
  });
});

it("keeps an image that was pushed by hand or by 0.6.0, and says how to obey pull_policy", async () => {
  expect(await deploy("web: {image: app, pull_policy: always}", { pushed: PUSHED })).toEqual({
    sources: ["pushed"],
    superseded: [],
    warnings: [expect.stringContaining("fleetctl image rm -p shop app:latest")],
  });
});

it("gives Docker's image to all services that name it in a takeover, unless it is to be built", async () => {
  const findRunning = async (service: string) => (service === "worker" ? imageOf("running") : undefined);
  const services = "web: {image: app, build: ., pull_policy: always}, worker: {image: app}";
  expect(await deploy(services, { findRunning })).toMatchObject({ sources: ["running", "running"], superseded: [] });
  expect((await deploy(services, { findRunning, isBuilding: true })).sources).toEqual(["built", "built"]);
});
