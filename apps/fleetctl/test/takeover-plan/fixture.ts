// A project for the plan of a takeover, in real directories. Docker's containers are made up.
import { mkdir, realpath, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { readProject } from "@keelson/deploy";
import { tempDir } from "@keelson/testkit";
import { vi } from "vitest";
import { Computer } from "../../src/takeover/computer.ts";
import type { DockerContainer } from "../../src/takeover/inventory.ts";
import { planTakeover } from "../../src/takeover/plan.ts";
import type { ReplicaMount } from "../../src/takeover/replicas.ts";
import type { Site } from "../../src/takeover/site.ts";
import type { Situation } from "../../src/takeover/situation.ts";
import { containerOf } from "../../src/takeover/testing.ts";

export const isLinux = process.platform === "linux";
if (!isLinux) process.stderr.write("skipping the plan of a takeover: it needs /proc and GNU find\n");

/** The directory of the current test's project. */
export let root: string;

interface Server {
  /** What `docker diff` prints. */
  changes: string;
  /** The contents of the daemon's settings. */
  daemonJson: string;
  /** The line of the container's root in its table of mounts. */
  rootMount: string;
  address?: string;
}

/** What Docker's server answers in the current test, which may change it. */
export let server: Server;

/** Creates a project before a test. Returns the function that removes it. */
export async function createProject() {
  const directory = await tempDir("plan");
  root = await realpath(directory.path);
  server = { changes: "", daemonJson: "", rootMount: "" };
  await write("compose.yaml", "name: shop\nservices:\n  web: {image: web, environment: {PASSWORD: $GIVEN}}\n");
  for (const path of ["uploads/photo", "site.conf", "docker/db/rows"]) await write(path, "data");
  return () => directory[Symbol.asyncDispose]();
}

export async function write(path: string, text: string): Promise<void> {
  await mkdir(dirname(join(root, path)), { recursive: true });
  await writeFile(join(root, path), text);
}

export function openProject(env: Record<string, string> = { GIVEN: "secret" }) {
  const { signal } = new AbortController();
  const host = { readFile: async () => undefined, quadletFiles: async () => [], warn: () => {}, signal };
  return readProject(host, env, { paths: [root] });
}

export function describeSituation(
  container: Partial<DockerContainer>,
  mounts: readonly ReplicaMount[],
  more: Partial<Situation> = {},
): Situation {
  const docker = new Computer("the server");
  const run = docker.run.bind(docker);
  vi.spyOn(docker, "run").mockImplementation(async (script, ...rest) => {
    if (script.includes("HasBeenManuallyStopped")) return rest[0]?.[0] === "told-to-stop" ? "yes" : "";
    if (script.includes("docker.service") || script.includes(" export ")) return "";
    if (script.includes("daemon.json")) return server.daemonJson;
    if (script.includes('$5 == "/"')) return server.rootMount;
    return / diff /.test(script) ? server.changes : await run(script, ...rest);
  });
  return {
    site: { project: "shop", docker, address: server.address } as Site,
    project: openProject(),
    docker: { containers: [containerOf("web", container)], others: [], volumes: new Map() },
    replicas: [{ service: "web", index: 1, mounts, ports: [], ipv6Ports: [], proxiedPorts: [], networks: [] }],
    volumes: [],
    forgetData: [],
    ...more,
  };
}

export const plan = (...parts: Parameters<typeof describeSituation>) => planTakeover(describeSituation(...parts));

export const dataAt = (target: string, path: string): ReplicaMount => ({
  target,
  kind: "data",
  path: join(root, path),
});
