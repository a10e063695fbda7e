import { X509Certificate } from "node:crypto";
import { type Address, type Chain, foreign, identityOf, isSignedBy, keyIdOf } from "@keelson/trust";
import { formatErrorChain } from "@keelson/types";
import type { ClusterInfo, KnownMachine } from "./calls.ts";
import { DeskError } from "./errors.ts";
import { Line } from "./line.ts";
import { renew } from "./login.ts";
import { type Environment, ETCD_PORT, httpsUrl, TOOLS, variablesOf } from "./places.ts";
import { Profile } from "./profile.ts";

const DAY_MS = 86_400_000;
/** Age up to which a profile is used without asking the cluster, by tools that may be started in a loop. */
const FRESH_MS = 60_000;
const CLUSTER_MS = 12_000;
const byName = new Intl.Collator("en", { numeric: true });

/** A closed cluster, as a user reaches it. A machine is known by its key, a voter also by a certificate of the authority. */
export class Desk {
  readonly profile: Profile;
  readonly #signal: AbortSignal;
  /** The voter that answered last. */
  #server: Address | undefined;
  /** Why no voter has answered with a majority. The machines are those of an earlier answer then. */
  problem: string | undefined;

  constructor(profile: Profile, signal: AbortSignal) {
    this.profile = profile;
    this.#signal = signal;
  }

  /** Opens the chosen cluster, and brings the profile up to date if it answers. @throws DeskError */
  static async open(env: Environment, signal: AbortSignal, { mayBeStale = false } = {}): Promise<Desk> {
    const desk = new Desk(await Profile.open(env), signal);
    const { checkedMs = 0, machines } = desk.profile.known;
    if (mayBeStale && Math.abs(Date.now() - checkedMs) < FRESH_MS) return desk;
    try {
      await desk.cluster();
    } catch (error) {
      const isRefused = error instanceof DeskError && error.status >= 400 && error.status < 500;
      if (isRefused || machines.length === 0 || signal.aborted) throw error;
      desk.problem = formatErrorChain(error);
    }
    return desk;
  }

  /** All machines, by name. */
  get machines(): readonly KnownMachine[] {
    return this.profile.known.machines.toSorted((a, b) => byName.compare(a.name, b.name));
  }

  /** Returns who belongs to the cluster, from the first voter that answers, and notes it in the profile. Renews the user's certificate if that is due. @throws DeskError */
  async cluster(): Promise<ClusterInfo> {
    const { server, info } = await this.#first().catch(async (error: unknown) => {
      if (!(error instanceof DeskError) || error.status !== 401 || this.profile.isMachine) throw error;
      await renew(this.profile, this.#signal);
      return await this.#first();
    });
    const { authorities, revoked, machines } = info;
    const servers = machines.flatMap(({ role, address }) => (role === "voter" && address ? [address] : []));
    const checkedMs = Date.now();
    await this.profile.update({
      authorities: authorities.trusted,
      revoked,
      machines,
      checkedMs,
      ...(servers.length > 0 ? { servers } : {}),
    });
    [this.#server, this.problem] = [server, undefined];
    if (!this.profile.isMachine && this.#isDue(info)) await renew(this.profile, this.#signal, [server]).catch(() => {});
    return info;
  }

  /** Returns a line to a voter, for the calls that concern the cluster. @param except a machine that must not be the one */
  voter(except?: string): Line {
    const avoided = this.machines.find(({ name }) => name === except)?.address;
    const servers = [...(this.#server ? [this.#server] : []), ...this.profile.known.servers];
    const server = servers.find(({ host }) => host !== avoided?.host) ?? servers[0];
    if (server === undefined) throw this.#notStarted();
    return this.#line(server, (chain) => this.#judgeVoter(server, chain));
  }

  /** Returns a line to a machine, which has to prove its key. @throws DeskError */
  to({ name, key, address }: KnownMachine, signal = this.#signal): Line {
    if (address === undefined) throw new DeskError(`${name} has not reported its address yet`, 503);
    const judge = ([own]: Chain) => {
      if (keyIdOf(own.x509.publicKey) !== key) throw foreign(address, `is not ${name}`);
    };
    return this.#line(address, judge, signal);
  }

  /** Returns the variables with which fleetctl, etcdctl and locksmithctl reach the cluster. @param isSingle only the voter that answered last */
  variables({ isSingle = false } = {}): Record<string, string> {
    const { files, known } = this.profile;
    const server = this.#server ?? known.servers[0];
    if (server === undefined) throw this.#notStarted();
    const members = (isSingle ? [server] : known.servers).map(({ host }) => httpsUrl(host, ETCD_PORT));
    return {
      ...variablesOf(TOOLS.fleetctl, [httpsUrl(server.host, server.port)], files),
      ...variablesOf(TOOLS.etcdctl, members, files),
      ...variablesOf(TOOLS.locksmithctl, members, files),
    };
  }

  async #first(): Promise<{ server: Address; info: ClusterInfo }> {
    const { servers, name } = this.profile.known;
    if (servers.length === 0) throw this.#notStarted();
    const done = new AbortController();
    const signal = AbortSignal.any([this.#signal, done.signal]);
    const ask = async (server: Address) => {
      const line = this.#line(server, (chain) => this.#judgeVoter(server, chain), signal);
      const info = await line.call("cluster", {}, CLUSTER_MS).catch((error: unknown) => {
        // It is up, which is all that fleetctl needs for states.
        if (error instanceof DeskError) this.#server = server;
        throw error;
      });
      return { server, info };
    };
    try {
      return await Promise.any(servers.map(ask));
    } catch (error) {
      const { errors } = error as { readonly errors: readonly unknown[] };
      const answers = errors.filter((one) => one instanceof DeskError);
      // A voter with a wrong clock refuses every certificate.
      const answer = answers.find(({ status }) => status !== 401) ?? answers[0];
      const reasons = [...new Set(errors.map((one) => formatErrorChain(one)))].join("; ");
      throw answer ?? new DeskError(`no voter of ${name} answers: ${reasons}`, 503);
    } finally {
      done.abort();
    }
  }

  #judgeVoter(server: Address, chain: Chain): void {
    const { authorities, revoked, machines } = this.profile.known;
    const who = identityOf(chain[0].x509);
    if (who?.role !== "voter" || revoked.includes(who.key)) throw foreign(server);
    // After a theft nothing leads from the old authority to the new one.
    const isKnown = machines.some(({ key, role }) => key === who.key && role === "voter");
    if (!isKnown && !isSignedBy(chain, authorities)) throw foreign(server);
  }

  #isDue({ authorities, nowMs }: ClusterInfo): boolean {
    const own = new X509Certificate(this.profile.certificate);
    const issuing = authorities.trusted.find(({ id }) => id === authorities.issuing);
    const isOfIssuing = issuing !== undefined && own.verify(new X509Certificate(issuing.certificate).publicKey);
    return !isOfIssuing || nowMs - own.validFromDate.getTime() > DAY_MS;
  }

  #line(server: Address, judge: (chain: Chain) => void, signal = this.#signal): Line {
    return new Line({ server, cert: this.profile.certificate, key: this.profile.key, judge, signal });
  }

  #notStarted(): DeskError {
    return new DeskError(
      `the cluster ${this.profile.known.name} has not been started: boot its machines, then osctl cluster start`,
    );
  }
}
