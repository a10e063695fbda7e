// Translates the variables that nginx-proxy reads from other containers.
import type { Output } from "../output.ts";
import { splitList } from "./labels.ts";

/** What `NETWORK_ACCESS=internal` admits. */
const PRIVATE_NETWORKS = "127.0.0.0/8 10.0.0.0/8 172.16.0.0/12 192.168.0.0/16 fc00::/7";

/** Translates `VIRTUAL_HOST` and its companions. The container still gets them. */
export function translateVirtualHost(out: Output): void {
  const read = (name: string) => {
    const node = out.service.peek("environment")?.peek(name);
    return node?.text ? node.with(node.value, name) : undefined;
  };
  const [hosts, port, path, destination, protocol] = ["HOST", "PORT", "PATH", "DEST", "PROTO"].map((name) =>
    read(`VIRTUAL_${name}`),
  );
  read("VIRTUAL_HOST_MULTIPORTS")?.refuse(
    "is not supported, because the ingress reaches one port of a container: use VIRTUAL_HOST, and publish the others with ports",
  );
  if (hosts === undefined) return;
  const prefix = path?.text.replace(/\/$/, "") ?? "";
  if (/\s/.test(prefix)) path?.refuse("must be a plain path, such as /api");
  for (const host of splitList(hosts)) out.add("X-Fleet", "Host", host + prefix, hosts);
  if (port !== undefined && out.last("Port") === undefined) out.add("X-Fleet", "Port", `${port.text}/http`, port);
  if (destination?.text !== "/") destination?.refuse("can only be /, which removes VIRTUAL_PATH from requests");
  else if (prefix !== "") out.add("X-Fleet", "StripPrefix", prefix, destination);
  if (protocol?.text === "grpc") out.add("X-Fleet", "GRPC", "true", protocol);
  else if (protocol?.text !== "http") protocol?.refuse("must be http or grpc: let the container speak plain HTTP");
  const access = read("NETWORK_ACCESS");
  if (access?.text === "internal") out.add("X-Fleet", "AllowIP", PRIVATE_NETWORKS, access);
}
