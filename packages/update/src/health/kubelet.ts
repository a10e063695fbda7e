import { once } from "node:events";
import { existsSync } from "node:fs";
import http2, { type IncomingHttpHeaders } from "node:http2";
import { connect } from "node:net";
import { requestText } from "@keelson/host/http";
import { UpdatePortError } from "../errors.ts";
import type { Check } from "./gate.ts";
import { readUptimeMs, type Systemctl, systemctl } from "./systemd.ts";

const CALL_MS = 5_000;
const BYTES_MAX = 64 * 1024;
/** Time for which kubelet must have run. It answers /healthz before it has started its managers, whose failure ends it. */
const STABLE_MS = 15_000;

/** Options of {@link kubeletCheck}. */
export interface KubeletCheckOptions {
  /** URL of kubelet's /healthz. */
  readonly url: string;
  /** Socket of the container runtime. */
  readonly runtimeSocket: string;
  /** File that kubeadm writes when the machine becomes a node. */
  readonly configPath?: string;
}

/**
 * Checks that kubelet stays up and is healthy, and that its runtime answers. systemd restarts both without a limit, so their units never fail. Skipped
 * on machines that are not nodes of Kubernetes.
 */
export function kubeletCheck(options: KubeletCheckOptions, ask: Systemctl = systemctl): Check {
  const { url, runtimeSocket, configPath = "/var/lib/kubelet/config.yaml" } = options;
  return {
    name: "kubelet",
    isRequired: true,
    look: async (signal) => {
      if (!existsSync(configPath)) return { outcome: "skipped", detail: "" };
      const properties = "--property=UnitFileState,SubState,ActiveEnterTimestampMonotonic";
      const shown = await ask(["show", properties, "kubelet.service"], signal);
      const value = (name: string) => new RegExp(`^${name}=(.*)$`, "m").exec(shown)?.[1] ?? "";
      const state = value("SubState");
      if (state === "dead" && value("UnitFileState") !== "enabled") return { outcome: "skipped", detail: "" };
      if (state !== "running") return { outcome: "failed", detail: `kubelet.service is not running (${state})` };
      if (readUptimeMs(shown) < STABLE_MS)
        return { outcome: "failed", detail: "kubelet.service has only just been started" };
      const { status } = await requestText({ url: new URL(url), timeoutMs: CALL_MS, bytesMax: BYTES_MAX, signal });
      if (status !== 200) return { outcome: "failed", detail: `GET ${url} is answered with ${status}` };
      await askStatus(runtimeSocket, signal).catch((cause: unknown) => {
        throw new UpdatePortError(`the runtime at ${runtimeSocket} does not report its status`, {}, { cause });
      });
      return { outcome: "passed", detail: "" };
    },
  };
}

/** Calls Status of the CRI with an empty request. Only the status of the call matters, so the agent does without the messages of the CRI. */
async function askStatus(socketPath: string, signal: AbortSignal): Promise<void> {
  const session = http2.connect("http://localhost", { createConnection: () => connect(socketPath) });
  // The stream reports the same error.
  session.on("error", () => {});
  try {
    const headers = { ":method": "POST", ":path": "/runtime.v1.RuntimeService/Status", te: "trailers" };
    const stream = session.request({ ...headers, "content-type": "application/grpc" });
    let last: IncomingHttpHeaders = {};
    for (const event of ["response", "trailers"]) stream.on(event, (fields: IncomingHttpHeaders) => (last = fields));
    stream.end(Buffer.alloc(5)).resume();
    await once(stream, "close", { signal: AbortSignal.any([signal, AbortSignal.timeout(CALL_MS)]) });
    if (last["grpc-status"] !== "0") throw new UpdatePortError(`gRPC status ${String(last["grpc-status"])}`);
  } finally {
    session.destroy();
  }
}
