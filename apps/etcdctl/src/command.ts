import { withCluster } from "@keelson/admin-client/variables";
import { runEtcdTool } from "@keelson/cli";
import { run } from "./cli.ts";
import { processIo } from "./io.ts";

// The reader may close the pipe early: `etcdctl get … | head`.
process.stdout.on("error", (error: NodeJS.ErrnoException) => process.exit(error.code === "EPIPE" ? 0 : 6));
const io = processIo();
await runEtcdTool(run, { ...io, env: await withCluster("etcdctl", io.env, process.argv.slice(2)) });
