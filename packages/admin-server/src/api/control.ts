import { rm } from "node:fs/promises";
import { Readable } from "node:stream";
import type { CallResponse } from "@keelson/admin-client/calls";
import { ApiError } from "@keelson/fleet";
import { replaceFile } from "@keelson/host/files";
import { formatErrorChain } from "@keelson/types";
import { AgentClient } from "@keelson/update/client";
import { completeUnitName } from "../core/proc.ts";
import { drainAnd } from "../drain.ts";
import { isEtcdUnit } from "../etcd-unit.ts";
import { rebootLock } from "../reboot-lock.ts";
import { bootId, systemctl } from "../system.ts";
import type { Call, Handlers } from "./call.ts";
import { requireOs } from "./inspect.ts";

/** Maximum time to wait for the reboot lock. */
const LOCK_MS = 600_000;
/** Time for the answer before fleetd or the machine stops. */
const ANSWER_MS = 200;

/** The calls that restart and update a machine. */
export const CONTROL: Handlers<
  "restart" | "shutdown" | "reboot" | "update" | "update-status" | "update-cve" | "update-history"
> = {
  async restart(call, { unit: name, force }) {
    const unit = completeUnitName(name);
    // Restarting one of these could take etcd down with it, past the check of the quorum.
    if (!/\.(?:service|socket|timer|path)$/.test(unit))
      throw new ApiError(409, `${unit} is not a service, socket, timer or path unit; restart it with osctl exec`);
    const state = await systemctl("show", "--property=ActiveState", "--value", "--", unit);
    // A restart would start a service that an admin has left off.
    if (state.trim() === "inactive") throw new ApiError(409, `${unit} does not run here`);
    if (isEtcdUnit(unit) && !force) await checkQuorum(call);
    if (unit === "fleetd.service") setTimeout(() => call.restart("an operator restarts it"), ANSWER_MS);
    // After the reconciler, which may be writing the settings of etcd.
    else await call.reconciler.exclusively(() => systemctl("restart", "--", unit));
    return {};
  },

  async shutdown(call, { force }) {
    if (!force) await checkQuorum(call);
    const powerOff = async () => {
      // The drain may have taken minutes.
      if (!force) await checkQuorum(call);
      const logFailure = (error: unknown) => call.logger.error("cannot shut down", { error });
      setTimeout(() => void systemctl("--no-block", "poweroff").catch(logFailure), ANSWER_MS);
    };
    await (force ? powerOff() : drainAnd(powerOff, call, () => {}));
    return {};
  },

  reboot(call, { force }) {
    const items = new Readable({ objectMode: true, read() {} });
    reboot(call, force, (item) => void items.push(item)).then(
      () => items.push(null),
      (error: Error) => items.destroy(error),
    );
    return items.on("error", () => {});
  },

  "update-cve": (_, { id }) => updateAgent().cve(id),
  "update-status": () => updateAgent().status(),
  "update-history": () => updateAgent().history(),
  update: (_, request) =>
    request.command === "allow" ? updateAgent().allow(request.version) : updateAgent().command(request.command),
};

function updateAgent(): AgentClient {
  requireOs("osctl update");
  return new AgentClient();
}

const OF_TWO = "etcd would lose its quorum, because a cluster of two servers needs both. Add a third server first";

/** With `mayWait`, it accepts an obstacle that can pass. @throws ApiError if etcd needs this machine's member for its quorum */
async function checkQuorum(call: Call, mayWait = false): Promise<void> {
  if (call.services.start === undefined) return;
  const { semaphore, quorum } = await rebootLock(call);
  const verdict = await semaphore
    .checkQuorum(call.machineId, quorum, { signal: call.signal })
    .catch((error: unknown) => ({
      ok: false,
      reason: `cannot confirm that etcd has a quorum: ${formatErrorChain(error)}`,
    }));
  if (verdict.ok) return;
  const reason = "isOfTwo" in verdict && verdict.isOfTwo ? OF_TWO : verdict.reason;
  if (reason === OF_TWO || !mayWait) throw new ApiError(409, `${reason}; --force does it all the same`);
}

/** Takes the reboot lock, drains the machine and reboots. The next boot ends the drain and releases the lock. */
async function reboot(call: Call, force: boolean, report: (item: CallResponse<"reboot">) => void): Promise<void> {
  const { machineId, layout, agent, who } = call;
  const { semaphore, quorum } = await rebootLock(call);
  const options = {
    machine: agent.machine.state.name,
    reason: `osctl reboot by ${who?.name}`,
    wait: true,
    quorum,
    signal: AbortSignal.any([call.signal, AbortSignal.timeout(LOCK_MS)]),
    onWait: (waiting: string) => report({ waiting }),
  };
  if (!force) await checkQuorum(call, true);
  const hold = force ? undefined : await semaphore.lock(machineId, options);
  const goDown = async () => {
    if (hold !== undefined) await replaceFile(layout.rebooting, bootId());
    report({ bootId: bootId() });
    await systemctl("--no-block", "reboot");
  };
  try {
    await (hold === undefined ? goDown() : drainAnd(goDown, call, options.onWait));
    hold?.letGo();
  } catch (error) {
    await hold?.release();
    await rm(layout.rebooting, { force: true });
    throw error;
  }
}
