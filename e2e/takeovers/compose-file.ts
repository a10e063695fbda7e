import { listMounts, type Mount, type Port, type Project, type Service } from "./model.ts";

/** Returns the Compose file of a project. The services get `release` as a variable. */
export function formatComposeFile(project: Project, release: number): string {
  const services = project.services.flatMap((service) => formatService(project, service, release));
  const named = listMounts(project).filter((mount) => mount.kind === "named");
  const volumes = new Set(named.map(({ source, device }) => formatVolume(source, device)));
  return ["services:", ...services, ...(volumes.size > 0 ? ["volumes:", ...volumes] : [])].join("\n");
}

function formatService(project: Project, service: Service, release: number): string[] {
  const sockets = service.ports.flatMap(listSockets);
  const command = ["perl", "/application/serve.pl", `${project.name}-${service.name}`, ...sockets];
  const lines = [
    `  ${service.name}:`,
    "    image: application",
    `    command: ${command.join(" ")}`,
    `    restart: ${service.restart}`,
    `    environment: { RELEASE: "${release}" }`,
  ];
  if (service.user !== undefined) lines.push(`    user: "${service.user}"`);
  if (service.hasInit) lines.push("    init: true");
  if (service.ports.length > 0) lines.push(`    ports: [${service.ports.map(formatPort).join(", ")}]`);
  if (service.mounts.length > 0) lines.push(`    volumes: [${service.mounts.map(formatMount).join(", ")}]`);
  return lines;
}

function listSockets({ target, count, protocol }: Port): string[] {
  return Array.from({ length: count }, (_, offset) => `${target + offset}/${protocol}`);
}

/** Returns `first`, or the range of `count` ports that begins there. */
export function formatRange(first: number, count: number, separator = "-"): string {
  return count === 1 ? String(first) : `${first}${separator}${first + count - 1}`;
}

function formatPort({ address, published, target, count, protocol, isIngress }: Port): string {
  if (published === undefined) return `"${target}"`;
  if (isIngress) return `{ target: ${target}, published: "${published}", mode: ingress }`;
  const prefix = address === undefined ? "" : `${address}:`;
  const suffix = protocol === "udp" ? "/udp" : "";
  return `"${prefix}${formatRange(published, count)}:${formatRange(target, count)}${suffix}"`;
}

function formatMount(mount: Mount): string {
  if (mount.kind === "anonymous") return `"${mount.target}"`;
  return `"${mount.source}:${mount.target}${mount.isReadOnly ? ":ro" : ""}"`;
}

function formatVolume(name: string, device: string | undefined): string {
  if (device === undefined) return `  ${name}:`;
  return `  ${name}: { driver_opts: { type: none, o: bind, device: "${device}" } }`;
}
