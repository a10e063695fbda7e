import { requestText } from "@keelson/host/http";
import { parseJsonObject } from "@keelson/types";
import type { Check } from "./gate.ts";
import { readUptimeMs, type Systemctl, systemctl } from "./systemd.ts";

const UNITS = ["fleet-proxy.service", "fleet-dns.service"];
const CALL_MS = 30_000;
const BYTES_MAX = 64 << 20;
/** Time for which both units must have run, so that a crash loop does not pass between two crashes. */
const STABLE_MS = 5_000;

/**
 * Checks that HAProxy and dnsmasq stay up in a cluster with services. systemd restarts both without a limit, so their units never fail. Skipped
 * while etcd has no quorum for reasons outside this machine (`findings` of the etcd check), because fleetd cannot configure them then.
 */
export function proxyCheck(
  socketPath: string,
  findings: { readonly isQuorumLost: boolean },
  ask: Systemctl = systemctl,
): Check {
  return {
    name: "proxy",
    isRequired: true,
    needs: "fleetd",
    look: async (signal) => {
      if (findings.isQuorumLost) return { outcome: "skipped", detail: "etcd has no quorum" };
      const url = { socketPath, path: "/fleet/v1/services" };
      const { status, body } = await requestText({ url, timeoutMs: CALL_MS, bytesMax: BYTES_MAX, signal });
      const services = parseJsonObject(body)?.["services"];
      if (!Array.isArray(services)) return { outcome: "failed", detail: `GET ${url.path} is answered with ${status}` };
      if (services.length === 0) return { outcome: "skipped", detail: "" };
      const parts: string[] = [];
      for (const unit of UNITS) {
        const shown = await ask(["show", "--property=SubState,ActiveEnterTimestampMonotonic", unit], signal);
        if (!/^SubState=running$/m.test(shown) || readUptimeMs(shown) < STABLE_MS) parts.push(unit);
      }
      if (parts.length === 0) return { outcome: "passed", detail: "" };
      return { outcome: "failed", detail: `not running, or restarting: ${parts.join(", ")}`, parts };
    },
  };
}
