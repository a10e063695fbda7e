import { X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { type Address, type Chain, foreign, identityOf, isSignedBy, keyIdOf, TrustError } from "@keelson/trust";
import { formatErrorChain } from "@keelson/types";
import type { ClusterInfo, KnownMachine } from "./calls.ts";
import { Connection, ignoreUnreachable, isUnknownCall } from "./connection.ts";
import { AdminError } from "./errors.ts";
import { greet } from "./greet.ts";
import { renew } from "./login.ts";
import { askMember, type MemberAnswer } from "./member.ts";
import { type Environment, ETCD_PORT, httpsUrl, TOOLS, variablesOf } from "./places.ts";
import { type Endpoint, Profile } from "./profile.ts";
import type { Relay } from "./relay.ts";
import { afterAnswer, isSameAddress, reachedEndpoint, routeTo, serverAddresses, serverEndpoints } from "./routes.ts";
import { findStaleAddress } from "./stale-address.ts";

const DAY_MS = 86_400_000;
/** Age up to which a profile is used without asking the cluster, by tools that may be started in a loop. */
const FRESH_MS = 60_000;
const CLUSTER_MS = 12_000;
/** Head start of the recorded addresses, through which all machines can be reached, over other endpoints. */
const HEAD_START_MS = 1_000;
const byName = new Intl.Collator("en", { numeric: true });

/** A cluster with mTLS, as a user reaches it. A machine is known by its key, a server also by a certificate of the CA. */
export class AdminClient {
  readonly profile: Profile;
  readonly #signal: AbortSignal;
  /** The server that answered last, with or without a quorum. */
  #server: Address | undefined;
  #isOrdered = false;
  /** Why no server has answered with a quorum. The machines are those of an earlier answer then. */
  problem: string | undefined;
  /** The latest answer of {@link AdminClient.cluster}. */
  info: ClusterInfo | undefined;

  constructor(profile: Profile, signal: AbortSignal) {
    this.profile = profile;
    this.#signal = signal;
  }

  /**
   * Opens the chosen cluster, and brings the profile up to date if it answers. It uses the fastest server. With `isOrdered`, it prefers the same one
   * every time, which an upload needs in order to resume.
   *
   * @throws AdminError
   */
  static async open(
    env: Environment,
    signal: AbortSignal,
    { mayBeStale = false, isOrdered = false } = {},
  ): Promise<AdminClient> {
    const client = new AdminClient(await Profile.open(env), signal);
    client.#isOrdered = isOrdered;
    const { checkedMs = 0, machines } = client.profile.known;
    if (mayBeStale && Math.abs(Date.now() - checkedMs) < FRESH_MS) return client;
    try {
      await client.cluster();
    } catch (error) {
      const isRefused = error instanceof AdminError && error.status >= 400 && error.status < 500;
      if (isRefused || signal.aborted) throw error;
      if (client.profile.isMachine) await client.#discoverServers();
      else if (machines.length === 0) throw error;
      const stale = client.profile.isMachine ? await findStaleAddress() : undefined;
      client.problem = [formatErrorChain(error), stale].filter(Boolean).join(". ");
    }
    return client;
  }

  /** All machines, by name. */
  get machines(): readonly KnownMachine[] {
    return this.profile.known.machines.toSorted((a, b) => byName.compare(a.name, b.name));
  }

  /** Returns who belongs to the cluster, from the first server that answers, and notes it in the profile. Renews the user's certificate if that is due. @throws AdminError */
  async cluster(): Promise<ClusterInfo> {
    if (this.profile.isMachine) await this.profile.reload();
    const { server, shown, info } = await this.#first().catch(async (error: unknown) => {
      if (!(error instanceof AdminError) || error.status !== 401 || this.profile.isMachine) throw error;
      await renew(this.profile, this.#signal);
      return await this.#first();
    });
    const { caBundle, revoked, machines } = info;
    const checkedMs = Date.now();
    await this.profile.update({
      caBundle: caBundle.trusted,
      revoked,
      checkedMs,
      ...afterAnswer(this.profile.known, machines, server, keyIdOf(shown.publicKey)),
    });
    [this.#server, this.problem, this.info] = [server, undefined, info];
    if (!this.profile.isMachine && this.#isDue(info)) {
      // The present certificate still works.
      await renew(this.profile, this.#signal, [server]).catch((error: unknown) =>
        process.emitWarning(`your certificate was not renewed: ${formatErrorChain(error)}`),
      );
    }
    if (reachedEndpoint(this.profile.known)?.isGiven === true) await this.#addAlias(server, shown);
    return info;
  }

  /** Returns a connection to a server, for the calls that concern the cluster. @param except a machine that must not be the one */
  server(except?: string): Connection {
    const avoided = this.machines.find(({ name }) => name === except);
    const servers = [...(this.#server ? [this.#server] : []), ...this.#servers()];
    const server = servers.find((one) => !isSameAddress(one, avoided && routeTo(this.#routes, avoided))) ?? servers[0];
    if (server === undefined) throw this.#notStarted();
    return this.#connect(server, (chain) => this.#verifyServer(server, chain));
  }

  /** Returns a connection to a machine, which has to prove its key. If necessary, it passes through the server that answered last. @throws AdminError */
  to(machine: KnownMachine, signal = this.#signal): Connection {
    const [address, server] = [routeTo(this.#routes, machine), this.#server];
    if (server === undefined || isSameAddress(server, address)) return this.at(machine, address, signal);
    const verify = (chain: Chain) => this.#verifyServer(server, chain);
    const relay: Relay = (input, ended) =>
      this.#connect(server, verify, ended).stream("relay", { key: machine.key }, input);
    return this.at(machine, address, signal, relay);
  }

  /** Returns a connection to a machine at a certain address. @throws AdminError */
  at({ name, key }: KnownMachine, address: Address | undefined, signal = this.#signal, relay?: Relay): Connection {
    if (address === undefined) throw new AdminError(`${name} has not reported its address yet`, 503);
    const verify = ([own]: Chain) => {
      if (keyIdOf(own.x509.publicKey) !== key) throw foreign(address, `is not ${name}`);
    };
    return this.#connect(address, verify, signal, relay);
  }

  /** Has all servers that answer at given endpoints put those into their certificates. */
  async addAliases(): Promise<void> {
    const given = serverEndpoints(this.profile.known).filter(({ isGiven }) => isGiven);
    const add = async (endpoint: Endpoint) => {
      const greeted = await greet(this.profile, endpoint, this.#signal).catch((error: unknown) => {
        if (!(error instanceof TrustError)) throw error;
      });
      if (greeted !== undefined && greeted.key === endpoint.key) await this.#addAlias(endpoint, greeted.chain[0].x509);
    };
    await Promise.all(given.map(add));
  }

  /** Notes an address at which a server has answered, until the cluster has recorded it. */
  async remember({ key, address }: KnownMachine): Promise<void> {
    const { known } = this.profile;
    if (address === undefined || serverAddresses(known).some((one) => isSameAddress(one, address))) return;
    await this.profile.update({ endpoints: [...(known.endpoints ?? []), { ...address, key, isGiven: false }] });
  }

  /** Asks the etcd member of a server itself, since it may work while fleetd does not. Returns undefined if it does not answer. */
  async member(machine: KnownMachine): Promise<MemberAnswer | undefined> {
    const host = routeTo(this.#routes, machine)?.host;
    return host === undefined ? undefined : await askMember(this.profile, host, machine.key, this.#signal);
  }

  /** Returns the variables with which fleetctl, etcdctl and locksmithctl reach the cluster. @param isSingle only the server that answered last */
  variables({ isSingle = false } = {}): Record<string, string> {
    const { files } = this.profile;
    const server = this.#server ?? this.#servers()[0];
    if (server === undefined) throw this.#notStarted();
    const members = (isSingle ? [server] : this.#servers()).map(({ host }) => httpsUrl(host, ETCD_PORT));
    return {
      ...variablesOf(TOOLS.fleetctl, [httpsUrl(server.host, server.port)], files),
      ...(this.profile.known.project === undefined ? {} : { FLEETCTL_PROJECT: this.profile.known.project }),
      ...variablesOf(TOOLS.etcdctl, members, files),
      ...variablesOf(TOOLS.locksmithctl, members, files),
    };
  }

  /** Asks the servers for their names, which a machine does not keep. One that does not answer is named by its address. */
  async #discoverServers(): Promise<void> {
    const { servers, caBundle, revoked } = this.profile.known;
    const identify = async (address: Address): Promise<KnownMachine> => {
      const { chain } = (await greet(this.profile, address, this.#signal).catch(ignoreUnreachable)) ?? {};
      const who = chain && isSignedBy(chain, caBundle) ? identityOf(chain[0].x509) : undefined;
      return who === undefined || revoked.includes(who.key)
        ? { name: address.host, role: "server", key: "", address }
        : { ...who, address };
    };
    await this.profile.update({ machines: await Promise.all(servers.map(identify)) });
  }

  get #routes() {
    return { ...this.profile.known, ...(this.#server && { reached: this.#server }) };
  }

  /** Returns the addresses of the servers, of the kind that has answered last. */
  #servers(): readonly Address[] {
    const routes = this.#routes;
    const reached = reachedEndpoint(routes);
    if (reached === undefined) return routes.servers;
    return [reached, ...serverEndpoints(routes).filter((one) => one !== reached && one.key !== undefined)];
  }

  /** Has a server put the host of an endpoint into its certificate, since fleetctl and etcdctl verify it. Only an admin may. */
  async #addAlias(server: Address, shown: X509Certificate): Promise<void> {
    const { host } = server;
    if ((isIP(host) === 0 ? shown.checkHost(host, { subject: "never" }) : shown.checkIP(host)) !== undefined) return;
    if (identityOf(new X509Certificate(this.profile.certificate))?.role !== "admin") return;
    await this.#connect(server, (chain) => this.#verifyServer(server, chain))
      .call("alias", { host }, CLUSTER_MS)
      .catch((error: unknown) => {
        // osctl itself needs no alias, and must work on a server that cannot save one.
        if (!isUnknownCall(error))
          process.emitWarning(`${host} is not in the server's certificate: ${formatErrorChain(error)}`);
      });
  }

  async #first(): Promise<{ server: Address; shown: X509Certificate; info: ClusterInfo }> {
    const { known } = this.profile;
    const { name } = known;
    const servers = serverAddresses(known);
    const usual = reachedEndpoint(known);
    if (servers.length === 0) throw this.#notStarted();
    const ordered = known.servers.toSorted((a, b) => byName.compare(a.host, b.host));
    const done = new AbortController();
    const signal = AbortSignal.any([this.#signal, done.signal]);
    const ask = async (server: Address) => {
      const isUsual = known.servers.includes(server) || (usual?.isGiven === true && isSameAddress(server, usual));
      if (!isUsual) await sleep(HEAD_START_MS, undefined, { signal });
      else if (this.#isOrdered)
        await sleep(Math.max(0, ordered.indexOf(server)) * HEAD_START_MS, undefined, { signal });
      const shown = Promise.withResolvers<X509Certificate>();
      const verify = (chain: Chain) => {
        this.#verifyServer(server, chain);
        shown.resolve(chain[0].x509);
      };
      const connection = this.#connect(server, verify, signal);
      const info = await connection.call("cluster", {}, CLUSTER_MS).catch((error: unknown) => {
        // It is up, which is all that fleetctl needs for states.
        if (error instanceof AdminError) this.#server = server;
        throw error;
      });
      return { server, shown: await shown.promise, info };
    };
    try {
      return await Promise.any(servers.map(ask));
    } catch (error) {
      const { errors } = error as { readonly errors: readonly unknown[] };
      const answers = errors.filter((one) => one instanceof AdminError);
      // A server with a wrong clock refuses every certificate.
      const answer = answers.find(({ status }) => status !== 401) ?? answers[0];
      const reasons = [...new Set(errors.map((one) => formatErrorChain(one)))].join("; ");
      throw answer ?? new AdminError(`no server of ${name} answers: ${reasons}`, 503);
    } finally {
      done.abort();
    }
  }

  #verifyServer(server: Address, chain: Chain): void {
    const { caBundle, revoked, machines } = this.profile.known;
    const who = identityOf(chain[0].x509);
    if (who?.role !== "server" || revoked.includes(who.key)) throw foreign(server);
    // After a compromise nothing leads from the old CA to the new one.
    const isKnown = machines.some(({ key, role }) => key === who.key && role === "server");
    if (!isKnown && !isSignedBy(chain, caBundle)) throw foreign(server);
  }

  #isDue({ caBundle, nowMs }: ClusterInfo): boolean {
    const own = new X509Certificate(this.profile.certificate);
    const issuing = caBundle.trusted.find(({ id }) => id === caBundle.issuing);
    const isOfIssuing = issuing !== undefined && own.verify(new X509Certificate(issuing.certificate).publicKey);
    return !isOfIssuing || nowMs - own.validFromDate.getTime() > DAY_MS;
  }

  #connect(server: Address, verify: (chain: Chain) => void, signal = this.#signal, relay?: Relay): Connection {
    return new Connection({ server, cert: this.profile.certificate, key: this.profile.key, verify, relay, signal });
  }

  #notStarted(): AdminError {
    return new AdminError(
      `the cluster ${this.profile.known.name} has not been bootstrapped: boot its machines, then osctl cluster bootstrap`,
    );
  }
}
