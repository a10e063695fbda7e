// The differential suite: each project of e2e/differences runs under a real Docker Compose, and then under Keelson.

import { scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, it } from "vitest";
import { DEPLOYED, observe } from "../differences/observe.ts";
import { COMPARISONS } from "../differences/table.ts";
import { type DockerServers, startDockerServers, whyNoDockerServers } from "../harness/docker-servers.ts";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";

const reason = await whyNoDockerServers();
if (reason !== undefined) process.stdout.write(`skipped: the comparison with Docker: ${reason}\n`);
const rows = COMPARISONS.filter(({ isQuick }) => isQuick === true || process.env["KEELSON_E2E"] === "full");

describe.skipIf(reason !== undefined)("Keelson beside Docker", { timeout: scaled(1_200_000) }, () => {
  const parts = new AsyncDisposableStack();
  let site: DockerServers;

  beforeAll(async () => {
    site = await startDockerServers(parts);
  }, scaled(1_200_000));
  afterAll(async () => await parts.disposeAsync());
  keepEvidenceOfFailures("docker-differences", () => site?.servers);

  it.concurrent.for(rows.map((row) => [row.name, row] as const))("%s", async ([, row], { expect }) => {
    const docker = await observe(site, row, "docker");
    expect([docker.exitCode, docker.stdout.trimEnd()], `under Docker: ${docker.stderr}`).toEqual([0, row.prints]);
    const keelson = await observe(site, row, "keelson");
    const { difference = row } = row;
    if ("refusal" in difference) {
      expect(keelson.exitCode).not.toBe(0);
      expect(keelson.stderr).toMatch(difference.refusal);
      expect(keelson.stderr).not.toContain(DEPLOYED);
    } else {
      const found = [keelson.exitCode, keelson.stdout.trimEnd()];
      expect(found, `under Keelson: ${keelson.stderr}`).toEqual([0, difference.prints]);
    }
  });
});
