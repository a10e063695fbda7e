import type { MachineCondition } from "@keelson/fleet/internal";
import { run } from "@keelson/host/command";
import { pathExists } from "@keelson/host/optional";
import { asRoot } from "@keelson/host/stream-command";
import { probePort } from "@keelson/proxy";
import { type Ingress, VISITOR_ADDRESS } from "@keelson/proxy/core";
import { parseJsonObject } from "@keelson/types";
import type { Check, CheckContext } from "./check.ts";
import { judgeAdmission, type Ruleset } from "./core/firewall/admission.ts";
import {
  describeListeners,
  describeWebsites,
  hasBalancer,
  hasTunnel,
  updateVerdict,
  type Verdict,
} from "./core/firewall/findings.ts";
import { StandIn } from "./stand-in.ts";

const SCRIPT = "/usr/lib/rkt/rt-visitor";
const WEB_PORTS = [80, 443];
/** The key of the verdict on the websites. The key of a listener is its port. */
const WEBSITES = 0;
/** The JSON of nft is one line. */
const PRINT_RULES = "nft --json list ruleset || echo; iptables-save; echo @IPv6; ip6tables-save; :";
const RULES_BYTES_MAX = 32 * 2 ** 20;

/**
 * Tests whether the machine's firewall lets visitors reach the websites and the listeners of the ingress. A probe from
 * a stand-in settles that for most machines. If it fails, the firewall may still admit a load balancer or one
 * interface, so the rules decide.
 */
export class IngressPath implements Check {
  readonly name = "the firewall in front of the ingress";
  readonly intervalMs = 20_000;
  readonly #context: CheckContext;
  readonly #standIn: StandIn;
  /** The ports that the stand-in sends back. It gets no others, because containers can reach it too. */
  #reflected = WEB_PORTS.join();
  readonly #verdicts = new Map<number, Verdict>();

  constructor(context: CheckContext) {
    this.#context = context;
    this.#standIn = new StandIn(context, { unit: "fleet-visitor", link: "fleet-visitor", role: "visitor" });
  }

  listConditions(): MachineCondition[] {
    const ingress = this.#context.state.table?.ingress;
    if (ingress === undefined) return [];
    const ofWebsites = describeWebsites(ingress, this.#verdicts.get(WEBSITES));
    return [ofWebsites, describeListeners(ingress, this.#verdicts)].filter((condition) => condition !== undefined);
  }

  async check(): Promise<void> {
    const { state, clock } = this.#context;
    const ingress = state.table?.ingress;
    if (ingress === undefined) return this.#verdicts.clear();
    const listeners = ingress.listeners.map(({ port }) => port);
    const keys = ingress.hosts.length > 0 && !hasTunnel(ingress) ? [WEBSITES, ...listeners] : listeners;
    if (keys.length === 0 || !(await this.#ensureStandIn(listeners))) return this.#verdicts.clear();
    for (const key of this.#verdicts.keys()) if (!keys.includes(key)) this.#verdicts.delete(key);

    const nowMs = clock.monotonicMs();
    const due = keys.filter((key) => nowMs >= (this.#verdicts.get(key)?.dueMs ?? nowMs));
    const results = await Promise.all(due.map(async (key) => ({ key, ports: await listBlockedPorts(ingress, key) })));
    let rules: Ruleset | undefined;
    for (const { key, ports } of results) {
      const admission = ports.length === 0 ? "everybody" : judgeAdmission((rules ??= await this.#readRules()), ports);
      this.#verdicts.set(key, updateVerdict(this.#verdicts.get(key), { admission, ports }, nowMs));
    }
  }

  async #ensureStandIn(listeners: readonly number[]): Promise<boolean> {
    if (!(await pathExists(SCRIPT))) return false;
    const ports = [...new Set([...WEB_PORTS, ...listeners])].join();
    if (ports !== this.#reflected) this.#standIn.discard();
    this.#reflected = ports;
    return await this.#standIn.ensure([SCRIPT, VISITOR_ADDRESS, ports]);
  }

  async #readRules(): Promise<Ruleset> {
    const argv = asRoot("read the rules of the firewall", ["sh", "-c", PRINT_RULES]);
    const { stdout, truncated } = await run(argv, { maxOutputBytes: RULES_BYTES_MAX, signal: this.#context.signal });
    const [, nft = "", ip = "", ip6 = ""] = /^([^\n]*)(.*)\n@IPv6\n(.*)$/s.exec(truncated ? "" : stdout) ?? [];
    return { nft: parseJsonObject(nft), ip, ip6 };
  }
}

/** Returns the ports of which clients need one, or none if the stand-in reaches one. */
async function listBlockedPorts(ingress: Ingress, key: number): Promise<number[]> {
  // A listener is never probed over loopback, because that connection would reach the application.
  const needed = key === WEBSITES ? await listWebPorts(ingress) : [key];
  return (await listAnswering(VISITOR_ADDRESS, needed)).length > 0 ? [] : needed;
}

async function listWebPorts(ingress: Ingress): Promise<number[]> {
  const open = await listAnswering("127.0.0.1", WEB_PORTS);
  // With certificates, port 80 only redirects, unless a load balancer has ended TLS.
  return hasBalancer(ingress) ? open : open.slice(-1);
}

async function listAnswering(address: string, ports: readonly number[]): Promise<number[]> {
  const results = await Promise.all(ports.map((port) => probePort(address, port)));
  return ports.filter((_, i) => results[i] === "answered");
}
