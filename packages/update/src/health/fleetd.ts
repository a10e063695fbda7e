import { requestText } from "@keelson/host/http";
import { parseJsonObject } from "@keelson/types";
import type { Check } from "./gate.ts";

const CALL_MS = 5_000;
const BYTES_MAX = 64 * 1024;

/**
 * Checks that fleetd answers on its socket and is registered in the cluster. A missing registration is ignored while etcd has no quorum for
 * reasons outside this machine (`findings` of the etcd check).
 */
export function fleetdCheck(
  socketPath: string,
  findings: { readonly isQuorumLost: boolean } = { isQuorumLost: false },
): Check {
  const get = async (path: string, signal: AbortSignal) =>
    await requestText({ url: { socketPath, path }, timeoutMs: CALL_MS, bytesMax: BYTES_MAX, signal });
  return {
    name: "fleetd",
    isRequired: true,
    look: async (signal) => {
      const live = await get("/livez", signal);
      if (live.status !== 200) return { outcome: "failed", detail: `GET /livez is answered with ${live.status}` };
      const health = await get("/health", signal);
      if (health.status === 200) return { outcome: "passed", detail: "" };
      const reason = reasonOf(health.body);
      if (findings.isQuorumLost) return { outcome: "passed", detail: `${reason}; etcd's quorum is away` };
      return { outcome: "failed", detail: reason };
    },
  };
}

function reasonOf(body: string): string {
  const reason = parseJsonObject(body)?.["reason"];
  return typeof reason === "string" && reason !== "" ? reason.slice(0, 500) : "fleetd reports that it is unhealthy";
}
