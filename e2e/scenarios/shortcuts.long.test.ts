// TCP connections to a single replica on the caller's machine do not pass the proxy. They must still be drained, and kept within their project.

import { scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { whyNot } from "../harness/kinds.ts";
import { whyNoRegistry } from "../harness/registry.ts";
import { ServiceSite } from "../harness/service-site.ts";

const reason = whyNot("container") ?? whyNoRegistry();
if (reason !== undefined) process.stdout.write(`skipped: connections past the proxy: ${reason}\n`);

const SCRIPTS = {
  answer: '#!/bin/sh\nwhile read -r line; do echo "$VERSION"; done\n',
  // Asks once for each line that the test writes into the pipe, always over the same connection.
  ask: `#!/bin/sh
busybox mkfifo /tmp/questions; read -r start </tmp/questions
exec busybox nc server 7000 <>/tmp/questions >/tmp/answers
`,
};
const COMPOSE = `name: shop
services:
  server:
    image: registry.example/lines:1
    command: busybox nc -ll -p 7000 -e /answer
    environment: [VERSION]
    stop_signal: SIGKILL
    x-fleet: { Port: 7000, DrainSec: 5min }
  client: { image: registry.example/lines:1, stop_signal: SIGKILL, restart: always }
`;
const OTHER_PROJECT = "name: blog\nservices: { client: { image: registry.example/lines:1, stop_signal: SIGKILL } }\n";

// Each test goes on with the connection of the previous one.
describe.skipIf(reason !== undefined)("a TCP connection within one machine", { timeout: scaled(600_000) }, () => {
  const parts = new AsyncDisposableStack();
  let cluster: ServiceSite;
  const inClient = (script: string, project = "shop") =>
    cluster.site.sh(`fleetctl exec ${project}-client -- sh -c '${script}' 2>&1`);
  const connect = (project: string) => inClient("echo | busybox nc shop-server.fleet.internal 7000 || true", project);

  async function expectAnswers(answers: string): Promise<void> {
    await inClient("echo >/tmp/questions");
    await expect.poll(() => inClient("busybox cat /tmp/answers")).toBe(answers);
  }

  beforeAll(async () => {
    cluster = await ServiceSite.create(parts, ["m1"]);
    await cluster.registry.push("lines:1", { files: SCRIPTS, command: ["/ask"] });
    await cluster.start(["m1"]);
    await cluster.write({ "compose.yaml": COMPOSE, "blog.yaml": OTHER_PROJECT });
    await cluster.site.sh("VERSION=old fleetctl deploy .; fleetctl deploy blog.yaml");
  }, scaled(1_200_000));
  afterAll(async () => await parts.disposeAsync());
  keepEvidenceOfFailures("shortcuts", () => cluster.site);

  it("does not pass the proxy", async () => {
    await inClient("echo start >/tmp/questions");
    await expectAnswers("old\n");
    // The proxy's health checks connect, too, but only for a moment.
    await expect.poll(() => cluster.site.on("m1", "ss -Htn state established dport = 7000")).toBe("");
  });

  it("is not open to another project", async () => {
    expect(await connect("shop")).toBe("old\n");
    expect(await connect("blog")).not.toContain("old");
  });

  it("keeps the old replica running during a deploy, until the client closes it", async () => {
    const { site } = cluster;
    await site.sh("VERSION=new fleetctl deploy --no-block .");
    await expect.poll(() => site.on("m1", "cat /run/fleet/services.json")).toContain('"draining"');
    for (let count = 2; count <= 4; count++) {
      await expect.poll(() => connect("shop")).toBe("new\n");
      await expectAnswers("old\n".repeat(count));
    }
    await site.sh("fleetctl destroy shop-client");
    await expect.poll(async () => (await cluster.status("shop-server")).phase).toBe("deployed");
  });
});
