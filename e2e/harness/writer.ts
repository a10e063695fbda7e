import { EtcdClient, type EtcdClientOptions, EtcdError } from "@keelson/etcd-client";

const REQUEST_TIMEOUT_MS = 10_000;
const VERIFY_TIMEOUT_MS = 60_000;

/** Result of an {@link EtcdWriter}. */
export interface WriterReport {
  readonly acknowledged: number;
  /** Number of writes with an unknown outcome, because the response was lost. */
  readonly unknown: number;
  readonly refused: number;
  /** Longest time between two acknowledgements, in seconds. */
  readonly longestGapS: number;
  /** Keys that are missing, or have an older value than the acknowledged one. */
  readonly lost: readonly string[];
}

export interface WriterOptions {
  readonly endpoints: readonly string[];
  readonly prefix?: string;
  /** Pause between writes. */
  readonly everyMs?: number;
  readonly tls?: EtcdClientOptions["tls"];
}

/**
 * Writes increasing numbers to 64 keys, round-robin, and remembers the acknowledged ones. At the end, each key must have its highest
 * acknowledged number or a later one.
 */
export class EtcdWriter implements AsyncDisposable {
  readonly #options: Required<WriterOptions>;
  readonly #client: EtcdClient;
  readonly #stop = new AbortController();
  readonly #running: Promise<void>;
  /** Highest acknowledged number by key. */
  readonly #acknowledged = new Map<string, number>();
  #count = 0;
  #acks = 0;
  #unknown = 0;
  #refused = 0;
  #lastAckMs = performance.now();
  #longestGapMs = 0;

  constructor(options: WriterOptions) {
    this.#options = { prefix: "e2e/writer/", everyMs: 200, ...options, tls: options.tls ?? {} };
    this.#client = new EtcdClient({
      endpoints: [...options.endpoints],
      tls: this.#options.tls ?? {},
      dialTimeoutMs: REQUEST_TIMEOUT_MS,
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
    });
    this.#running = this.#run();
  }

  get acknowledged(): number {
    return this.#acks;
  }

  /** Returns the longest time between two acknowledgements, in seconds, and measures it from now on. */
  takeLongestGapS(): number {
    const gapS = this.#longestGapMs / 1000;
    this.#longestGapMs = 0;
    return gapS;
  }

  /** Stops writing. */
  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#running;
  }

  /** Stops writing, and verifies all acknowledged writes with linearizable reads, which need a quorum. */
  async finish(): Promise<WriterReport> {
    await this.stop();
    const lost: string[] = [];
    await using reader = new EtcdClient({
      endpoints: [...this.#options.endpoints],
      tls: this.#options.tls ?? {},
      dialTimeoutMs: VERIFY_TIMEOUT_MS,
      requestTimeoutMs: VERIFY_TIMEOUT_MS,
    });
    for (const [key, number] of this.#acknowledged) {
      const found = await reader.get(key);
      if (found === undefined || Number(found.text) < number) {
        lost.push(`${key}: acknowledged ${number}, found ${found?.text ?? "nothing"}`);
      }
    }
    return {
      acknowledged: this.#acks,
      unknown: this.#unknown,
      refused: this.#refused,
      longestGapS: this.#longestGapMs / 1000,
      lost,
    };
  }

  async #run(): Promise<void> {
    const { prefix, everyMs } = this.#options;
    while (!this.#stop.signal.aborted) {
      const number = ++this.#count;
      const key = `${prefix}${number % 64}`;
      try {
        await this.#client.put(key, String(number));
        this.#acknowledged.set(key, number);
        this.#acks++;
        this.#noteGap();
      } catch (error) {
        if (error instanceof EtcdError && !error.outcomeUnknown) this.#refused++;
        else this.#unknown++;
      }
      await new Promise((resolve) => setTimeout(resolve, everyMs));
    }
    this.#noteGap();
  }

  #noteGap(): void {
    const now = performance.now();
    this.#longestGapMs = Math.max(this.#longestGapMs, now - this.#lastAckMs);
    this.#lastAckMs = now;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
    await this.#client[Symbol.asyncDispose]();
  }
}
