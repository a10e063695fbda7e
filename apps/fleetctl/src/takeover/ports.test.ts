import { expect, it } from "vitest";
import { Findings } from "./findings.ts";
import type { DockerContainer, DockerPort } from "./inventory.ts";
import { comparePorts, type Surroundings } from "./ports.ts";
import type { NewReplica } from "./replicas.ts";
import { containerOf, NETWORK } from "./testing.ts";

const portOf = (address: string, more: Partial<DockerPort> = {}): DockerPort => ({
  address,
  port: 8080,
  target: 80,
  protocol: "tcp",
  ...more,
});
const EVERYWHERE = [portOf("0.0.0.0"), portOf("::")];
const UDP = EVERYWHERE.map((port) => ({ ...port, protocol: "udp" }));
const SAME = { ports: ["8080/tcp"], ipv6Ports: [8080] };

type Case = [title: string, docker: Partial<DockerContainer>, file: Partial<NewReplica>, Partial<Surroundings>];

function compare([, docker, file, surroundings]: Case): Findings {
  const findings = new Findings();
  const empty = { service: "web", index: 1, mounts: [], ports: [], ipv6Ports: [], proxiedPorts: [], networks: [] };
  comparePorts(
    { container: containerOf("web", docker), replica: { ...empty, ...file }, isSurplus: false },
    { hasIpv6: true, isElsewhere: false, networks: [NETWORK], ...surroundings },
    findings,
  );
  return findings;
}

it.for<Case>([
  ["on all addresses", { ports: EVERYWHERE }, SAME, {}],
  ["of a stopped container", { ports: EVERYWHERE, isRunning: false }, SAME, {}],
  ["on loopback", { ports: [portOf("127.0.0.1")] }, { ports: ["127.0.0.1:8080/tcp"] }, {}],
  ["for UDP on IPv4", { ports: UDP.slice(0, 1) }, { ports: ["8080/udp"] }, {}],
  [
    "on the address of another server",
    { ports: [portOf("192.0.2.1")] },
    { ports: ["192.0.2.2:8080/tcp"] },
    { isElsewhere: true },
  ],
])("keeps a port %s", (given) => {
  const { steps, problems } = compare(given);
  expect(problems).toEqual([]);
  expect(steps).toEqual([`publish port ${given[2].ports?.join()} of web`]);
});

it.for<[...Case, RegExp]>([
  ["that Docker's settings keep on loopback", { ports: [portOf("127.0.0.1")] }, SAME, {}, /Write 127.0.0.1:8080:80/],
  ["that only the file has", {}, { ports: ["8080/tcp"] }, {}, /would open port 8080/],
  ["that is random", { ports: [portOf("0.0.0.0", { port: undefined })] }, {}, {}, /random port/],
  ["that the proxy would get", { ports: EVERYWHERE }, { proxiedPorts: [8080] }, {}, /Remove mode: ingress/],
  ["on Docker's bridge", { ports: [portOf("172.18.0.1")] }, { ports: ["172.18.0.1:8080/tcp"] }, {}, /disappears/],
  ["for UDP on ::1", { ports: UDP }, { ports: ["8080/udp"] }, { hasIpv6: false }, /0.0.0.0:8080:80\/udp/],
  ["that would open to IPv6", { ports: [portOf("0.0.0.0")] }, SAME, {}, /would open to IPv6/],
  ["in a network with IPv6", { ports: EVERYWHERE, attachments: [{ ...NETWORK, hasIpv6: true }] }, SAME, {}, /IPv6/],
])("refuses a port %s", ([title, docker, file, surroundings, message]) => {
  expect(compare([title, docker, file, surroundings]).problems.join("\n")).toMatch(message);
});
