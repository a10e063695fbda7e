import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { replaceFile } from "@keelson/host/files";
import { readOptional } from "@keelson/host/optional";
import { ConfigError } from "./core/errors.ts";
import { Etcd, type Meet } from "./etcd.ts";
import type { EtcdOptions } from "./etcd-options.ts";
import type { EtcdEvent } from "./start/etcd-events.ts";

/** Options that all members share. Names, URLs and data directories are chosen by the cluster. */
export interface EtcdClusterOptions
  extends Omit<
    EtcdOptions,
    | "name"
    | "dataDir"
    | "inMemory"
    | "onEvent"
    | "initialCluster"
    | "initialClusterState"
    | "port"
    | `advertise${string}`
    | `listen${string}`
  > {
  /** Directory with one data directory for each member. Default: data is kept in memory. */
  readonly dataDir?: string;
  /** Receives the events of all members, with the name of the member. */
  readonly onEvent?: (event: EtcdEvent, member: string) => void;
}

const MEMBERS_MAX = 9;

/**
 * Several members in this process, on free ports of the loopback: for tests of what a cluster does when a member stops, and
 * for development.
 *
 * ```ts
 * await using cluster = await EtcdCluster.start(3);
 * await cluster.stop(cluster.leader!.name); // the others go on
 * ```
 */
export class EtcdCluster implements AsyncDisposable {
  readonly #options: EtcdClusterOptions;
  readonly #members = new Map<string, Etcd | undefined>();
  #peers: Readonly<Record<string, readonly string[]>> = {};

  private constructor(options: EtcdClusterOptions) {
    this.#options = options;
  }

  /**
   * Starts members `m1`, `m2`, … and waits until all of them serve. If a cluster of the same size has used the `dataDir`
   * before, the members continue with its data.
   * @throws ConfigError @throws DataDirError @throws PeerListenError
   */
  static async start(size = 3, options: EtcdClusterOptions = {}): Promise<EtcdCluster> {
    if (!Number.isInteger(size) || size < 1 || size > MEMBERS_MAX) {
      throw new ConfigError(`a cluster in one process has 1 to ${MEMBERS_MAX} members, not ${size}`);
    }
    const cluster = new EtcdCluster(options);
    const names = Array.from({ length: size }, (_, i) => `m${i + 1}`);
    try {
      await cluster.#startAll(names);
      return cluster;
    } catch (error) {
      await cluster.close();
      throw error;
    }
  }

  /** Client URLs of the running members. */
  get endpoints(): readonly string[] {
    return this.members.flatMap((member) => member.clientUrls);
  }

  /** The running members. */
  get members(): readonly Etcd[] {
    return Array.from(this.#members.values()).filter((member) => member !== undefined);
  }

  /** The current leader, if there is one. */
  get leader(): Etcd | undefined {
    return this.members.find((member) => member.isLeader);
  }

  /** Returns a running member by its name. @throws ConfigError if there is none */
  member(name: string): Etcd {
    const member = this.#members.get(name);
    if (member !== undefined) return member;
    const names = this.members.map((m) => m.name).join(", ");
    throw new ConfigError(`no member ${name} runs here: there are ${names === "" ? "none" : names}`);
  }

  /** Stops one member; a leader hands over first. */
  async stop(name: string): Promise<void> {
    const member = this.member(name);
    this.#members.set(name, undefined);
    await member.close();
  }

  /** Starts a stopped member on its data. @throws ConfigError if the data was in memory */
  async restart(name: string): Promise<Etcd> {
    const { dataDir } = this.#options;
    if (!this.#members.has(name) || this.#members.get(name) !== undefined) {
      throw new ConfigError(`member ${name} is not stopped: only a stopped member can be restarted`);
    }
    if (dataDir === undefined)
      throw new ConfigError(`${name} had its data in memory: start the cluster with a dataDir`);
    const member = await Etcd.start({ ...this.#optionsOf(name), initialCluster: this.#peers });
    this.#members.set(name, member);
    await member.ready;
    return member;
  }

  /** Stops all members at once. */
  async close(): Promise<void> {
    const members = this.members;
    this.#members.clear();
    await Promise.all(members.map((member) => member.close({ transfer: false })));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  async #startAll(names: readonly string[]): Promise<void> {
    const { dataDir } = this.#options;
    const stored = dataDir === undefined ? undefined : await readPeers(dataDir, names);
    this.#peers = stored ?? {};
    const starting = names.map(() => Promise.withResolvers<readonly string[]>());
    const met = Promise.all(starting.map((s) => s.promise)).then(async (all) => {
      this.#peers = Object.fromEntries(names.map((name, i) => [name, all[i] ?? []]));
      // Members know each other by these addresses, so they must be the same the next time.
      if (dataDir !== undefined && stored === undefined) await writePeers(dataDir, this.#peers);
      return this.#peers;
    });
    met.catch(() => undefined); // each member that waits for it reports it
    const meet =
      (i: number): Meet =>
      (urls) => {
        starting[i]?.resolve(urls);
        return met;
      };
    const started = await Promise.allSettled(
      names.map(async (name, i) => {
        try {
          this.#members.set(name, await Etcd.startWith(this.#optionsOf(name), meet(i)));
        } catch (error) {
          // The other members must not wait for one that failed to start.
          for (const s of starting) s.reject(error);
          throw error;
        }
      }),
    );
    const failed = started.find((result) => result.status === "rejected");
    if (failed !== undefined) throw failed.reason;
    await Promise.all(this.members.map((member) => member.ready));
  }

  #optionsOf(name: string): EtcdOptions {
    const { dataDir, onEvent, ...rest } = this.#options;
    const peers = this.#peers[name];
    return {
      ...rest,
      name,
      ...(dataDir === undefined ? { inMemory: true } : { dataDir: join(dataDir, name) }),
      ...(peers === undefined ? {} : { listenPeerUrls: peers }),
      ...(onEvent === undefined ? {} : { onEvent: (event) => onEvent(event, name) }),
    };
  }
}

const PEERS_FILE = "cluster.json";

async function readPeers(dir: string, names: readonly string[]): Promise<Record<string, string[]> | undefined> {
  const path = join(dir, PEERS_FILE);
  const text = await readOptional(path);
  if (text === undefined) return undefined;
  const peers = JSON.parse(text) as Record<string, string[]>;
  if (Object.keys(peers).join() === names.join()) return peers;
  throw new ConfigError(
    `the data in ${dir} belongs to a cluster of ${Object.keys(peers).length} members, not ${names.length}`,
  );
}

async function writePeers(dir: string, peers: Readonly<Record<string, readonly string[]>>): Promise<void> {
  await mkdir(dir, { recursive: true, mode: 0o700 });
  await replaceFile(join(dir, PEERS_FILE), `${JSON.stringify(peers)}\n`, { mode: 0o600 });
}
