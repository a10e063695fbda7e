import type { Message } from "@keelson/raft";
import type { ClusterId, MemberId } from "@keelson/types";
import type { MemberInfo } from "../core/membership.ts";
import type { Handshake } from "../core/peer-record.ts";

/** The address of a member. @internal */
export type PeerAddress = Pick<MemberInfo, "id" | "peerUrls"> & Partial<Pick<MemberInfo, "name">>;

/** Handles everything that peers send. No method throws; `onHandshake`, `onRequest` and `onSnapshot` may reject. @internal */
export interface PeerHandler {
  /** Reports whether a member was removed from the cluster. */
  isRemoved(id: MemberId): boolean;
  /** Returns the handshake for a peer, for the start of each connection in either direction. */
  handshake(to: MemberId): Handshake;
  /**
   * Checks the handshake of a peer. Messages may pass in either direction after it resolves. If it rejects, the connection is closed and the
   * peer receives the reason. Must be called for refused connections, too.
   */
  onHandshake(from: MemberId, handshake: Handshake): Promise<void>;
  /** A peer answered that this member was removed from the cluster. */
  onRemoved(): void;
  onMessage(message: Message): void;
  /** A message to this member could not be delivered. */
  onUnreachable(id: MemberId): void;
  /** The peer's host refuses connections, so its process has ended. A transport may omit this hint. */
  onGone(id: MemberId): void;
  /** A message was certainly not sent, for example because the peer is not connected. A transport may omit this hint. */
  onNotSent(message: Message): void;
  /**
   * A peer streams the complete applied state at the position in `message` (a MsgSnap). Resolves when it is stored and passed to Raft.
   * If it rejects, the sender is notified of the failure.
   */
  onSnapshot(message: Message, chunks: AsyncIterable<Uint8Array>): Promise<void>;
  /** A peer sends a request, such as a lease renewal, and waits for the response. */
  onRequest(from: MemberId, body: Uint8Array): Promise<Uint8Array>;
}

/** Transport between the members of a cluster: `TcpTransport`, or a simulated one on `SimNetwork` of `@keelson/testkit`. @internal */
export interface PeerTransport {
  /** Starts to deliver messages to `handler`. `self` identifies this member to its peers. */
  start(handler: PeerHandler, self: { readonly clusterId: ClusterId; readonly memberId: MemberId }): void;
  /** Sets the other members. Called at the start and after each change of the membership. */
  setPeers(peers: readonly PeerAddress[]): void;
  /**
   * Sends messages, best effort: in order and at most once for each peer (a proposal that is delivered twice would be applied
   * twice). Never blocks, and drops messages if the buffer is full.
   */
  send(messages: readonly Message[]): void;
  /** Streams a snapshot without delaying other messages. Rejects if the peer does not confirm it. */
  sendSnapshot(message: Message, chunks: AsyncIterable<Uint8Array>): Promise<void>;
  /** Sends a request to a peer and returns its response. Rejects after `timeoutMs`. */
  request(to: MemberId, body: Uint8Array, timeoutMs: number): Promise<Uint8Array>;
  /** Returns how long the peer has been connected in milliseconds, or undefined if it is not connected. */
  connectedForMs(id: MemberId): number | undefined;
  /** Called once in each heartbeat interval, with the current election timeout. A transport checks its connections then. */
  tick?(intervalMs: number, electionMs: number): void;
  stop(): Promise<void>;
}

/** Events of the transport, for metrics. Listeners are called synchronously and must not throw. */
export interface TransportEvents {
  onSent?(to: MemberId, bytes: number): void;
  onReceived?(from: MemberId, bytes: number): void;
  /** Messages were dropped, because there is no connection or its buffer is full. */
  onSendFailed?(to: MemberId): void;
  /** A connection to a peer was lost. */
  onLost?(peer: MemberId, self: MemberId): void;
  onRoundTrip?(to: MemberId, ms: number): void;
  onSnapshot?(direction: "sent" | "received", peer: MemberId, ms: number, ok: boolean): void;
}
