// Makes one call of the update agent's drainer in the machine, and prints the result: drain-program.ts KUBECONFIG CALL [CLAIM... | UID...].
import { readFileSync } from "node:fs";
import { kubernetesDrainer } from "@keelson/update/drain";

const [kubeconfig = "", call, ...claims] = process.argv.slice(2);
const bootId = process.env["BOOT_ID"] ?? readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim();
const drainer = kubernetesDrainer({ kubeconfig, node: "node", bootId });
const signal = AbortSignal.timeout(60_000);
const left = claims.length === 0 ? undefined : claims.map((uid) => ({ name: "", uid }));
const result = await (call === "missing"
  ? drainer.missing(claims, signal)
  : call === "evict"
    ? drainer.evict(signal, left)
    : drainer[call as "inspect" | "whyNotReady" | "uncordon"](signal));
process.stdout.write(JSON.stringify(result ?? null));
