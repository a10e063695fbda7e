// Makes one call of the update agent's drainer, or its check of kubelet, in the machine, and prints the result:
// drain-program.ts KUBECONFIG CALL [CLAIM... | UID... | SOCKET].
import { readFileSync } from "node:fs";
import { kubeletCheck } from "@keelson/update";
import { kubernetesDrainer } from "@keelson/update/drain";

const [kubeconfig = "", call = "", ...claims] = process.argv.slice(2);
const bootId = process.env["BOOT_ID"] ?? readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim();
const drainer = kubernetesDrainer({ kubeconfig, node: "node", bootId });
const signal = AbortSignal.timeout(60_000);
const left = claims.length === 0 ? undefined : claims.map((uid) => ({ name: "", uid }));
const check = { url: "http://127.0.0.1:10248/healthz", runtimeSocket: claims[0] ?? "", configPath: kubeconfig };
const calls: Record<string, () => Promise<unknown>> = {
  inspect: () => drainer.inspect(signal),
  evict: () => drainer.evict(signal, left),
  whyNotReady: () => drainer.whyNotReady(signal),
  uncordon: () => drainer.uncordon(signal),
  missing: () => drainer.missing(claims, signal),
  health: () => kubeletCheck(check).look(signal),
};
const result = await calls[call]?.();
process.stdout.write(JSON.stringify(result ?? null));
