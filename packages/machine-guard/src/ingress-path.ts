import type { MachineCondition } from "@keelson/fleet/internal";
import { run } from "@keelson/host/command";
import { pathExists } from "@keelson/host/optional";
import { asRoot } from "@keelson/host/stream-command";
import { probePort } from "@keelson/proxy";
import { parseJsonObject } from "@keelson/types";
import type { Check, CheckContext } from "./check.ts";
import { type Admission, judgeAdmission, type Ruleset } from "./core/firewall/admission.ts";
import { StandIn } from "./stand-in.ts";

const SCRIPT = "/usr/lib/rkt/rt-visitor";
/** The dummy address of RFC 7600, which no host has. */
const VISITOR = "192.0.0.8";
const [HTTP_PORT, HTTPS_PORT] = [80, 443];
/** The JSON of nft is one line. */
const PRINT_RULES = "nft --json list ruleset || echo; iptables-save; echo @IPv6; ip6tables-save; :";
const RULES_BYTES_MAX = 32 * 2 ** 20;
/** Times between two checks. A firewall that admits only a load balancer stays that way, and each look at its rules starts processes. */
const [INTERVAL_MS, RESTRICTED_MS] = [20_000, 180_000];

/**
 * Tests whether the machine's firewall lets visitors reach the ingress. A probe from a stand-in settles that for most machines. If it fails, the
 * firewall may still admit a load balancer or one interface, so the rules decide.
 */
export class IngressPath implements Check {
  readonly name = "the firewall in front of the ingress";
  intervalMs = INTERVAL_MS;
  readonly #context: CheckContext;
  readonly #standIn: StandIn;
  #last: Admission = "everybody";
  #conditions: MachineCondition[] = [];

  constructor(context: CheckContext) {
    this.#context = context;
    this.#standIn = new StandIn(context, { unit: "fleet-visitor", link: "fleet-visitor", role: "visitor" });
  }

  listConditions(): MachineCondition[] {
    return this.#conditions;
  }

  async check(): Promise<void> {
    const { hosts = [], trusted = [], proxyProtocol = [] } = this.#context.state.table?.ingress ?? {};
    const hasBalancer = trusted.length + proxyProtocol.length > 0;
    // Visitors may come through a tunnel that ends on this machine.
    const isExposed = hosts.length > 0 && !trusted.some((network) => network.startsWith("127."));
    const ports = isExposed ? await this.#listBlockedPorts(hasBalancer) : [];
    const admission = ports.length === 0 ? "everybody" : judgeAdmission(await this.#readRules(), ports);
    // An administrator may be in the middle of a change.
    const isLasting = admission === this.#last;
    this.#last = admission;
    this.intervalMs = isLasting && ports.length > 0 && admission !== "nobody" ? RESTRICTED_MS : INTERVAL_MS;
    const isIntended = admission === "everybody" || (admission === "some" && hasBalancer);
    this.#conditions = isIntended || !isLasting ? [] : [describeBlockage(admission, ports)];
  }

  /** Returns the ports of which visitors need one, or none if the stand-in reaches one. */
  async #listBlockedPorts(hasBalancer: boolean): Promise<number[]> {
    if (!(await pathExists(SCRIPT)) || !(await this.#standIn.ensure([SCRIPT, VISITOR]))) return [];
    const listAnswering = async (address: string, ports: number[]) => {
      const results = await Promise.all(ports.map((port) => probePort(address, port)));
      return ports.filter((_, i) => results[i] === "answered");
    };
    const open = await listAnswering("127.0.0.1", [HTTP_PORT, HTTPS_PORT]);
    // With certificates, port 80 only redirects, unless a load balancer has ended TLS.
    const needed = hasBalancer ? open : open.slice(-1);
    return (await listAnswering(VISITOR, needed)).length > 0 ? [] : needed;
  }

  async #readRules(): Promise<Ruleset> {
    const argv = asRoot("read the rules of the firewall", ["sh", "-c", PRINT_RULES]);
    const { stdout, truncated } = await run(argv, { maxOutputBytes: RULES_BYTES_MAX, signal: this.#context.signal });
    const [, nft = "", ip = "", ip6 = ""] = /^([^\n]*)(.*)\n@IPv6\n(.*)$/s.exec(truncated ? "" : stdout) ?? [];
    return { nft: parseJsonObject(nft), ip, ip6 };
  }
}

function describeBlockage(admission: Admission, ports: readonly number[]): MachineCondition {
  const port = `port ${ports.join(" or ")}`;
  const remedy =
    'run "ufw allow 80,443/tcp", or add this nftables rule to its input chain: tcp dport { 80, 443 } accept';
  return admission === "nobody"
    ? {
        type: "IngressBlocked",
        severity: "problem",
        message: `the firewall lets no visitor reach ${port} of the ingress: ${remedy}`,
      }
    : {
        type: "IngressRestricted",
        severity: "notice",
        message: `the firewall lets only some addresses reach ${port} of the ingress: name your load balancers with fleetctl ingress --trust, or ${remedy}`,
      };
}
