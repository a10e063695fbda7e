// Real applications move from Docker as docs/guides/from-docker.md describes it, and then go on with their life.
import { cp } from "node:fs/promises";
import { join } from "node:path";
import { scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { DebianServers } from "../harness/debian-servers.ts";
import { startDockerServers, whyNoDockerServers } from "../harness/docker-servers.ts";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { readBlocks } from "../harness/manual.ts";
import { ROOT } from "../harness/tools.ts";
import { type ImageName, importImage } from "../real-applications/images.ts";

const reason = await whyNoDockerServers();
if (reason !== undefined) process.stdout.write(`skipped: the takeover of real applications: ${reason}\n`);

const [, TAKE_OVER = ""] = readBlocks("guides/from-docker");
const APPLICATIONS: readonly (readonly [title: string, project: string, images: readonly ImageName[]])[] = [
  ["WordPress with MariaDB", "blog", ["php", "mariadb"]],
  ["Gitea with PostgreSQL", "forge", ["gitea", "postgres"]],
  ["Celery with RabbitMQ", "queue", ["rabbitmq"]],
  ["DokuWiki", "wiki", ["php"]],
  ["Node-RED", "flows", ["node-red"]],
];

describe.skipIf(reason !== undefined)("an application that runs under Docker", { timeout: scaled(1_800_000) }, () => {
  const parts = new AsyncDisposableStack();
  let servers: DebianServers;

  beforeAll(async () => {
    ({ servers } = await startDockerServers(parts));
  }, scaled(1_200_000));
  afterAll(async () => await parts.disposeAsync());
  keepEvidenceOfFailures("takeover", () => servers);

  it.for(APPLICATIONS)("%s keeps its accounts and uploads", async ([, project, images]) => {
    const inProject = (script: string) => `cd /disk/${project}; set -o pipefail; . ./use.sh\n${script}`;
    const sh = (script: string) => servers.on("m1", inProject(script));
    const eventually = (script: string) => servers.eventuallyOn("m1", inProject(script), 300_000);
    const expectUpload = async (name: string) => expect(await eventually(`download ${name}`)).toBe(`${name}\n`);
    for (const image of images) await importImage(servers, "m1", image);
    await cp(join(ROOT, "e2e/real-applications", project), servers.disk.join(project), { recursive: true });
    await sh("docker compose up -d");
    await eventually("set_up");
    await sh("upload from-docker");
    await expectUpload("from-docker");

    await expect(sh("fleetctl deploy --no-resolve-image .")).rejects.toThrow(/--from-docker.*--start-empty/s);
    // PHP keeps the wiki's sessions outside of its volumes.
    const consent = project === "wiki" ? " --forget-data wiki-dokuwiki-1" : "";
    process.stdout.write(await sh(TAKE_OVER.trim() + consent));
    expect(await sh("docker ps --quiet")).toBe("");
    await expectUpload("from-docker");
    await eventually("upload from-keelson");
    await expectUpload("from-keelson");

    expect(await sh("RELEASE=2 fleetctl deploy .")).toContain("revision 2");
    await expectUpload("from-keelson");
    await sh(`fleetctl backup run ${project}`);
    await eventually("upload after-backup");
    await expectUpload("after-backup");
    await sh(`fleetctl backup restore ${project}`);
    await expectUpload("from-docker");
    await expectUpload("from-keelson");
    await expect(sh("download after-backup")).rejects.toThrow("exit code");
    await sh("fleetctl destroy .");
  });
});
