import { expect, it } from "vitest";
import { type Cluster, checkBusyPorts } from "./busy-ports.ts";
import { Findings } from "./findings.ts";
import type { DockerContainer } from "./inventory.ts";
import type { Comparison } from "./situation.ts";
import { containerOf } from "./testing.ts";

const ports = [{ address: "203.0.113.1", port: 80, target: 80, protocol: "tcp" }];
const OWN = { name: "shop-web", project: "shop", ingressPorts: [80, 443] };
const OTHER = { name: "blog-web", project: "blog", ingressPorts: [80, 443] };
const publishing = (name: string) => ({
  name,
  options: [{ section: "Service", name: "ExecStart", value: "podman run -p 80:80 web" }],
});

interface Surroundings extends Partial<Cluster> {
  readonly socket?: string;
  readonly others?: DockerContainer[];
  readonly address?: string;
}

it.for<[Surroundings, string | undefined]>([
  [{ socket: "*:80" }, undefined],
  [{ socket: "*:80", services: [OWN, OTHER] }, "the ingress for blog-web"],
  [{ services: [OWN, OTHER], isIngress: false }, undefined],
  [{ services: [OWN, OTHER], address: "old" }, undefined],
  [{ socket: "0.0.0.0:80", address: "old" }, "another program"],
  [{ socket: "127.0.0.53%lo:80", address: "old" }, undefined],
  [{ units: [publishing("shop-web@1.service")] }, undefined],
  [{ units: [publishing("blog-web@1.service")] }, "blog-web@1.service"],
  [{ others: [containerOf("proxy", { ports })] }, "shop-proxy-1"],
])("finds who keeps a port that Docker needs: %j", async ([{ socket, others = [], address, ...cluster }, user]) => {
  const run = async () => (socket === undefined ? "" : `tcp LISTEN 0      4096   ${socket}   0.0.0.0:*\n`);
  const comparison = {
    site: { address, docker: { name: "the server", run } },
    project: { name: "shop" },
    docker: { containers: [containerOf("web", { ports, isRunning: false })], others },
    forgetData: [],
  } as unknown as Comparison;
  const findings = new Findings();
  await checkBusyPorts(comparison, { services: [OWN], units: [], isIngress: true, ...cluster }, findings);
  expect(findings.problems[0]?.replace(/.* because (.*) uses .*/, "$1")).toBe(user);
});
