import type * as FfiModule from "node:ffi";
import { readFileSync } from "node:fs";
import { eventually, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { type Environment, ServiceNotifier } from "../src/notify/index.ts";

const LIBC = {
  socket: { arguments: ["i32", "i32", "i32"], return: "i32" },
  bind: { arguments: ["i32", "buffer", "u32"], return: "i32" },
  recv: { arguments: ["i32", "buffer", "u64", "i32"], return: "i64" },
  close: { arguments: ["i32"], return: "i32" },
} as const;
const DONTWAIT = 0x40;

/** The service manager's end of `NOTIFY_SOCKET`. */
class Receiver implements Disposable {
  readonly #libc = (process.getBuiltinModule("node:ffi") as typeof FfiModule).dlopen(null, LIBC).functions;
  readonly #fd = this.#libc.socket(1, 2, 0);

  constructor(address: string) {
    const path = Buffer.from(address.startsWith("@") ? `\0${address.slice(1)}` : address);
    const sockaddr = Buffer.concat([Buffer.from([1, 0]), path]);
    expect(this.#libc.bind(this.#fd, sockaddr, sockaddr.length)).toBe(0);
  }

  /** The next datagram, or undefined when none is queued. */
  read(): string | undefined {
    const buffer = Buffer.alloc(4_096);
    const length = Number(this.#libc.recv(this.#fd, buffer, BigInt(buffer.length), DONTWAIT));
    return length < 0 ? undefined : buffer.toString("utf8", 0, length);
  }

  [Symbol.dispose](): void {
    this.#libc.close(this.#fd);
  }
}

if (process.platform !== "linux") process.stdout.write("skipped: notifications to systemd need Linux\n");
it.runIf(process.platform === "linux")("sends its states to a path and to an abstract socket", async () => {
  await using dir = await tempDir("notify");
  for (const address of [dir.join("notify"), `@keelson-notify-${process.pid}`]) {
    using receiver = new Receiver(address);
    const env: Environment = { NOTIFY_SOCKET: address, PATH: "/bin" };
    const notifier = ServiceNotifier.take(env);
    expect(env).toEqual({ PATH: "/bin" });
    expect(await notifier.ready("serving")).toBeUndefined();
    expect(await notifier.reloading()).toBeUndefined();
    expect(await notifier.reloaded()).toBeUndefined();
    expect(await notifier.stopping()).toBeUndefined();
    expect(receiver.read()).toBe("READY=1\nSTATUS=serving");
    expect(receiver.read()).toMatch(/^RELOADING=1\nMONOTONIC_USEC=\d+$/);
    expect(receiver.read()).toBe("READY=1");
    expect(receiver.read()).toBe("STOPPING=1\nSTATUS=shutting down");
    expect(receiver.read()).toBeUndefined();
  }
});

it.runIf(process.platform === "linux")("waits for a receiver whose queue is full", async () => {
  await using dir = await tempDir("notify");
  const address = dir.join("notify");
  using receiver = new Receiver(address);
  const notifier = ServiceNotifier.take({ NOTIFY_SOCKET: address });
  const count = Number(readFileSync("/proc/sys/net/unix/max_dgram_qlen", "utf8")) + 5;
  const problems = Promise.all(Array.from({ length: count }, () => notifier.reloaded()));
  let read = 0;
  const drain = () => {
    while (receiver.read() !== undefined) read++;
    return read === count;
  };
  await eventually(drain, { what: "all datagrams" });
  expect(await problems).toEqual(Array(count).fill(undefined));
});

it.runIf(process.platform === "linux")("sends keep-alive messages when WATCHDOG_PID is this process", async () => {
  await using dir = await tempDir("notify");
  const address = dir.join("notify");
  using receiver = new Receiver(address);
  const env = { NOTIFY_SOCKET: address, WATCHDOG_USEC: "20000" };
  await ServiceNotifier.take({ ...env, WATCHDOG_PID: "1" }).ready("not watched");
  await ServiceNotifier.take({ ...env, WATCHDOG_PID: String(process.pid) }).ready("watched");
  expect(receiver.read()).toContain("not watched");
  expect(receiver.read()).toContain("watched");
  for (let i = 0; i < 3; i++) {
    expect(await eventually(() => receiver.read(), { what: "a sign of life" })).toBe("WATCHDOG=1");
  }
});

it("does nothing without NOTIFY_SOCKET, and returns why a notification failed", async () => {
  expect(await ServiceNotifier.take({}).ready("x")).toBeUndefined();
  expect(await ServiceNotifier.take({ NOTIFY_SOCKET: "" }).ready("x")).toBeUndefined();
  const failure = (address: string) => ServiceNotifier.take({ NOTIFY_SOCKET: address }).ready("x");
  expect(await failure("vsock:2:1234")).toContain("neither an absolute path nor an abstract socket");
  expect(await failure(`/${"x".repeat(200)}`)).toContain("too long");
  const unreachable = process.platform === "linux" ? /sendto failed with errno 2$/ : /Linux only/;
  expect(await failure("/nonexistent/notify")).toMatch(unreachable);
});
