import { requestText } from "@keelson/host/http";
import { isJsonObject, parseJsonObject } from "@keelson/types";
import { UpdatePortError } from "../errors.ts";
import type { Drainer, Workload } from "../ports.ts";

const CALL_MS = 10_000;
const BYTES_MAX = 16 * 1024 * 1024;
const CORDON = "machines/self/cordon";

/** When a machine's fleet units leave before a reboot. `budgets`: if one of them has `MinAvailable=`. */
export const FLEET_DRAINS = ["budgets", "always", "never"] as const;

/** Options of {@link fleetDrainer}. */
export interface FleetDrainerOptions {
  readonly socketPath: string;
  readonly when: (typeof FLEET_DRAINS)[number];
  /** Whether the machine is meant to run fleetd. If not, `budgets` takes a socket that does not answer for a machine without units. */
  readonly hasFleetd: boolean;
}

/** A unit in the answer to `GET /machines/<id>/cordon`. */
interface Leaver {
  readonly name: string;
  readonly isUp: boolean;
  readonly hasBudget: boolean;
  readonly blocker?: string;
}

/** Drains the machine by the API of its fleetd. fleet's engine moves the units. */
export function fleetDrainer({ socketPath, when, hasFleetd }: FleetDrainerOptions): Drainer {
  const send = async (signal: AbortSignal, path: string, method: "GET" | "PUT" | "DELETE" = "GET", body?: object) => {
    const content = body && { body: JSON.stringify(body), headers: { "Content-Type": "application/json" } };
    const url = { socketPath, path: `/fleet/v1/${path}` };
    const answer = await requestText({
      url,
      method,
      ...content,
      timeoutMs: CALL_MS,
      bytesMax: BYTES_MAX,
      signal,
    }).catch((cause: unknown) => {
      throw new UpdatePortError("fleetd does not answer", {}, { cause });
    });
    return { status: answer.status, json: parseJsonObject(answer.body) ?? {} };
  };
  const call = async (...args: Parameters<typeof send>) => accepted(await send(...args));
  const isBack = async (name: string, signal: AbortSignal) => {
    const unit = await send(signal, `units/${encodeURIComponent(name)}`);
    if (unit.status === 404 || accepted(unit)["desiredState"] !== "launched") return true;
    if (unit.json["currentState"] !== "launched") return false;
    const query = new URLSearchParams({ unitName: name, machineID: String(unit.json["machineID"]) });
    const { states = [] } = (await call(signal, `state?${query.toString()}`)) as {
      states?: { systemdActiveState: string }[];
    };
    // A unit that is launched and inactive has done its work.
    return states.some((state) => ["active", "inactive"].includes(state.systemdActiveState));
  };
  return {
    name: "fleet",
    inspect: async (signal) => {
      if (when === "never") return undefined;
      if (when === "always") return workloadsOf(await call(signal, CORDON));
      const answer = await send(signal, CORDON).catch((error: unknown) => {
        if (hasFleetd) throw error;
      });
      // A fleetd that has not found its cluster has no units.
      if (answer?.status !== 200 || !leaversOf(answer.json).some(({ hasBudget }) => hasBudget)) return undefined;
      return workloadsOf(answer.json);
    },
    evict: async (signal) => {
      const now = await call(signal, CORDON);
      if (!isJsonObject(now["by"]) || now["by"]["update"] !== "drain") {
        await call(signal, CORDON, "PUT", { by: "update", drain: true });
        return workloadsOf(await call(signal, CORDON));
      }
      return workloadsOf(now);
    },
    // The health gate has waited for fleetd.
    whyNotReady: async () => undefined,
    uncordon: async (signal) => {
      await call(signal, `${CORDON}?by=update`, "DELETE");
    },
    missing: async (claims, signal) => {
      const names: string[] = [];
      for (const name of claims) if (!(await isBack(name, signal))) names.push(name);
      return names;
    },
  };
}

type Json = Readonly<Record<string, unknown>>;

function accepted({ status, json }: { readonly status: number; readonly json: Json }): Json {
  if (status >= 200 && status <= 299) return json;
  const message = isJsonObject(json["error"]) ? `: ${String(json["error"]["message"])}` : "";
  throw new UpdatePortError(`fleetd answers ${status}${message}`);
}

function leaversOf(json: Json): readonly Leaver[] {
  return Array.isArray(json["units"]) ? (json["units"] as Leaver[]) : [];
}

function workloadsOf(json: Json): Workload[] {
  return leaversOf(json).map(({ name, isUp, blocker }) => ({ name, blocker, claim: isUp ? name : undefined }));
}
