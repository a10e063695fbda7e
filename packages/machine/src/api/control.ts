import { rm } from "node:fs/promises";
import { Readable } from "node:stream";
import { ApiError } from "@keelson/fleet";
import { replaceFile } from "@keelson/host/files";
import { AgentClient } from "@keelson/update/client";
import { drainAnd } from "../drain.ts";
import { rebootLock } from "../reboot-lock.ts";
import { bootId, systemctl } from "../system.ts";
import type { Call, Handlers } from "./call.ts";

/** Maximum time to wait for the reboot lock. */
const LOCK_MS = 600_000;
/** Time for the answer before fleetd or the machine stops. */
const ANSWER_MS = 200;

/** The calls that restart and update a machine. */
export const CONTROL: Handlers<"restart" | "shutdown" | "reboot" | "update" | "update-status" | "update-history"> = {
  async restart(call) {
    const unit = call.fields.text("unit", /^\w[\w:.@\\-]*$/).replace(/(?:\.service)?$/, ".service");
    const state = await systemctl("show", "--property=ActiveState", "--value", "--", unit);
    // A restart would start a service that an admin has left off.
    if (state.trim() === "inactive") throw new ApiError(409, `${unit} does not run here`);
    if (unit === "etcd.service") await checkMajority(call);
    if (unit === "fleetd.service") setTimeout(() => call.restart("an operator restarts it"), ANSWER_MS);
    // After the keeper, which may be writing the settings of etcd.
    else await call.keeper.exclusively(() => systemctl("restart", "--", unit));
    return {};
  },

  async shutdown(call) {
    await checkMajority(call);
    const powerOff = async () => {
      // The drain may have taken minutes.
      await checkMajority(call);
      const logFailure = (error: unknown) => call.logger.error("cannot shut down", { error });
      setTimeout(() => void systemctl("--no-block", "poweroff").catch(logFailure), ANSWER_MS);
    };
    await (call.fields.isSet("force") ? powerOff() : drainAnd(powerOff, call, () => {}));
    return {};
  },

  reboot(call) {
    const items = new Readable({ objectMode: true, read() {} });
    reboot(call, (item) => void items.push(item)).then(
      () => items.push(null),
      (error: Error) => items.destroy(error),
    );
    return items.on("error", () => {});
  },

  "update-status": () => new AgentClient().status(),
  "update-history": () => new AgentClient().history(),

  update({ fields }) {
    const command = fields.oneOf("command", ["check", "now", "rollback", "allow"]);
    return command === "allow" ? new AgentClient().allow(fields.text("version")) : new AgentClient().command(command);
  },
};

/** @throws ApiError if etcd needs this machine's member for its majority */
async function checkMajority(call: Call): Promise<void> {
  if (call.fields.isSet("force") || call.services.start === undefined) return;
  const { semaphore, quorum } = await rebootLock(call);
  const verdict = await semaphore
    .judge(call.machineId, quorum, { signal: call.signal })
    .catch(() => ({ ok: false, reason: "etcd has no majority" }));
  if (!verdict.ok) throw new ApiError(409, `${verdict.reason}; --force does it all the same`);
}

/** Takes the reboot lock, drains the machine and reboots. The next boot ends the drain and releases the lock. */
async function reboot(call: Call, report: (item: { waiting: string } | { bootId: string }) => void): Promise<void> {
  const { machineId, layout, agent, who } = call;
  const { semaphore, quorum } = await rebootLock(call);
  const options = {
    machine: agent.machine.memory.name,
    reason: `osctl reboot by ${who?.name}`,
    wait: true,
    quorum,
    signal: AbortSignal.any([call.signal, AbortSignal.timeout(LOCK_MS)]),
    onWait: (waiting: string) => report({ waiting }),
  };
  const hold = call.fields.isSet("force") ? undefined : await semaphore.lock(machineId, options);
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
