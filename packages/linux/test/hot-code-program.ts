// Calls a function 40 times, and prints its state in V8. The argument `delay` calls `compileOnlyHotCode` before that.
import { runInThisContext } from "node:vm";
import { compileOnlyHotCode } from "@keelson/linux/heap-at-rest";

if (process.argv[2] === "delay") compileOnlyHotCode();
runInThisContext(`
  function next(n) { return n + 1; }
  for (let i = 0; i < 40; i++) next(i);
  console.log(%ActiveTierIsSparkplug(next) ? "compiled" : "interpreted");
`);
