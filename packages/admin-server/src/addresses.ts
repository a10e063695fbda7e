import { randomBytes } from "node:crypto";
import { replaceFile } from "@keelson/host/files";
import { readOptional } from "@keelson/host/optional";
import {
  type Address,
  bareCertificate,
  type Chain,
  foreign,
  keyIdOf,
  type State,
  type TrustAgent,
  TrustError,
} from "@keelson/trust";
import type { Layout } from "./layout.ts";

const PROBE_MS = 5_000;
/** Time for which a clone is reported after its last call. It calls every 10 s. */
const CLONE_MS = 30_000;
const ALIASES_MAX = 16;

/** Changes with each start of fleetd, and differs between a machine and its clone. */
export const START_ID = `${process.pid} ${randomBytes(8).toString("hex")}`;

/** The names and addresses of a machine, and the clones that have its key. */
export class Addresses {
  readonly #layout: Layout;
  #aliases: readonly string[];
  #clone: { readonly host: string; readonly atMs: number } | undefined;

  private constructor(layout: Layout, aliases: readonly string[]) {
    this.#layout = layout;
    this.#aliases = aliases;
  }

  static async open(layout: Layout): Promise<Addresses> {
    return new Addresses(layout, (await readOptional(layout.aliases))?.match(/\S+/g) ?? []);
  }

  /** Returns what a server's certificate names, its address first. Loopback is for tunnels and forwarded ports. */
  hostsOf(host: string, name: string): string[] {
    return [host, name, "127.0.0.1", "localhost", ...this.#aliases].filter((one) => /^[\w.:-]+$/.test(one));
  }

  /** Takes an address: the machine gets a certificate for it, and its member tells the others. */
  async moveTo(agent: TrustAgent, host: string): Promise<void> {
    const { state, settings } = agent.machine;
    await agent.dispatch({
      type: "moved",
      hosts: this.hostsOf(host, state.name),
      address: { ...settings.address, host },
    });
  }

  /** Adds a host to the certificate, in place of the oldest alias if there are too many. */
  async addAlias(agent: TrustAgent, host: string): Promise<void> {
    const aliases = [...new Set([...this.#aliases, host])].slice(-ALIASES_MAX);
    await replaceFile(this.#layout.aliases, `${aliases.join("\n")}\n`, { mode: 0o600 });
    this.#aliases = aliases;
    await this.moveTo(agent, agent.machine.settings.address.host);
  }

  noteClone(host: string): void {
    this.#clone = { host, atMs: performance.now() };
  }

  /** Names a clone of this machine that is running. */
  get problem(): string | undefined {
    if (this.#clone === undefined || performance.now() - this.#clone.atMs > CLONE_MS) return undefined;
    return `a clone at ${this.#clone.host} has the same key; switch it off, and make new machines with osctl cluster add`;
  }
}

/** Reports whether another machine answers with this machine's key at an address, and tells it of this one. */
export async function isTaken(
  server: Address,
  { id, key, name }: State,
  host: string,
  signal: AbortSignal,
): Promise<boolean> {
  const { isUnknownCall, Connection } = await import("@keelson/admin-client");
  const verify = ([{ x509 }]: Chain) => {
    if (keyIdOf(x509.publicKey) !== id) throw foreign(server);
  };
  try {
    const connection = new Connection({ server, cert: bareCertificate(name, key), key, verify, signal });
    return (await connection.call("claim", { startId: START_ID, host }, PROBE_MS)).isTaken;
  } catch (error) {
    if (error instanceof TrustError) return false;
    // It has this key, and runs another version.
    if (isUnknownCall(error)) return true;
    throw error;
  }
}
