// The containers that only serve Docker: proxies that watch its socket, and updaters. The ingress and `fleetctl deploy` replace them.
import type { Node } from "../../node.ts";
import type { Project } from "../../read/project.ts";
import { readLabels } from "./labels.ts";
import type { TraefikSetup } from "./traefik.ts";

export const DOCKER_SOCKET = /\/(?:docker|podman)\.sock$/;
const TOOLS =
  /(?:^|\/)(?:traefik|nginx-proxy|docker-gen|acme-companion|(?:docker-)?letsencrypt-nginx-proxy-companion|watchtower|ouroboros|diun|autoheal|(?:docker-)?socket-proxy)(?:[:@]|$)/;
/** What an entry point is assumed to be for if the Compose file does not say. */
const WEB_ENTRY_POINT = /^(?:web(?:-?secured?)?|https?|(?:in)?secure)$/i;

const imageOf = (service: Node): string => service.peek("image")?.text ?? "";
const listMounts = (service: Node): Node[] => service.peek("volumes")?.items ?? [];
const hasSocket = (service: Node): boolean =>
  listMounts(service).some((mount) => DOCKER_SOCKET.test(mount.peek("source")?.text ?? ""));
const isTraefik = (service: Node): boolean => /(?:^|\/)traefik(?:[:@]|$)/.test(imageOf(service));

/** Returns the services that `--without-docker-tools` leaves out. nginx-proxy is often built locally, and then known by the place of its socket. */
export function findDockerTools({ services }: Project): Map<string, Node> {
  const hasRelay = services.values().some((service) => /socket-proxy/.test(imageOf(service)));
  const isTool = (service: Node) =>
    (TOOLS.test(imageOf(service)) && (hasRelay || hasSocket(service))) ||
    listMounts(service).some((mount) => mount.peek("target")?.text === "/tmp/docker.sock");
  return new Map([...services].filter(([, service]) => isTool(service)));
}

/** Returns the settings in Traefik's flags and variables, in the form `entrypoints.web.address=:80`. */
function listSettings(service: Node): { text: string; node: Node }[] {
  const flags = (service.peek("command")?.items ?? []).flatMap((node) =>
    node.text.split(/\s+/).map((text) => ({ text, node })),
  );
  const variables = [...(service.peek("environment")?.fields ?? [])].map(([name, node]) => ({
    text: `${name.replace(/^TRAEFIK_/, "").replaceAll("_", ".")}=${node.text}`,
    node,
  }));
  return [...flags, ...variables].map(({ text, node }) => ({ text: text.replace(/^--/, "").toLowerCase(), node }));
}

const isPublicWebPort = (port: Node): boolean =>
  /^(?:80|443)$/.test(port.peek("published")?.text ?? "") &&
  /^(?:0\.0\.0\.0|::)?$/.test(port.peek("host_ip")?.text ?? "");

/** Reports whether a service takes the ports of the ingress. */
export const publishesWebPorts = (service: Node): boolean => (service.peek("ports")?.items ?? []).some(isPublicWebPort);

/** Reads what the translation of labels needs to know about the project's Traefik, if it has one. */
export function readTraefikSetup({ services }: Project): TraefikSetup {
  const traefik = services.values().find(isTraefik);
  const settings = traefik === undefined ? [] : listSettings(traefik).map(({ text }) => text);
  const publicPorts = (traefik?.peek("ports")?.items ?? [])
    .filter(isPublicWebPort)
    .map((port) => port.peek("target")?.text);
  return {
    labels: new Map([...services.values()].flatMap((service) => [...readLabels(service)])),
    needsEnableLabel: settings.some((text) => text.endsWith(".exposedbydefault=false")),
    isPublic(name) {
      const address = settings.find((text) => text.startsWith(`entrypoints.${name.toLowerCase()}.address=`));
      if (address === undefined) return WEB_ENTRY_POINT.test(name);
      const port = /=(?:0\.0\.0\.0)?:(\d+)(?:\/tcp)?$/.exec(address)?.[1];
      return port !== undefined && ["80", "443", ...publicPorts].includes(port);
    },
  };
}

/** Refuses to leave out a proxy whose own configuration may restrict access. */
export function checkLeftOut({ host }: Project, service: Node): void {
  const remedy = "Write BasicAuth or AllowIP in the x-fleet of each service that needs it, and remove this";
  for (const { text, node } of isTraefik(service) ? listSettings(service) : [])
    if (/^entrypoints\.[^.]+\.http\.(?:middlewares|tls\.options)/.test(text))
      node.refuse(`applies to all requests, and may restrict access. ${remedy}`);
  for (const port of service.peek("ports")?.items ?? [])
    if (
      /^(?:80|443)$/.test(port.peek("target")?.text ?? "") &&
      !/^(?:0\.0\.0\.0|::)?$/.test(port.peek("host_ip")?.text ?? "")
    )
      port.refuse(`limits the proxy to one address, but the ingress answers on all. ${remedy}`);
  for (const mount of listMounts(service)) {
    const [source, target = ""] = [mount.peek("source"), mount.peek("target")?.text];
    const isBound = mount.peek("type")?.text === "bind";
    const found = isBound && source !== undefined ? host.stat(source.filePath) : undefined;
    const text =
      source !== undefined && found?.isDirectory === false && /\.(?:ya?ml|toml|conf)$|vhost\.d/.test(target)
        ? host.readText(source.filePath)
        : undefined;
    const restricts = /traefik\.\w+$/.test(target)
      ? /^[^#\n]*\bmiddlewares\b/m
      : /^\s*(?:deny|auth_basic|auth_request|ssl_verify_client)\s/m;
    if (target.startsWith("/etc/nginx/htpasswd") || restricts.test(text ?? ""))
      mount.refuse(`has ${target}, which may restrict access. ${remedy}`);
    else if (isBound && text === undefined && /^\/(?:etc\/(?:traefik|nginx\/(?:vhost|conf)\.d)|traefik\.)/.test(target))
      mount.warn(`has ${target}, which is not read: if it restricts access, write BasicAuth or AllowIP in x-fleet`);
  }
}
