// Turns what the firewall does to the ports of the ingress into conditions.
import type { MachineCondition } from "@keelson/fleet/internal";
import type { Ingress } from "@keelson/proxy/core";
import type { Admission } from "./admission.ts";

type Proxies = Pick<Ingress, "trusted" | "proxyProtocol">;

/** The last result for the websites or for one listener. */
export interface Verdict {
  readonly admission: Admission;
  /** The ports that the stand-in could not reach. */
  readonly ports: readonly number[];
  /** Whether the previous test had the same result. Otherwise an administrator may be in the middle of a change. */
  readonly isLasting: boolean;
  /** The time before which it is not tested again. */
  readonly dueMs: number;
}

/** A firewall that admits only some addresses stays that way, and reading its rules starts processes. */
const RESTRICTED_MS = 180_000;

export const hasBalancer = ({ trusted, proxyProtocol = [] }: Proxies): boolean =>
  trusted.length + proxyProtocol.length > 0;

/** Reports whether visitors may come through a tunnel that ends on this machine. */
export const hasTunnel = ({ trusted }: Proxies): boolean => trusted.some((network) => network.startsWith("127."));

export function updateVerdict(
  last: Verdict | undefined,
  { admission, ports }: Pick<Verdict, "admission" | "ports">,
  nowMs: number,
): Verdict {
  const isLasting = admission === last?.admission;
  const mayRest = isLasting && ports.length > 0 && admission !== "nobody";
  return { admission, ports, isLasting, dueMs: mayRest ? nowMs + RESTRICTED_MS : nowMs };
}

export function describeWebsites(ingress: Proxies, verdict: Verdict | undefined): MachineCondition | undefined {
  if (verdict?.isLasting !== true || verdict.admission === "everybody") return undefined;
  const port = `port ${verdict.ports.join(" or ")}`;
  const remedy = formatRemedy([80, 443]);
  if (verdict.admission === "nobody")
    return {
      type: "IngressBlocked",
      severity: "problem",
      message: `the firewall lets no visitor reach ${port} of the ingress: ${remedy}`,
    };
  if (hasBalancer(ingress)) return undefined;
  return {
    type: "IngressRestricted",
    severity: "notice",
    message: `the firewall lets only some addresses reach ${port} of the ingress: name your load balancers with fleetctl ingress --trust, or ${remedy}`,
  };
}

/** Returns one condition for all blocked listeners. It is normal to open such a port only to some addresses. */
export function describeListeners(
  ingress: Proxies & Pick<Ingress, "listeners">,
  verdicts: ReadonlyMap<number, Verdict>,
): MachineCondition | undefined {
  const blocked = ingress.listeners.filter(({ port }) => {
    const verdict = verdicts.get(port);
    return verdict?.isLasting === true && verdict.admission === "nobody";
  });
  if (blocked.length === 0) return undefined;
  const places = blocked.map(({ port, service }) => `port ${port} of ${service}`).join(", ");
  return {
    type: "IngressBlocked",
    detail: "listeners",
    severity: hasTunnel(ingress) ? "notice" : "problem",
    message: `the firewall lets no client reach ${places}: ${formatRemedy(blocked.map(({ port }) => port))}`,
  };
}

function formatRemedy(ports: readonly number[]): string {
  const rule = `tcp dport { ${ports.join(", ")} } accept`;
  return `run "ufw allow ${ports.join(",")}/tcp", or add this nftables rule to its input chain: ${rule}`;
}
