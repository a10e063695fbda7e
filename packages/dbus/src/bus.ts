import { UnitManagerUnavailableError } from "@keelson/unit";
import { Message, type MessageBus, MessageType, sessionBus } from "dbus-next";
import { CallLimit } from "./call-limit.ts";
import { portError } from "./errors.ts";

/** Timeout of a call. A daemon-reload of a large system takes seconds. */
const CALL_TIMEOUT_MS = 60_000;
/** Timeout for connecting, including the Hello call. */
const CONNECT_TIMEOUT_MS = 5_000;
/** Maximum number of calls without a reply. A bus refuses more than 128 for a connection, and a busy systemd replies slowly. */
const PENDING_CALLS_MAX = 64;

/** A method call. */
export interface BusCall {
  readonly destination: string;
  readonly path: string;
  readonly interface: string;
  readonly member: string;
  readonly signature?: string;
  readonly body?: readonly unknown[];
}

/** A received signal. */
export interface BusSignal {
  readonly sender: string;
  readonly path: string;
  readonly interface: string;
  readonly member: string;
  readonly body: readonly unknown[];
}

/**
 * A connection to a message bus. This is the only file that uses dbus-next, and only for raw messages without introspection, so that the library can be
 * replaced.
 */
export class BusConnection {
  readonly #bus: MessageBus;
  readonly #ended = Promise.withResolvers<never>();
  readonly #limit = new CallLimit(PENDING_CALLS_MAX);
  /** Rejects the calls under way. A race with `#ended` instead would keep every reply in memory for as long as the connection is open. */
  readonly #pending = new Set<(error: unknown) => void>();
  #isOpen = true;

  private constructor(bus: MessageBus) {
    this.#bus = bus;
    this.#ended.promise.catch((error: unknown) => {
      for (const reject of this.#pending) reject(error);
    });
  }

  /**
   * Connects to `address`, such as `unix:path=/run/dbus/system_bus_socket`.
   *
   * @throws UnitManagerUnavailableError
   */
  static async open(address: string, onSignal: (signal: BusSignal) => void): Promise<BusConnection> {
    const bus = sessionBus({ busAddress: address });
    const connection = new BusConnection(bus);
    bus.on("error", (cause: unknown) => connection.#end(`the connection to the bus at ${address} failed`, cause));
    bus.on("message", (message) => {
      if (message.type === MessageType.SIGNAL) onSignal(message);
    });
    // dbus-next does not report the end of the stream.
    streamOf(bus)?.once("close", () => connection.#end(`the bus at ${address} closed the connection`));
    const hello = Promise.withResolvers<void>();
    bus.once("connect", hello.resolve);
    try {
      await connection.#bounded(hello.promise, CONNECT_TIMEOUT_MS, `connecting to the bus at ${address}`);
    } catch (error) {
      connection.close();
      throw error;
    }
    return connection;
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Rejects when the connection closes. Never resolves. */
  get ended(): Promise<never> {
    return this.#ended.promise;
  }

  /** Calls a method and returns the reply's body. Errors are converted by {@link portError}. */
  async call<T extends readonly unknown[]>(call: BusCall, timeoutMs = CALL_TIMEOUT_MS): Promise<T> {
    const message = new Message({
      destination: call.destination,
      path: call.path,
      interface: call.interface,
      member: call.member,
      signature: call.signature ?? "",
      body: [...(call.body ?? [])],
    });
    const what = `${call.member}(${JSON.stringify(call.body?.[0] ?? "").slice(0, 200)})`;
    try {
      if (!this.#isOpen) await this.#ended.promise;
      const reply = await this.#limit.run(() => this.#bounded(this.#bus.call(message), timeoutMs, what));
      return (reply?.body ?? []) as unknown as T;
    } catch (error) {
      throw portError(what, error);
    }
  }

  /** Subscribes to signals by a match rule. */
  async addMatch(rule: string): Promise<void> {
    const bus = "org.freedesktop.DBus";
    await this.call({
      destination: bus,
      path: "/org/freedesktop/DBus",
      interface: bus,
      member: "AddMatch",
      signature: "s",
      body: [rule],
    });
  }

  /** Closes the connection. Pending calls reject. */
  close(): void {
    this.#end("the connection to the bus was closed");
  }

  #end(problem: string, cause?: unknown): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#ended.reject(new UnitManagerUnavailableError(problem, {}, cause === undefined ? undefined : { cause }));
    streamOf(this.#bus)?.destroy();
  }

  /** Rejects a call when the connection breaks, which dbus-next does not do. */
  async #bounded<T>(promise: Promise<T>, timeoutMs: number, what: string): Promise<T> {
    promise.catch(() => {}); // it may reject after the race
    const late = Promise.withResolvers<never>();
    const timer = setTimeout(
      () => late.reject(new UnitManagerUnavailableError(`${what} got no answer within ${timeoutMs} ms`)),
      timeoutMs,
    );
    this.#pending.add(late.reject);
    try {
      return await (this.#isOpen ? Promise.race([promise, late.promise]) : this.#ended.promise);
    } finally {
      this.#pending.delete(late.reject);
      clearTimeout(timer);
    }
  }
}

/** Returns the socket of a connection, which dbus-next does not expose. */
function streamOf(bus: MessageBus): { once(event: "close", fn: () => void): unknown; destroy(): unknown } | undefined {
  return (bus as unknown as { _connection?: { stream?: ReturnType<typeof streamOf> } })._connection?.stream;
}
