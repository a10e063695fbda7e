// Makes one call of the update agent's drainer in the machine, and prints the result: drain-program.ts KUBECONFIG CALL [CLAIM...].
import { readFileSync } from "node:fs";
import { kubernetesDrainer } from "@keelson/update/drain";

const [kubeconfig = "", call, ...claims] = process.argv.slice(2);
const bootId = process.env["BOOT_ID"] ?? readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim();
const drainer = kubernetesDrainer({ kubeconfig, node: "node", bootId });
const signal = AbortSignal.timeout(60_000);
const result = await (call === "missing"
  ? drainer.missing(claims, signal)
  : drainer[call as "inspect" | "evict" | "whyNotReady" | "uncordon"](signal));
process.stdout.write(JSON.stringify(result ?? null));
