// Docker needs its ports for the way back. If something else keeps one, the application stays down afterwards.
import type { ServiceEntity } from "@keelson/services/client";
import { publishedPorts, type UnitOption } from "@keelson/unit";
import type { Findings } from "./findings.ts";
import type { DockerPort } from "./inventory.ts";
import type { Comparison } from "./situation.ts";

type Binding = Omit<DockerPort, "target">;

/** A port of Docker's computer, and who has it. */
interface Use extends Binding {
  readonly user: string;
}

export interface Cluster {
  readonly services: readonly Pick<ServiceEntity, "name" | "project" | "ingressPorts">[];
  /** The units on this machine. */
  readonly units: readonly { readonly name: string; readonly options: readonly UnitOption[] }[];
  /** Whether this machine runs the ingress. */
  readonly isIngress: boolean;
}

const LIST_SOCKETS = "! command -v ss >/dev/null || ss --no-header --listening --numeric --tcp --udp";

const isAnyAddress = (address: string): boolean => ["0.0.0.0", "::", "*"].includes(address);

const isSamePort = (a: Binding, b: Binding): boolean => a.port === b.port && a.protocol === b.protocol;

const collide = (a: Binding, b: Binding): boolean =>
  isSamePort(a, b) && (a.address === b.address || isAnyAddress(a.address) || isAnyAddress(b.address));

/** Reads `[IP:]PORT`, in which an IPv6 address has brackets, and any address may end with `%INTERFACE`. */
function readBinding(text: string, protocol: string): Binding {
  const [, address = "0.0.0.0", port] = /^(?:(.*):)?(\d+)$/.exec(text) ?? [];
  return { address: address.replaceAll(/[[\]]|%.*/g, ""), port: Number(port), protocol };
}

function readSockets(output: string): Use[] {
  return Array.from(output.matchAll(/^(tcp|udp)(?: +\S+){3} +(\S+)/gm), ([, protocol = "tcp", local = ""]) => ({
    ...readBinding(local, protocol),
    user: "another program",
  }));
}

/** Returns the ports of this machine that the cluster has opened, and whether the project is the reason for each. */
function listClusterUses({ services, units, isIngress }: Cluster, project: string): (Use & { isOwn: boolean })[] {
  const proxied = services.flatMap(({ name, project: owner, ingressPorts = [] }) =>
    ingressPorts.map((port) => ({
      ...readBinding(String(port), "tcp"),
      user: `the ingress for ${name}`,
      isOwn: owner === project,
    })),
  );
  const own = services.filter((service) => service.project === project);
  const published = units.flatMap(({ name, options }) =>
    publishedPorts(options).map((text) => {
      const [local = text, protocol = "tcp"] = text.split("/");
      const isOwn = own.some((service) => name.startsWith(`${service.name}@`));
      return { ...readBinding(local, protocol), user: name, isOwn };
    }),
  );
  return [...(isIngress ? proxied : []), ...published];
}

/** Refuses the way back if a port of Docker's containers stays in use after the project's services have gone. */
export async function checkBusyPorts(comparison: Comparison, cluster: Cluster, findings: Findings): Promise<void> {
  const { site, project, docker, forgetData } = comparison;
  const consent = `${project.name}:ports`;
  if (forgetData.includes(consent)) return;
  const ofCluster = site.address === undefined ? listClusterUses(cluster, project.name) : [];
  const ofContainers = docker.others
    .filter(({ isRunning }) => isRunning)
    .flatMap(({ name, ports }) => ports.map((port) => ({ ...port, user: name })));
  const sockets = readSockets(await site.docker.run(LIST_SOCKETS));
  const ofPrograms = sockets.filter((socket) => !ofCluster.some((use) => isSamePort(use, socket)));
  const uses = [...ofCluster.filter(({ isOwn }) => !isOwn), ...ofContainers, ...ofPrograms];
  const starting = docker.containers.filter(({ isOneOff, isRunning }) => !isOneOff && !isRunning);
  for (const { name, ports } of starting)
    for (const wanted of ports.filter(({ port }) => port !== undefined)) {
      const use = uses.find((one) => collide(one, wanted));
      if (use !== undefined)
        findings.refuse(
          `${name} could not start, because ${use.user} uses port ${wanted.port}/${wanted.protocol} on ${site.docker.name}. Free that port first. If you will do so before docker compose up, add --forget-data ${consent}`,
        );
    }
}
