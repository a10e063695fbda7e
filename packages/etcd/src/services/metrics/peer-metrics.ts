import { hexId, type MemberId } from "@keelson/types";
import { doublingBuckets, type Registry, seriesByKey } from "@keelson/types/metrics";
import type { EtcdServer } from "../../server.ts";
import type { TransportEvents } from "../../transport/port.ts";

const SNAPSHOT_BOUNDS = doublingBuckets(0.1, 10);

/** Returns listeners for the transport that count the traffic between members (upstream: server/etcdserver/api/rafthttp/metrics.go). */
export function peerMetrics(r: Registry): TransportEvents {
  const sent = r.counters("etcd_network_peer_sent_bytes_total", "The total number of bytes sent to peers.");
  const received = r.counters(
    "etcd_network_peer_received_bytes_total",
    "The total number of bytes received from peers.",
  );
  const failures = r.counters(
    "etcd_network_peer_sent_failures_total",
    "The total number of failures to send to peers.",
  );
  const lost = r.counters("etcd_network_disconnected_peers_total", "The total number of lost connections to peers.");
  const roundTrips = r.histograms(
    "etcd_network_peer_round_trip_time_seconds",
    "How long peers took to answer a ping.",
    doublingBuckets(0.0001, 16),
  );
  const to = (id: MemberId) => ({ To: hexId(id) });
  const sentTo = seriesByKey(sent, to);
  const receivedFrom = seriesByKey(received, (id: MemberId) => ({ From: hexId(id) }));
  return {
    onSent: (id, bytes) => sentTo(id).inc(bytes),
    onReceived: (id, bytes) => receivedFrom(id).inc(bytes),
    // A connection to the peer was lost, or there was none for a message.
    onSendFailed: (id) => failures.of(to(id)).inc(),
    onLost: (id, from) => lost.of({ Local: hexId(from), Remote: hexId(id) }).inc(),
    onRoundTrip: (id, ms) => roundTrips.of(to(id)).observe(ms / 1000),
    onSnapshot: snapshots(r),
  };
}

function snapshots(r: Registry): NonNullable<TransportEvents["onSnapshot"]> {
  const series = (direction: "send" | "receive", what: string) => ({
    success: r.counters(`etcd_network_snapshot_${direction}_success`, `Total number of snapshots ${what}.`),
    failures: r.counters(`etcd_network_snapshot_${direction}_failures`, `Total number of snapshots not ${what}.`),
    seconds: r.histograms(
      `etcd_network_snapshot_${direction}_total_duration_seconds`,
      `How long it took until snapshots were ${what}.`,
      SNAPSHOT_BOUNDS,
    ),
  });
  const all = { sent: series("send", "sent"), received: series("receive", "received") };
  return (direction, id, ms, ok) => {
    const labels = { [direction === "sent" ? "To" : "From"]: hexId(id) };
    all[direction][ok ? "success" : "failures"].of(labels).inc();
    if (ok) all[direction].seconds.of(labels).observe(ms / 1000);
  };
}

/** Registers the metrics of known and connected peers. */
export function registerPeers(r: Registry, server: EtcdServer): void {
  const sample = (id: MemberId, value: 0 | 1) =>
    [{ Local: hexId(server.member.id), Remote: hexId(id) }, value] as const;
  // As upstream since 3.6, this member is one of them.
  r.gauge("etcd_network_known_peers", "The current number of known peers.", () =>
    server.member.view.members.list().map(({ id }) => sample(id, 1)),
  );
  r.gauge("etcd_network_active_peers", "The current number of active peer connections.", () => {
    const { id: own, transport, view } = server.member;
    const others = view.members.list().filter(({ id }) => id !== own);
    return others.map(({ id }) => sample(id, transport.connectedForMs(id) === undefined ? 0 : 1));
  });
}
