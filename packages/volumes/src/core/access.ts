import type { MachineId } from "@keelson/types";
import type { Assignment, Task } from "./tasks.ts";

/** What a sender asks the target of a move to do with the incoming directory of one volume. */
export const RECEIVE_STEPS = {
  send: ["reset", "copy", "sync"],
  "finish-send": ["copy", "sync", "seal", "skip"],
} as const;
export type ReceiveStep = (typeof RECEIVE_STEPS)[keyof typeof RECEIVE_STEPS][number];

const SESSION_TYPES: readonly Task["type"][] = ["exec", "browse", "browse-copy"];

/** Returns the machines with which a task exchanges data. The list may include the task's own machine. */
export function listPeers(task: Task): MachineId[] {
  if ("targetId" in task) return [task.targetId];
  if ("serverId" in task) return [task.serverId];
  return task.type === "restore"
    ? task.volumes.flatMap(({ source }) => ("serverId" in source ? source.serverId : []))
    : [];
}

/**
 * Reports whether an assignment allows a request to the machine `self`. The server of each protocol then checks the volume.
 * @param caller the machine in the client's certificate. Archives and sessions are for users, whose rights fleet's API checks.
 */
export function mayAccess(
  { task, machineId }: Assignment,
  protocol: string,
  caller: MachineId | undefined,
  self: MachineId,
): boolean {
  if (protocol === "archive") return machineId === self && (task.type === "export" || task.type === "import");
  if (protocol === "session") return machineId === self && SESSION_TYPES.includes(task.type);
  return (
    caller === machineId && listPeers(task).includes(self) && protocol === ("targetId" in task ? "rsync" : "restic")
  );
}
