// Allocates enough to wake V8's memory reducer, and rests for two seconds. The argument `shrink` calls `shrinkHeapAtRest` before that.
import { setTimeout } from "node:timers/promises";
import { shrinkHeapAtRest } from "@keelson/linux/heap-at-rest";

if (process.argv[2] === "shrink") shrinkHeapAtRest();
const kept = Array.from({ length: 500_000 }, (_, i) => ({ i }));
globalThis.gc?.();
for (let i = 0; i < 40; i++) await setTimeout(50);
process.stdout.write(`kept ${kept.length}\n`);
