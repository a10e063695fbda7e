import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";
import { gauge } from "@keelson/fleet/internal";
import { ETCD_SOCKET } from "./layout.ts";

const SAMPLE_MS = 30_000;

/** Repeats the size of this machine's etcd member in fleetd's metrics, so that the alert on it needs no further scrape job. */
export class MemberMetrics implements Disposable {
  readonly #timer = setInterval(() => void this.sample(), SAMPLE_MS).unref();
  /** In the text format of Prometheus. Empty on a worker, and while the member is down. */
  text = "";
  /** The share of the quota that was in use when the member last answered. */
  usedShare = 0;

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }

  async sample(): Promise<void> {
    // `osctl status` reports a member that does not answer.
    const metrics = await readMetrics().catch(() => "");
    const read = (source: string) => Number(new RegExp(`^${source} (\\S+)$`, "m").exec(metrics)?.[1]);
    const quota = read("etcd_server_quota_backend_bytes");
    if (quota > 0) this.usedShare = read("etcd_mvcc_db_total_size_in_bytes") / quota;
    const copy = (source: string, name: string, help: string) => {
      const value = read(source);
      return value > 0 ? gauge(name, help, [[{}, value]]) : "";
    };
    this.text =
      copy(
        "etcd_mvcc_db_total_size_in_bytes",
        "fleet_etcd_size_bytes",
        "Size of the database of this server's etcd member.",
      ) + copy("etcd_server_quota_backend_bytes", "fleet_etcd_quota_bytes", "Size at which etcd refuses writes.");
  }
}

async function readMetrics(): Promise<string> {
  const request = get({
    socketPath: ETCD_SOCKET,
    path: "/metrics",
    agent: false,
    signal: AbortSignal.timeout(SAMPLE_MS),
  });
  // An error after the response has begun also rejects the read of its body.
  request.on("error", () => {});
  const [response] = (await once(request, "response")) as [IncomingMessage];
  return await text(response);
}
