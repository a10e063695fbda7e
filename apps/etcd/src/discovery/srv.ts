import { lookup as lookupHost } from "node:dns/promises";
import { parseHostUrl } from "@keelson/host/host-url";
import { CoreError, formatErrorChain, type Logger } from "@keelson/types";

/** Discovery of the initial cluster failed. */
export class DiscoveryError extends CoreError<"ERR_ETCD_DISCOVERY"> {
  readonly code = "ERR_ETCD_DISCOVERY";
}

/** DNS queries of discovery; a port with a fake in tests. */
export interface Resolver {
  /** Returns the SRV records of a name such as `_etcd-server._tcp.example.org`. */
  srv(name: string): Promise<readonly { readonly name: string; readonly port: number }[]>;
  /** Returns one address of a host. */
  address(host: string): Promise<string>;
}

export const SYSTEM_RESOLVER: Resolver = {
  srv: async (name) => {
    // Loaded only here: most members do not use discovery.
    const { lookupSrv } = await import("@keelson/etcd-client/dns");
    return await lookupSrv(name);
  },
  address: async (host) => (await lookupHost(host)).address,
};

export interface SrvOptions {
  readonly domain: string;
  /** Suffix of the service's name, for several clusters in one domain; may be empty. */
  readonly serviceName: string;
  readonly memberName: string;
  readonly advertisePeerUrls: readonly string[];
  readonly logger: Logger;
}

const SERVICES = [
  ["https", "etcd-server-ssl"],
  ["http", "etcd-server"],
] as const;

/**
 * Returns the initial cluster from the SRV records of a domain (upstream: client/pkg/srv GetCluster). The record that resolves to
 * one of this member's peer URLs gets its name; the others are numbered, since records have no names.
 * @returns `name=url,name=url`
 * @throws DiscoveryError
 */
export async function clusterFromSrv(options: SrvOptions, resolver: Resolver = SYSTEM_RESOLVER): Promise<string> {
  const { domain, serviceName, memberName, logger } = options;
  const own = new Map<string, string>();
  for (const url of options.advertisePeerUrls) own.set(await endpointOf(url, resolver), url.replace(/:.*/, ":"));
  const members: string[] = [];
  const failures: string[] = [];
  for (const [scheme, base] of SERVICES) {
    const service = serviceName === "" ? base : `${base}-${serviceName}`;
    const before = members.length;
    const fail = (error: unknown) =>
      void failures.push(`error querying DNS SRV records for _${service} ${formatErrorChain(error)}`);
    const records = await resolver.srv(`_${service}._tcp.${domain}`).catch(fail);
    for (const { name, port } of records ?? []) {
      const host = name.replace(/\.$/, "");
      const url = `${scheme}://${host.includes(":") ? `[${host}]` : host}:${port}`;
      try {
        const protocol = own.get(await endpointOf(url, resolver));
        if (protocol !== undefined && protocol !== `${scheme}:`) {
          throw new DiscoveryError(`${url} is this member, whose --initial-advertise-peer-urls are ${protocol}//`);
        }
        members.push(`${protocol === undefined ? members.length : memberName}=${url}`);
      } catch (error) {
        logger.warn("ignoring an SRV record", { service, url, error });
        fail(error);
      }
    }
    logger.info(`get cluster for ${base} SRV`, {
      "service-name": service,
      "discovery-srv": domain,
      "found-cluster": members.slice(before),
    });
  }
  if (members.length === 0) throw new DiscoveryError(failures.join("; ") || `no SRV records in ${domain}`);
  if (members.some((member) => member.startsWith(`${memberName}=`))) return members.join(",");
  throw new DiscoveryError(
    `cannot find local etcd member ${JSON.stringify(memberName)} in SRV records: none leads to --initial-advertise-peer-urls ${options.advertisePeerUrls.join(",")} (found ${members.join(",")})${failures.map((failure) => `; ${failure}`).join("")}`,
  );
}

/** Resolves a URL to address and port, to compare URLs with different names of a host. */
async function endpointOf(text: string, resolver: Resolver): Promise<string> {
  const parsed = parseHostUrl(text);
  if (parsed === undefined) throw new DiscoveryError(`${text} is no URL`);
  const { url, host } = parsed;
  return `${await resolver.address(host)} ${url.port || (url.protocol === "https:" ? "443" : "80")}`;
}
