import { setTimeout as delay } from "node:timers/promises";
import { lazyLibc } from "@keelson/log/system";
import { UnsupportedError } from "../errors.ts";
import { AF_UNIX, socketAddress } from "../socket-address.ts";

// Node has no datagram sockets of the Unix family, so libc is called. See socket(2), send(2) and unix(7).
const SIGNATURES = {
  socket: { arguments: ["i32", "i32", "i32"], return: "i32" },
  sendto: { arguments: ["i32", "buffer", "u64", "i32", "buffer", "u32"], return: "i64" },
  close: { arguments: ["i32"], return: "i32" },
} as const;

const SOCK_DGRAM = 2;
const SOCK_CLOEXEC = 0o2000000;
const MSG_DONTWAIT = 0x40;
const MSG_NOSIGNAL = 0x4000;
const EAGAIN = 11;
/** Timeout for a receiver whose queue is full. */
const PATIENCE_MS = 5_000;
const RETRY_MS = 20;

const loadLibc = lazyLibc(SIGNATURES, (reason) => new UnsupportedError(`cannot send Unix datagrams: ${reason}`));

/**
 * Sends one datagram to a Unix socket: a path, or the name of an abstract socket after `@`. The event loop is not blocked while
 * the receiver's queue is full.
 *
 * @throws UnsupportedError when this system cannot send datagrams, Error with errno when the receiver does not accept it
 */
export async function sendDatagram(to: string, text: string): Promise<void> {
  const address = socketAddress(to);
  const libc = loadLibc();
  const { errno } = libc;
  const failure = (call: string) => new Error(`cannot send to ${to}: ${call} failed with errno ${errno()}`);
  const fd = libc.socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (fd < 0) throw failure("socket");
  try {
    const message = Buffer.from(text);
    const flags = MSG_DONTWAIT | MSG_NOSIGNAL;
    for (const deadline = performance.now() + PATIENCE_MS; ; await delay(RETRY_MS)) {
      const sent = libc.sendto(fd, message, BigInt(message.length), flags, address, address.length);
      if (Number(sent) >= 0) return;
      if (errno() !== EAGAIN || performance.now() > deadline) throw failure("sendto");
    }
  } finally {
    libc.close(fd);
  }
}
