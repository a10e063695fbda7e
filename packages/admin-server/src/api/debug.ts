import { randomBytes } from "node:crypto";
import { hostname } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import type { ValidRequest } from "@keelson/admin-client/calls";
import { ApiError } from "@keelson/fleet";
import { serveSession } from "@keelson/host/exec-session";
import { linesOf } from "@keelson/host/lines";
import { pathExists } from "@keelson/host/optional";
import { outputAsRoot } from "@keelson/host/stream-command";
import type { Handlers } from "./call.ts";
import { encoded } from "./commands.ts";

/** Time that the client gets to read the exit code and close the connection. */
const LINGER_MS = 20_000;

/** Removes the pod at its end, and stops it if fleetd is killed. */
const SESSION_SCRIPT = "/usr/lib/rkt/rt-session";
/** An interactive shell ignores SIGTERM. */
const STOP_PROPERTIES = ["SendSIGHUP=yes", "KillMode=mixed", "TimeoutStopSec=10s"];

/** The call of `osctl debug`. It uses only systemd and rkt, so it works without etcd. */
export const DEBUG: Handlers<"debug"> = {
  async *debug({ who, input: messages, signal }, request) {
    if (!(await pathExists(SESSION_SCRIPT)))
      throw new ApiError(409, "this machine cannot run containers; install the package keelson-rkt");
    const unit = `keelson-debug-${randomBytes(4).toString("hex")}`;
    const start = (argv: readonly string[], input: AsyncIterable<Uint8Array>) =>
      outputAsRoot(`debug container of ${who?.name}`, [SESSION_SCRIPT, "run", unit, `${process.pid}`, ...argv], {
        input,
        signal,
        unit,
        properties: STOP_PROPERTIES,
      });
    yield* encoded(serveSession(buildCommand(unit, request), request, linesOf(messages), start));
    // Closing a connection with unread input resets it, which may discard the last output.
    await sleep(LINGER_MS, undefined, { signal });
  },
};

function buildCommand(name: string, { image, argv, term }: ValidRequest<"debug">): [string, ...string[]] {
  const [program, ...args] = argv;
  return [
    "rkt",
    "run",
    "--interactive",
    `--pod-name=${name}`,
    ...["net", "pid", "ipc", "cgroupns", "hosts-entry"].map((flag) => `--${flag}=host`),
    `--hostname=${hostname()}`,
    "--insecure-options=all-run",
    "--volume=host,kind=host,source=/",
    // Otherwise the container would keep a disk busy after the machine has unmounted it.
    "--volume-propagation=host=rslave",
    "--mount=volume=host,target=/host",
    image,
    "--name=debug",
    "--user=0",
    "--health-cmd=none",
    ...(term === undefined ? [] : [`--environment=TERM=${term}`]),
    ...(program === undefined ? [] : [`--exec=${program}`, "--", ...args]),
  ];
}
