// A client on the server sends large files and the streams of a command to a service that runs on a worker.

import { scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { type DockerServers, startDockerServers, whyNoDockerServers } from "../harness/docker-servers.ts";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";

const reason = await whyNoDockerServers();
if (reason !== undefined) process.stdout.write(`skipped: files on a worker: ${reason}\n`);

const COMPOSE = `name: shop
services:
  web:
    image: box
    init: true
    command: sleep 3600
    volumes: [./model:/model:ro, ./data:/data]
    deploy: { placement: { constraints: [node.hostname == m2] } }`;

describe.skipIf(reason !== undefined)("a service on a worker", { timeout: scaled(600_000) }, () => {
  const parts = new AsyncDisposableStack();
  let servers: DockerServers["servers"];

  beforeAll(async () => {
    ({ servers } = await startDockerServers(parts));
    await servers.install("m2", "trixie");
    await servers.on("m1", "osctl cluster add m2 --worker >/disk/m2.join");
    await servers.on("m2", "osctl join --address 10.0.0.2 /disk/m2.join");
    await servers.eventuallyOn("m1", "fleetctl list-machines | grep m2", 180_000);
  }, scaled(1_200_000));
  afterAll(async () => await parts.disposeAsync());
  keepEvidenceOfFailures("worker-files", () => servers);

  it("gets large files, and passes the bytes of a command in both directions", async () => {
    await servers.on(
      "m1",
      `mkdir -p shop/data; cd shop; echo '${COMPOSE}' >compose.yaml
      head -c 5000000 /dev/urandom >model; seq 500000 >data/rows; fleetctl deploy .`,
    );
    const script = `cd shop; fleetctl run web -- cat /model - /data/rows <model >found; cat model model data/rows | cmp - found; echo same`;
    expect(await servers.on("m1", script)).toBe("same\n");
    expect(await servers.on("m2", "ls /var/lib/rkt/projects/shop/data")).toBe("rows\n");
  });
});
