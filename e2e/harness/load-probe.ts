import { join } from "node:path";
import { HttpClient, readBody } from "@keelson/host/http";
import { freePort, hostSlowness, startProcess } from "@keelson/testkit";
import { SHOP } from "./shop-images.ts";
import type { Timeline } from "./timeline.ts";

export interface Load {
  /** Origins, used in turn. */
  readonly urls: readonly string[];
  /** Requests a second on a fast host. A slow host gets fewer. */
  readonly rate: number;
  /** Sends only GET /. */
  readonly isStatic?: boolean;
  /** Default: a new path for each request. */
  readonly path?: string;
  /** Uses only origins whose `/.fleet/ready` answers. */
  readonly isBalancer?: boolean;
  /** Time after which a request counts as failed. Default: a minute. */
  readonly timeoutMs?: number;
  readonly ca?: string;
  /** Default: that of the guide. */
  readonly host?: string;
}

export interface LoadResult {
  readonly sent: number;
  /** Numbers of responses by their bodies. */
  readonly answers: Readonly<Record<string, number>>;
  /** `atMs` is the start of the request, since 1970. */
  readonly failures: readonly {
    readonly atMs: number;
    readonly tookMs: number;
    readonly method: string;
    readonly url: string;
    readonly error: string;
  }[];
  readonly slowestMs: number;
  /** The longest time in which none of the origins answered. */
  readonly longestGapMs: number;
}

/** Any host can answer this many requests a second, and with fewer a test would miss short outages. */
const RATE_MIN = 5;

function rateForHost(rate: number): number {
  if (rate <= RATE_MIN) return rate;
  return Math.max(Math.round(rate / hostSlowness()), RATE_MIN);
}

/** Controls `application/web/probe.mjs`, which runs on the host or in a container. */
export class LoadProbe {
  readonly #url: URL;
  readonly #timeline: Timeline;

  constructor(url: string, timeline: Timeline) {
    this.#url = new URL(url);
    this.#timeline = timeline;
  }

  static async onHost(parts: AsyncDisposableStack, timeline: Timeline): Promise<LoadProbe> {
    const port = await freePort();
    await parts
      .use(startProcess(process.execPath, [join(SHOP, "web/probe.mjs"), String(port), "127.0.0.1"]))
      .waitForPort(port);
    return new LoadProbe(`http://127.0.0.1:${port}`, timeline);
  }

  /** Sends requests during some work, and adds their results to the timeline. */
  async during(load: Load, work: () => Promise<unknown>): Promise<LoadResult> {
    await this.#set({ ...load, rate: rateForHost(load.rate) });
    const [outcome] = await Promise.allSettled([work()]);
    const result = await this.#set({ urls: [], rate: 0 });
    const { sent, failures, slowestMs, answers } = result;
    this.#timeline.add(
      "probe",
      `${sent} requests, ${failures.length} failed, the slowest took ${slowestMs} ms: ${JSON.stringify(answers)}`,
    );
    if (outcome.status === "rejected") throw outcome.reason;
    if (sent === 0) throw new Error("the probe has sent no request");
    return result;
  }

  async #set(load: Load): Promise<LoadResult> {
    using client = new HttpClient({ env: {}, idleMs: 120_000 });
    return JSON.parse(
      String(
        await readBody(await client.send({ url: this.#url, method: "POST", body: JSON.stringify(load) }), 1 << 26),
      ),
    );
  }
}
