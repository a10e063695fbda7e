import type { CommandHelp } from "@keelson/cli";
import type { Add } from "./commands.ts";
import { prints, text } from "./flags.ts";
import { GROUPS } from "./help/groups.ts";
import { takesNames, takesProjectFlag } from "./name-list.ts";

const HELP: CommandHelp = {
  summary: "show the CPU and memory that replicas use",
  group: GROUPS.services,
  description: `Shows what each running replica uses, on all machines, and updates the table every second until you press
    Ctrl-C. Without a name, it shows the project of the current directory, or all services if there is no Compose file.

    The figures mean what they mean in docker stats. 100% of CPU is one core. Memory leaves out the cache of files that
    have not been used lately, and a replica without a limit shows the memory of its machine as the limit. A figure
    that cannot be measured appears as --.`,
  args: ["projects, services or replicas"],
  examples: [
    "fleetctl stats",
    "fleetctl stats --no-stream shop-web",
    "fleetctl stats --no-stream --format '{{.Name}} {{.MemUsage}}'",
    "fleetctl stats -o json shop",
  ],
};

/** Adds `fleetctl stats`. */
export function addStatsCommand(add: Add): void {
  const command = add("stats [names...]", HELP, async (c, a, f) =>
    (await import("./stats/stats.ts")).showStats(c, a, {
      showsAll: f["all"] === true,
      isStreaming: f["stream"] !== false,
      format: text(f["format"]),
      isJson: f["output"] === "json",
    }),
  )
    .option("-a, --all", "also show the replicas that are not running")
    .option("--no-stream", "print one result and exit, as -o json always does")
    .option(
      "--format <format>",
      "Docker's format: table, json, or a template such as 'table {{.Name}}\\t{{.CPUPerc}}'",
    );
  takesNames(takesProjectFlag(prints(command)), ["project", "service", "replica"]);
}
