import type { ServiceSite } from "../../harness/service-site.ts";

export const PROXY_TLS = "ssl crt /run/fleet/proxy/proxy.pem ca-file /run/fleet/proxy/trusted.pem verify required";

/** Returns the start of a command line that runs a program of the host in the network of a machine. */
export const inNetworkOf = ({ containers }: ServiceSite, machine: string) =>
  ["nsenter", `--net=/run/netns/${containers.netnsOf(machine)}`] as const;

/** Returns the address of the container of a service's first replica. */
export async function findContainer({ site }: ServiceSite, machine: string, service: string): Promise<string> {
  return (await site.on(machine, `sed -n s/^FLEET_ADDRESS=//p /run/fleet/files/${service}@1.service/variables`)).trim();
}

/** Returns the configuration of a HAProxy that does nothing but what some lines say. */
export function formatHaproxy(mode: "http" | "tcp", lines: string): string {
  return `global
 nbthread 1
 maxconn 1000
defaults
 mode ${mode}
 timeout connect 2s
 timeout client 1m
 timeout server 1m
 ${mode === "http" ? "http-reuse always" : ""}
listen it
 ${lines}
`;
}

/** Starts a further HAProxy on a machine, with the priority of `fleet-proxy`. */
export async function startHaproxy({ site }: ServiceSite, machine: string, config: string): Promise<void> {
  await site.on(
    machine,
    `file=$(mktemp -p /run); echo '${config}' >$file; systemd-run -q -p Type=notify -p CPUWeight=1000 --nice=-10 haproxy -Ws -f $file`,
  );
}
