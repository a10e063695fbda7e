// The system calls that Node lacks, for 64-bit Linux. See unix(7), cmsg(3), ioctl_tty(2) and termios(3).
import { closeSync, constants } from "node:fs";
import { getSystemErrorName } from "node:util";
import { lazyLibc, loadFfi } from "@keelson/log/system";
import { UnsupportedError } from "../errors.ts";
import { AF_UNIX, socketAddress } from "../socket-address.ts";

/** Size of a terminal in characters. */
export interface TerminalSize {
  readonly width: number;
  readonly height: number;
}

const SIGNATURES = {
  socket: { arguments: ["i32", "i32", "i32"], return: "i32" },
  bind: { arguments: ["i32", "buffer", "u32"], return: "i32" },
  listen: { arguments: ["i32", "i32"], return: "i32" },
  accept4: { arguments: ["i32", "pointer", "pointer", "i32"], return: "i32" },
  recvmsg: { arguments: ["i32", "buffer", "i32"], return: "i64" },
  ioctl: { arguments: ["i32", "u64", "pointer"], return: "i32" },
  tcgetattr: { arguments: ["i32", "buffer"], return: "i32" },
  tcsetattr: { arguments: ["i32", "i32", "buffer"], return: "i32" },
  cfmakeraw: { arguments: ["buffer"], return: "void" },
  tcgetpgrp: { arguments: ["i32"], return: "i32" },
  getpgrp: { arguments: [], return: "i32" },
} as const;

const SOCK_STREAM = 1;
const O_CLOEXEC = 0o2000000;
const MSG_DONTWAIT = 0x40;
const MSG_CMSG_CLOEXEC = 0x40000000;
const TIOCSWINSZ = 0x5414n;
const FIONBIO = 0x5421n;
const TIOCGPTPEER = 0x5441n;
const TCSANOW = 0;
/** More than any `struct termios` has. */
const TERMIOS_BYTES = 256;

const libc = lazyLibc(SIGNATURES, (reason) => new UnsupportedError(reason));

/** Reports whether this Node can make the calls. */
export const hasTerminalCalls = (): boolean => process.platform === "linux" && loadFfi() !== undefined;

function checked(call: string, result: number): number {
  if (result >= 0) return result;
  throw new Error(`${call} failed: ${getSystemErrorName(-libc().errno())}`);
}

/** Returns a socket that listens at a path, and does not block. */
export function listen(path: string): number {
  const address = socketAddress(path);
  const fd = checked("socket", libc().socket(AF_UNIX, SOCK_STREAM | O_CLOEXEC | constants.O_NONBLOCK, 0));
  try {
    checked(`bind to ${path}`, libc().bind(fd, address, address.length));
    checked("listen", libc().listen(fd, 1));
    return fd;
  } catch (error) {
    closeSync(fd);
    throw error;
  }
}

/** Returns a connection, if one waits. */
export function accept(listener: number): number | undefined {
  const fd = libc().accept4(listener, null, null, O_CLOEXEC);
  return fd < 0 ? undefined : fd;
}

/** Returns the file descriptor that was sent over a connection, if one waits. */
export function receiveDescriptor(connection: number): number | undefined {
  const { ffi, recvmsg } = libc();
  // In words of 64 bits: msghdr from 0, iovec from 7, cmsghdr from 9, the descriptor at 11, and the text at 12.
  const words = new BigUint64Array(13);
  const at = (word: bigint) => ffi.getRawPointer(words) + 8n * word;
  // CMSG_LEN of one descriptor, so that the kernel closes any further one.
  const controlBytes = 20n;
  words.set([at(7n), 1n, at(9n), controlBytes, 0n, at(12n), 8n], 2);
  if (recvmsg(connection, words, MSG_DONTWAIT | MSG_CMSG_CLOEXEC) <= 0n || words[9] !== controlBytes) return undefined;
  return ffi.getInt32(at(11n));
}

/** Opens the slave of a pseudo-terminal, in whichever container it is. */
export function openSlave(master: number): number {
  const flags = constants.O_RDWR | constants.O_NOCTTY | O_CLOEXEC;
  return checked("TIOCGPTPEER", libc().ioctl(master, TIOCGPTPEER, BigInt(flags)));
}

export function setNonBlocking(fd: number): void {
  checked("FIONBIO", libc().ioctl(fd, FIONBIO, Int32Array.of(1)));
}

export function setSize(terminal: number, { width, height }: TerminalSize): void {
  checked("TIOCSWINSZ", libc().ioctl(terminal, TIOCSWINSZ, Uint16Array.of(height, width, 0, 0)));
}

/** Reports whether a terminal would stop this process if it read from it or changed its mode. */
export function isInBackground(terminal: number): boolean {
  const group = libc().tcgetpgrp(terminal);
  return group > 0 && group !== libc().getpgrp();
}

/** Lets all bytes pass a terminal unchanged, and returns what undoes that. Node's raw mode would still change line ends in the output. */
export function makeRaw(terminal: number): () => void {
  const { tcgetattr, tcsetattr, cfmakeraw } = libc();
  const before = new Uint8Array(TERMIOS_BYTES);
  // It has hung up.
  if (tcgetattr(terminal, before) < 0) return () => {};
  const raw = before.slice();
  cfmakeraw(raw);
  tcsetattr(terminal, TCSANOW, raw);
  return () => void tcsetattr(terminal, TCSANOW, before);
}
