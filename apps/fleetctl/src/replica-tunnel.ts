import type { Http2Stream } from "node:http2";
import { duplexPair } from "node:stream";
import { pipeline } from "node:stream/promises";
import { ApiError } from "@keelson/fleet/client";
import { Tunnel } from "@keelson/host/tunnel";
import { CommandError, type Context } from "./io.ts";
import { type ReplicaOptions, type RunningUnit, resolveReplica } from "./resolve.ts";
import { streamUnit } from "./unit-stream.ts";

/** Time for which a new connection waits for a replica, as it does in the cluster's proxies. */
const HOLD_MS = 30_000;
const [ANSWER_MS, PAUSE_MS] = [20_000, 500];

interface Link {
  readonly tunnel: Tunnel;
  readonly target: RunningUnit;
}

/** A tunnel to one replica of a service. When that replica is gone, new connections get a tunnel to another one. */
export class ReplicaTunnel implements Disposable {
  readonly #context: Context;
  readonly #name: string;
  readonly #options: ReplicaOptions;
  readonly #ports: readonly number[];
  readonly #disposed = new AbortController();
  readonly #signal: AbortSignal;
  #link: Link | undefined;
  #connecting: Promise<Link> | undefined;

  /** The audit log names the `ports`. */
  constructor(context: Context, name: string, options: ReplicaOptions, ports: readonly number[]) {
    this.#context = context;
    this.#name = name;
    this.#options = options;
    this.#ports = ports;
    this.#signal = AbortSignal.any([context.io.signal, this.#disposed.signal]);
  }

  /** Opens the first tunnel, and returns its unit. @throws CommandError, ApiError */
  async start(): Promise<string> {
    return (await this.#ensureLink()).target.unit;
  }

  /** Connects to a port, unless the client gives up first. @throws CommandError, ApiError */
  async open(port: number, client: { readonly destroyed: boolean }): Promise<Http2Stream> {
    const { io } = this.#context;
    for (const endMs = io.nowMs() + HOLD_MS; ; await io.sleep(PAUSE_MS)) {
      let result: Http2Stream | { readonly error: unknown; readonly isFinal: boolean };
      try {
        result = await this.#tryOpen(port);
      } catch (error) {
        result = { error, isFinal: error instanceof ApiError && [401, 403].includes(error.status) };
      }
      if (!("isFinal" in result)) return result;
      if (result.isFinal || client.destroyed || this.#signal.aborted || io.nowMs() > endMs) throw result.error;
    }
  }

  [Symbol.dispose](): void {
    this.#disposed.abort();
  }

  async #tryOpen(port: number) {
    const { tunnel, target } = await this.#ensureLink();
    const result = await tunnel.open(port, AbortSignal.timeout(ANSWER_MS));
    if (typeof result !== "string") return result;
    if (result === "gone") {
      tunnel.close();
      return { error: new CommandError(`${target.unit} does not answer`), isFinal: false };
    }
    // A replica that is starting or stopping refuses connections, too.
    const { unit, service } = await this.#resolve();
    if (unit !== target.unit) tunnel.close();
    const isReady = service?.replicas.some((one) => one.unit === unit && one.condition === "ready") ?? true;
    const error = new CommandError(`nothing listens on port ${port} in ${target.unit}`);
    return { error, isFinal: unit === target.unit && isReady };
  }

  /** The service that was meant at the start stays the same, even if the Compose file of this directory changes. */
  #resolve(): Promise<RunningUnit> {
    const known = this.#link?.target;
    const isFixed = this.#options.index !== undefined || /@\d/.test(this.#name) || known?.service === undefined;
    const name = (isFixed ? known?.unit : known.service.name) ?? this.#name;
    return resolveReplica(
      this.#context,
      name,
      known === undefined ? this.#options : { machine: this.#options.machine },
    );
  }

  async #ensureLink(): Promise<Link> {
    if (this.#link?.tunnel.isOpen) return this.#link;
    this.#connecting ??= this.#connect().finally(() => (this.#connecting = undefined));
    return await this.#connecting;
  }

  async #connect(): Promise<Link> {
    const target = await this.#resolve();
    const [near, far] = duplexPair();
    const broken = new AbortController();
    const signal = AbortSignal.any([this.#signal, broken.signal]);
    const tunnel = new Tunnel(near.on("error", () => {}).once("close", () => broken.abort()));
    const output = streamUnit(this.#context, target, {
      call: "tunnel",
      first: { ports: this.#ports },
      input: far,
      signal,
    });
    const failure = pipeline(output, far, { end: false }).catch((error: unknown) =>
      signal.aborted ? undefined : error,
    );
    void failure.then(() => near.destroy());
    if (!(await tunnel.greet(AbortSignal.timeout(ANSWER_MS)))) {
      near.destroy();
      throw (await failure) ?? new CommandError(`the machine of ${target.unit} does not answer`);
    }
    if (this.#link !== undefined) this.#context.io.err(`New connections go to ${target.unit}`);
    this.#link = { tunnel, target };
    return this.#link;
  }
}
