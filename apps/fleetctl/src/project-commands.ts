import { parseSince } from "@keelson/cli/times";
import { JOURNAL_LINES_MAX } from "@keelson/fleet/client";
import { Option } from "commander";
import { logs } from "./commands/logs.ts";
import { ps, STATES } from "./commands/ps.ts";
import type { Add } from "./commands.ts";
import { type Flags, repeated, text } from "./flags.ts";
import { PROJECT_HELP } from "./help/projects.ts";
import { SINCE_HELP } from "./help/since.ts";
import { CommandError } from "./io.ts";
import { takesNames, takesProjectFlag } from "./name-list.ts";

/** Adds `ps` and `logs`, with the flags that they have in Docker Compose. */
export function addProjectCommands(add: Add): void {
  const list = add("ps [names...]", PROJECT_HELP.ps, (c, a, f) =>
    ps(c, a, {
      showsAll: f["all"] === true,
      states: readStates(f),
      format: f["quiet"] ? "names" : f["services"] ? "services" : f["format"] === "json" ? "json" : "table",
      isFull: f["trunc"] === false,
    }),
  );
  takesProjectFlag(takesNames(list, ["project", "service", "replica"]))
    .option("-a, --all", "also list tasks that have completed")
    .option("--status <state>", `list only replicas in this state: ${STATES.join(", ")} (repeatable)`, repeated)
    .option("--filter <filter>", "status=STATE, which is the same as --status")
    .addOption(new Option("--format <form>", "output format").choices(["table", "json"]).default("table"))
    .option("-q, --quiet", "print only the names of the running replicas")
    .option("--services", "print only the names of the running services")
    .option("--no-trunc", "show the digests of the images");
  const read = add("logs [names...]", PROJECT_HELP.logs, (c, a, f) =>
    logs(c, a, {
      isFollowing: f["follow"] === true,
      sinceMs: readTime(f, "since"),
      untilMs: readTime(f, "until"),
      tail: f["tail"] === "all" ? undefined : readNumber(f, "tail", JOURNAL_LINES_MAX),
      index: readNumber(f, "index", 9_999),
      hasTimes: f["timestamps"] === true,
      hasPrefix: f["logPrefix"] !== false,
      hasColor: f["color"] !== false && !c.env["NO_COLOR"] && c.io.streams?.stdout.isTTY === true,
    }),
  );
  takesProjectFlag(takesNames(read))
    .option("-f, --follow", "print new lines as they are written")
    .option("--since <time>", SINCE_HELP)
    .option("--until <time>", "show only older entries; give a duration or a time, as for --since")
    .option("-n, --tail <n>", "number of lines to print from the end of each replica's log", "all")
    .option("--index <n>", "show only the replica with this number")
    .option("-t, --timestamps", "begin each line with its time in UTC")
    .option("--no-log-prefix", "omit the name of the replica")
    .option("--no-color", "do not colour the names of the replicas");
}

function readStates(flags: Flags): string[] | undefined {
  const filter = text(flags["filter"]);
  if (filter !== undefined && !filter.startsWith("status="))
    throw new CommandError(`--filter supports only status=STATE, not ${filter}`);
  const states = [...(text(flags["status"])?.split(",") ?? []), ...(filter?.split("=").slice(1) ?? [])];
  const unknown = states.find((state) => !STATES.some((known) => known === state));
  if (unknown !== undefined) throw new CommandError(`a replica cannot be ${unknown}: choose from ${STATES.join(", ")}`);
  return states.length === 0 ? undefined : states;
}

/** Docker also takes the seconds since 1970. */
function readTime(flags: Flags, name: string): number | undefined {
  const given = text(flags[name]);
  if (!given) return undefined;
  return /^\d{9,}(?:\.\d+)?$/.test(given) ? 1_000 * Number(given) : parseSince(given, new Date(), `--${name}`);
}

function readNumber(flags: Flags, name: string, max: number): number | undefined {
  const given = text(flags[name]);
  if (given === undefined) return undefined;
  if (/^\d+$/.test(given) && Number(given) <= max) return Number(given);
  throw new CommandError(`--${name} is not a whole number from 0 to ${max}: ${given}`);
}
