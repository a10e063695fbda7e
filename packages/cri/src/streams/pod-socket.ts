import { closeSync, openSync } from "node:fs";
import { Socket } from "node:net";
import { constants } from "node:os";
import { setTimeout as delay } from "node:timers/promises";
import { getSystemErrorMessage } from "node:util";
import { StateError } from "../errors.ts";
import { libc } from "../service/libc.ts";

const AF_INET = 2;
const AF_INET6 = 10;
/** SOCK_STREAM, SOCK_NONBLOCK and SOCK_CLOEXEC. */
const STREAM = 1 | 0o4000 | 0o2000000;
const CLONE_NEWNET = 0x4000_0000;
const CONNECT_MS_MAX = 30_000;
const { EINPROGRESS, EALREADY, EISCONN, ETIMEDOUT } = constants.errno;

/** Connects to a port on the loopback interface of a process's network, by IPv4 or else IPv6. @throws StateError */
export async function connectInside(pid: number, port: number): Promise<Socket> {
  const problems: string[] = [];
  for (const family of [AF_INET, AF_INET6]) {
    const fd = socketInside(pid, family);
    if (fd < 0) continue;
    const errno = await connect(fd, loopback(family, port));
    if (errno === 0) return new Socket({ fd, allowHalfOpen: true }).setNoDelay(true);
    closeSync(fd);
    problems.push(getSystemErrorMessage(-errno));
  }
  throw new StateError(`failed to connect to localhost:${port} in the pod: ${problems[0] ?? "it has no sockets"}`);
}

/** A socket stays in the network in which it was made. Only this thread enters that, and runs nothing else meanwhile. */
function socketInside(pid: number, family: number): number {
  const { setns, socket } = libc();
  using files = new DisposableStack();
  const [own = -1, pod = -1] = ["thread-self", pid].map((each) =>
    files.adopt(openSync(`/proc/${each}/ns/net`, "r"), closeSync),
  );
  if (setns(pod, CLONE_NEWNET) !== 0) throw new StateError("failed to enter the network of the pod");
  const fd = socket(family, STREAM, 0);
  // crid must not go on in the network of a pod.
  if (setns(own, CLONE_NEWNET) !== 0) process.abort();
  return fd;
}

/** Returns 0, or the number of the error. On loopback, the second call has the result unless the server's queue is full. */
async function connect(fd: number, address: Buffer): Promise<number> {
  const deadline = performance.now() + CONNECT_MS_MAX;
  while (libc().connect(fd, address, address.length) !== 0) {
    const errno = libc().errno();
    if (errno === EISCONN) break;
    if (errno !== EINPROGRESS && errno !== EALREADY) return errno;
    if (performance.now() > deadline) return ETIMEDOUT;
    if (errno === EALREADY) await delay(20);
  }
  return 0;
}

/** Encodes `struct sockaddr_in` or `sockaddr_in6`. */
function loopback(family: number, port: number): Buffer {
  const address = Buffer.alloc(family === AF_INET ? 16 : 28);
  new Uint16Array(address.buffer, address.byteOffset, 1)[0] = family;
  address.writeUInt16BE(port, 2);
  if (family === AF_INET) address.set([127, 0, 0, 1], 4);
  else address[23] = 1;
  return address;
}
