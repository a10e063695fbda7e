import { abortable } from "@keelson/host/abortable";
import type { Progress } from "@keelson/image-builder";
import { formatErrorChain } from "@keelson/types";
import type { Target } from "@keelson/update";
import type { StatusView } from "@keelson/update/client";
import { type Acceleration, ISOLATED_SERVER_URL, prepareIsolatedVm, type QemuMachine, waitFor } from "@keelson/vm";
import { ReleaseError } from "../errors.ts";
import { GATE_IMAGE, type GateServer, type GateVersions } from "./server.ts";

/** Time for a boot, an update or a command. */
const STEP_MS = { kvm: 600_000, tcg: 2_400_000 } as const;
const LOOK_MS = 5_000;
/** Number of failures in a row after which the agent counts as broken. */
const FAILURES_MAX = 5;

/** The status file, since a start of osctl takes seconds under emulation. */
const LOOK = "systemctl show -P NRestarts updated; cat /run/keelson/update-status.json";

/** A service without an image, since the machine can reach no registry. */
const SERVICE = `[Service]
ExecStart=/usr/lib/keelson/node -e "http.createServer((_, response) => response.end('served')).listen(process.env.PORT)"
[X-Fleet]
Port=auto/http`;

/** Deploys the service, asks dnsmasq for its address, and calls it through HAProxy. Under emulation, fleetd can take long to answer. */
export const CALL_SERVICE = `set -e; cd /run; cat >gate.service <<'END'
${SERVICE}
END
fleetctl --request-timeout 120 deploy gate.service
address=$(/usr/lib/keelson/node -e 'dns.setServers([process.argv[1]]); dns.promises.resolve4("gate").then(([first]) => console.log(first))' "$(cat /run/fleet/dns/nameserver)")
answer=$(curl -fsS --retry 20 --retry-delay 3 --retry-all-errors "http://$address/")
fleetctl --request-timeout 120 destroy gate
echo "$answer"`;

/** What must work on the candidate. A script passes if its output ends with `served`. */
const WORKLOADS = {
  "etcd keeps a key":
    "export ETCDCTL_DIAL_TIMEOUT=2m ETCDCTL_COMMAND_TIMEOUT=2m; etcdctl put gate served && etcdctl get gate --print-value-only",
  "a container runs": `curl -fsS ${ISOLATED_SERVER_URL}/releases/${GATE_IMAGE} | rkt fetch - && systemd-run --quiet --wait --pipe rkt run localhost/gate:1`,
  "a service answers by its name": CALL_SERVICE,
};

export interface GateMachineOptions {
  readonly firmware: "bios" | "uefi";
  readonly acceleration: Acceleration;
  /** A disk with the stable version. */
  readonly disk: string;
  readonly directory: string;
  readonly server: GateServer;
  readonly versions: GateVersions;
  readonly progress: Progress;
  readonly signal: AbortSignal;
}

/**
 * Takes a VM from the stable version to the candidate, and on to another one: no later release could repair a broken agent. Returns why the
 * candidate has failed. @throws if the stable version does not boot, which says nothing about the candidate
 */
export async function tryOnMachine(options: GateMachineOptions): Promise<string | undefined> {
  const { firmware, acceleration, server, versions, progress, signal } = options;
  const timeoutMs = STEP_MS[acceleration];
  const offer = (target: Target) => server.offer(firmware, target, versions.stable);
  await offer(versions.stable);
  await offer(versions.candidate);
  const vm = await prepareIsolatedVm({
    ...options,
    firmware: firmware === "uefi" ? "secure-boot" : firmware,
    name: `gate-${firmware}`,
    serverPort: server.port,
    settings: settingsOf(options),
    bootTimeoutMs: timeoutMs,
  });
  await using parts = new AsyncDisposableStack();
  parts.defer(() => vm.kill());
  await vm.boot(signal);

  const checks: Record<string, () => Promise<void>> = {
    [`the update from ${versions.stable.version}`]: () => untilGood(vm, versions.candidate, timeoutMs, signal),
    ...Object.fromEntries(
      Object.entries(WORKLOADS).map(([name, script]) => [
        name,
        () => abortable(() => runWorkload(vm, script, timeoutMs), signal),
      ]),
    ),
    "one more update": async () => {
      await offer(versions.next);
      await untilGood(vm, versions.next, timeoutMs, signal);
    },
  };
  for (const [name, check] of Object.entries(checks)) {
    progress.step(`gate, ${firmware}: ${name}`);
    try {
      await check();
    } catch (error) {
      signal.throwIfAborted();
      return `${firmware}, ${name}: ${formatErrorChain(error)}`;
    }
  }
  return undefined;
}

function settingsOf({ firmware, acceleration, server }: GateMachineOptions) {
  return {
    "update.env": {
      UPDATED_CINCINNATI_BASE_URL: ISOLATED_SERVER_URL,
      UPDATED_IDENTITY_STREAM: firmware,
      UPDATED_KEYS_TRUSTED: server.keys.publicKey,
      UPDATED_AGENT_TIMING_STEADY_INTERVAL_SECS: "5",
      UPDATED_AGENT_TIMING_RETRY_MIN_SECS: "3",
      UPDATED_AGENT_TIMING_RETRY_MAX_SECS: "5",
      ...(acceleration === "tcg" && { UPDATED_UPDATES_VERIFY: "sample", UPDATED_HEALTH_DEADLINE_SECS: "600" }),
    },
  };
}

async function runWorkload(vm: QemuMachine, script: string, timeoutMs: number): Promise<void> {
  const { exitCode, stdout, stderr } = await vm.exec(script, { timeoutMs });
  if (exitCode !== 0 || !stdout.trim().endsWith("served"))
    throw new ReleaseError(`exit code ${exitCode}: ${(stdout + stderr).trim().slice(-500)}`);
}

/** Waits until the machine has marked a version good. */
async function untilGood(vm: QemuMachine, target: Target, timeoutMs: number, signal: AbortSignal): Promise<void> {
  const look = async (): Promise<{ readonly failure?: string }> => {
    if (vm.state === "stopped") return { failure: "the machine has switched itself off" };
    if (vm.lastBootId === undefined)
      throw new ReleaseError(`the machine is not up: ${(await vm.serial()).trim().split("\n").at(-1)}`);
    const [restarts, text = ""] = (await vm.exec(LOOK)).stdout.split("\n");
    if (Number(restarts) >= FAILURES_MAX) return { failure: "the update agent keeps exiting" };
    if (text === "") throw new ReleaseError("the update agent does not run");
    const { booted, state, note, last, lastCheck } = JSON.parse(text) as StatusView;
    if (last?.to.commit === target.commit && last.what !== "updated") return { failure: last.text };
    if (lastCheck.failures >= FAILURES_MAX)
      return { failure: `the update agent cannot check for updates: ${lastCheck.error}` };
    if (booted.commit === target.commit && !booted.onTrial && state === "idle") return {};
    // An operator's image can have a reboot window.
    if (state === "waiting-for-window") await vm.exec("osctl update now");
    throw new ReleaseError(`the update agent is ${state} on ${booted.version}${note === null ? "" : `: ${note}`}`);
  };
  const { failure } = await waitFor("the update", look, { timeoutMs, signal, everyMs: LOOK_MS });
  if (failure !== undefined) throw new ReleaseError(failure);
}
