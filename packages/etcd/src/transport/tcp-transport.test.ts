import { once } from "node:events";
import { setImmediate, setTimeout } from "node:timers/promises";
import type { TLSSocket } from "node:tls";
import { SystemClock, SystemRandom } from "@keelson/log";
import { newMessage } from "@keelson/raft";
import { eventually, tempDir } from "@keelson/testkit";
import { RETIRE } from "@keelson/tls";
import { type Logger, type MemberId, silentLogger } from "@keelson/types";
import { expect, it } from "vitest";
import { dial } from "./dial.ts";
import { encodeFrame, FRAME, FrameReader } from "./frames.ts";
import { type EndpointTls, endpointTls } from "./member-tls.ts";
import { PeerListener } from "./peer-listener.ts";
import type { PeerHandler } from "./port.ts";
import { TcpTransport } from "./tcp-transport.ts";

const HANDLER: PeerHandler = {
  isRemoved: () => false,
  handshake: () => ({}),
  onHandshake: async () => {},
  onRemoved() {},
  onMessage() {},
  onUnreachable() {},
  onGone() {},
  onNotSent() {},
  onSnapshot: async () => {},
  onRequest: async () => new Uint8Array(0),
};

async function transportAt(
  url: string,
  memberId: MemberId,
  handler: Partial<PeerHandler>,
  logger: Logger = silentLogger,
  clusterId = 1n,
  tls?: Pick<EndpointTls, "serve" | "connect">,
): Promise<TcpTransport> {
  const listener = await PeerListener.listen([url], tls?.serve);
  const connect = tls === undefined ? {} : { connect: tls.connect };
  const deps = { clock: new SystemClock(), random: new SystemRandom(), logger, listener, ...connect };
  const transport = new TcpTransport(deps);
  transport.start({ ...HANDLER, ...handler }, { clusterId, memberId });
  listener.serve({ onUpgrade: (...connection) => transport.accept(...connection), onGet: () => undefined });
  return transport;
}

it("logs that a peer is connected again after it was lost", async () => {
  await using dir = await tempDir("peers");
  const url = (name: string) => `unix://${dir.join(name)}`;
  const log: string[] = [];
  const keep = (line: string) => void log.push(line);
  const a = await transportAt(url("a"), 1n, {}, { ...silentLogger, info: keep, warn: keep });
  a.setPeers([{ id: 2n, peerUrls: [url("b")] }]);
  await eventually(() => log.length === 1);
  const b = await transportAt(url("b"), 2n, {});
  try {
    await eventually(() => log.length === 2);
    expect(log).toEqual(["peer connection lost", "established TCP streaming connection with remote peer"]);
  } finally {
    await a.stop();
    await b.stop();
  }
});

it("names another cluster and another member as upstream does, for scripts that look for its words", async () => {
  await using dir = await tempDir("peers");
  const url = (name: string) => `unix://${dir.join(name)}`;
  const log: unknown[] = [];
  const logger = { ...silentLogger, warn: (text: string, fields?: object) => void log.push([text, fields]) };
  const other = await transportAt(url("other"), 2n, {}, silentLogger, 9n);
  const renamed = await transportAt(url("renamed"), 3n, {}, logger);
  const own = await transportAt(url("own"), 1n, {}, logger);
  own.setPeers([
    { id: 2n, peerUrls: [url("other")] },
    { id: 4n, peerUrls: [url("renamed")] },
  ]);
  try {
    await eventually(() => log.length === 3);
    expect(log).toContainEqual([
      "request sent was ignored by remote peer due to cluster ID mismatch",
      expect.objectContaining({
        "remote-peer-cluster-id": "9",
        "local-member-cluster-id": "1",
        error: "cluster ID mismatch",
      }),
    ]);
    expect(log).toContainEqual(["ignored streaming request; ID mismatch", expect.anything()]);
  } finally {
    await Promise.all([other.stop(), renamed.stop(), own.stop()]);
  }
});

it("logs the refusal of a peer once, however often it connects", async () => {
  await using dir = await tempDir("peers");
  const url = (name: string) => `unix://${dir.join(name)}`;
  const log: string[] = [];
  let attempts = 0;
  const onHandshake = async () => {
    attempts++;
    throw new Error("another disk");
  };
  const a = await transportAt(url("a"), 1n, { onHandshake }, { ...silentLogger, warn: (line) => void log.push(line) });
  const b = await transportAt(url("b"), 2n, {});
  b.setPeers([{ id: 1n, peerUrls: [url("a")] }]);
  try {
    await eventually(() => attempts >= 4);
    expect(log).toEqual(["refused peer connection"]);
  } finally {
    await a.stop();
    await b.stop();
  }
});

it("stays connected to a peer that gets another URL until the peer restarts there", async () => {
  await using dir = await tempDir("peers");
  const url = (name: string) => `unix://${dir.join(name)}`;
  const answering = (byte: number) => ({ onRequest: async () => Uint8Array.of(byte) });
  const ask = async () => Array.from(await a.request(2n, new Uint8Array(0), 5_000));
  const a = await transportAt(url("a"), 1n, {});
  let b = await transportAt(url("old"), 2n, answering(1));
  try {
    a.setPeers([{ id: 2n, peerUrls: [url("old")] }]);
    await eventually(() => a.connectedForMs(2n) !== undefined);
    a.setPeers([{ id: 2n, peerUrls: [url("new")] }]);
    expect(await ask()).toEqual([1]);
    await b.stop();
    b = await transportAt(url("new"), 2n, answering(2));
    expect(await eventually(ask)).toEqual([2]);
  } finally {
    await a.stop();
    await b.stop();
  }
});

it("sends a snapshot to the URL that it is connected to, if another URL of the peer is unreachable", async () => {
  await using dir = await tempDir("peers");
  const url = (name: string) => `unix://${dir.join(name)}`;
  const received: number[] = [];
  const a = await transportAt(url("a"), 1n, {});
  const b = await transportAt(url("b"), 2n, {
    onSnapshot: async (_message, chunks) => {
      for await (const chunk of chunks) received.push(...chunk);
    },
  });
  try {
    a.setPeers([{ id: 2n, peerUrls: [url("absent"), url("b")] }]);
    await eventually(() => a.connectedForMs(2n) !== undefined);
    const chunks = (async function* () {
      yield Uint8Array.of(1, 2);
      yield Uint8Array.of(3);
    })();
    await a.sendSnapshot({ ...newMessage("MsgSnap", 2n), from: 1n }, chunks);
    expect(received).toEqual([1, 2, 3]);
  } finally {
    await a.stop();
    await b.stop();
  }
});

it("warns of no leak while it sends many chunks, and stops when the peer refuses them", async () => {
  await using dir = await tempDir("peers");
  const url = (name: string) => `unix://${dir.join(name)}`;
  const warnings: string[] = [];
  const onWarning = (warning: Error) => void warnings.push(String(warning));
  process.on("warning", onWarning);
  let taken = 0;
  const a = await transportAt(url("a"), 1n, {});
  const b = await transportAt(url("b"), 2n, {
    onSnapshot: async (_message, chunks) => {
      for await (const _ of chunks) if (++taken === 50) throw new Error("no more space");
    },
  });
  try {
    a.setPeers([{ id: 2n, peerUrls: [url("b")] }]);
    await eventually(() => a.connectedForMs(2n) !== undefined);
    const chunks = (async function* () {
      for (;;) yield new Uint8Array(512 * 1024);
    })();
    const sent = a.sendSnapshot({ ...newMessage("MsgSnap", 2n), from: 1n }, chunks);
    await expect(sent).rejects.toThrow("the peer refused the snapshot: no more space");
    expect(warnings).toEqual([]);
  } finally {
    process.off("warning", onWarning);
    await a.stop();
    await b.stop();
  }
});

it("waits for a busy peer that has accepted the connection", async () => {
  await using dir = await tempDir("peers");
  const url = `unix://${dir.join("b")}`;
  const b = await transportAt(url, 2n, { onHandshake: () => setTimeout(2_500) });
  try {
    const { socket } = await dial(url, { clusterId: 1n, from: 1n, to: 2n }, "messages", undefined, {});
    expect(socket.readyState).toBe("open");
    socket.destroy();
  } finally {
    await b.stop();
  }
});

it("closes a connection with a malformed request", async () => {
  await using dir = await tempDir("peers");
  const url = `unix://${dir.join("b")}`;
  const b = await transportAt(url, 2n, {});
  try {
    const { socket } = await dial(url, { clusterId: 1n, from: 1n, to: 2n }, "messages", undefined, {});
    socket.resume().write(encodeFrame(FRAME.request, Uint8Array.of(1)));
    await once(socket, "close");
  } finally {
    await b.stop();
  }
});

it("answers while a large message arrives slowly, so that the peer keeps the connection", async () => {
  await using dir = await tempDir("peers");
  const url = `unix://${dir.join("b")}`;
  const b = await transportAt(url, 2n, {});
  try {
    const { socket } = await dial(url, { clusterId: 1n, from: 1n, to: 2n }, "messages", undefined, {});
    socket.write(encodeFrame(FRAME.message, new Uint8Array(1_000)).subarray(0, 500));
    const [answer] = (await once(socket, "data")) as [Buffer];
    expect(new FrameReader().push(answer).map(({ kind }) => kind)).toEqual([FRAME.partial]);
    socket.destroy();
  } finally {
    await b.stop();
  }
});

it("loses no message when a connection is replaced, because its certificate is no longer trusted", async () => {
  await using dir = await tempDir("peers");
  const urls = ["a", "b"].map((name) => `unixs://${dir.join(name)}`) as [string, string];
  const common = { endpoint: "peer", settings: "auto", policy: {}, dataDir: undefined, logger: silentLogger } as const;
  const tls = endpointTls({ ...common, listenUrls: urls });
  if (tls === undefined) throw new Error("no TLS");
  const dialed: TLSSocket[] = [];
  const connect: EndpointTls["connect"] = (to) => {
    dialed.push(tls.connect(to));
    return dialed.at(-1) as TLSSocket;
  };
  const [warnings, received]: [string[], number[]] = [[], []];
  let connections = 0;
  const logger = { ...silentLogger, info: () => connections++, warn: (line: string) => void warnings.push(line) };
  const a = await transportAt(urls[0], 1n, {}, logger, 1n, { ...tls, connect });
  const b = await transportAt(urls[1], 2n, { onMessage: (m) => void received.push(m.index) }, silentLogger, 1n, tls);
  let sent = 0;
  const send = () => a.send([{ ...newMessage("MsgApp", 2n), from: 1n, index: ++sent }]);
  try {
    a.setPeers([{ id: 2n, peerUrls: [urls[1]] }]);
    await eventually(() => connections === 1);
    send();
    dialed[0]?.emit(RETIRE);
    while (connections === 1) {
      send();
      await setImmediate();
    }
    dialed[0]?.end();
    send();
    await eventually(() => received.length === sent);
    expect(warnings).toEqual([]);
  } finally {
    await Promise.all([a.stop(), b.stop()]);
  }
});
