import { AdminClient, AdminError, type KnownMachine } from "@keelson/admin-client";
import { formatErrorChain } from "@keelson/types";
import type { Report } from "./core/promotion.ts";

const ANSWER_MS = 60_000;
const UPDATING = new Set(["finalizing", "rebooting", "verifying", "good", "rolled-back"]);

/** Asks all machines of the user's cluster, which the role `read` allows. @throws AdminError if it is unknown which machines there are */
export async function askMachines(env: NodeJS.ProcessEnv, signal: AbortSignal): Promise<Report[]> {
  const client = await AdminClient.open(env, signal);
  const ask = async (machine: KnownMachine): Promise<Report> => {
    const { name } = machine;
    try {
      const connection = client.to(machine);
      const { problem } = await connection.call("status", {}, ANSWER_MS);
      const { agent, server, booted, previous, state, health, denied } = await connection.call(
        "update-status",
        {},
        ANSWER_MS,
      );
      const failed = health?.checks.filter(
        ({ required, outcome }) => required && outcome !== "passed" && outcome !== "skipped",
      );
      const ofChecks =
        health?.green === false ? failed?.map((check) => `${check.name}: ${check.detail}`).join("; ") : undefined;
      return {
        name,
        denied,
        stream: agent.enabled ? server.stream : "",
        version: booted.version,
        previous: previous?.version,
        isUpdating: booted.onTrial || UPDATING.has(state) || health === null,
        isWaitingForWindow: state === "waiting-for-window",
        problem: problem ?? ofChecks,
      };
    } catch (error) {
      signal.throwIfAborted();
      const isOtherSystem = error instanceof AdminError && error.status === 409;
      return isOtherSystem
        ? { name, stream: "", version: "", isUpdating: false, denied: [] }
        : { name, error: formatErrorChain(error) };
    }
  };
  return await Promise.all(client.machines.map(ask));
}
