import type { CommandHelp } from "@keelson/cli";
import { JOURNAL_LINES_MAX } from "@keelson/fleet/client";
import { parseGoDuration } from "@keelson/types";
import { type Command, Option } from "commander";
import { showConditions } from "./commands/conditions.ts";
import { drain } from "./commands/drain.ts";
import { cat, status, why } from "./commands/inspect.ts";
import { journal } from "./commands/journal.ts";
import { destroy, load, submit, unload } from "./commands/lifecycle.ts";
import {
  list,
  listMachines,
  listUnitFiles,
  listUnits,
  MACHINE_COLUMNS,
  MACHINE_FIELDS,
  SERVICE_FIELDS,
  STATE_COLUMNS,
  STATE_FIELDS,
  UNIT_FIELDS,
} from "./commands/lists.ts";
import { cordon, uncordon } from "./commands/machines.ts";
import { move } from "./commands/move.ts";
import { showProject } from "./commands/projects.ts";
import { destroyAll, requireService, serviceStatus } from "./commands/services.ts";
import { restartNamed, startNamed, stopNamed } from "./commands/stop-start.ts";
import { type Flags, repeated, text } from "./flags.ts";
import { MACHINE_HELP } from "./help/machines.ts";
import { SERVICE_HELP } from "./help/services.ts";
import { SINCE_HELP } from "./help/since.ts";
import { UNIT_HELP } from "./help/units.ts";
import { CommandError, type Context } from "./io.ts";
import { takesNames, takesProjectFlag } from "./name-list.ts";
import { namesProject } from "./names.ts";
import { listServicesOf } from "./resolve.ts";
import { type Group, runForEach, sortNames } from "./sort-names.ts";
import type { Blocking } from "./wait.ts";

/** Runs a command and returns its exit code. */
export type Action = (context: Context, args: readonly string[], flags: Flags) => Promise<number>;

/** Adds a command to the program: its name with arguments, its help text, and the action. */
export type Add = (usage: string, help: CommandHelp, action: Action, parent?: Command) => Command;

/** Adds the commands that work with units and machines, with their flags and help. */
export function addCommands(add: Add): void {
  const addWithNames: Add = (...args) => takesNames(add(...args));
  addLists(add);
  addLifecycle(addWithNames);
  addMaintenance(add);
  addInspection(addWithNames);
}

function addLists(add: Add): void {
  const flagsOf = (flags: Flags) => ({
    full: flags["full"] === true,
    legend: flags["legend"] !== false,
    fields: String(flags["fields"] ?? ""),
    output: String(flags["output"] ?? "text"),
  });
  const shape = (command: Command, fields: string, all: object) =>
    command
      .option("-l, --full", "show values in full instead of shortening them")
      .option("--no-legend", "omit the column headers")
      .option("--fields <list>", `comma-separated columns to print; choose from ${Object.keys(all).join(", ")}`, fields)
      .option("-o, --output <form>", "output format: text or json", "text");
  shape(
    add("list-services", SERVICE_HELP.listServices, (c, _, f) =>
      list(c, flagsOf(f), SERVICE_FIELDS, () => c.services.services()),
    ),
    "service,ready,revision,state,endpoints",
    SERVICE_FIELDS,
  );
  shape(
    add("list-machines", MACHINE_HELP.listMachines, (c, _, f) => listMachines(c, flagsOf(f))),
    MACHINE_COLUMNS,
    MACHINE_FIELDS,
  );
  shape(
    add("list-units", UNIT_HELP.listUnits, (c, _, f) => listUnits(c, flagsOf(f))),
    STATE_COLUMNS,
    STATE_FIELDS,
  );
  shape(
    add("list-unit-files", UNIT_HELP.listUnitFiles, (c, _, f) => listUnitFiles(c, flagsOf(f))),
    "unit,hash,dstate,state,target",
    UNIT_FIELDS,
  );
}

const UNITS = "[units...]";

function addLifecycle(add: Add): void {
  const creation = (f: Flags) => ({ replace: f["replace"] === true, strict: f["strict"] === true });
  const blocking = (f: Flags) => ({ isBlocking: f["block"] !== false, attempts: attemptsOf(f["blockAttempts"]) });
  const creates = (command: Command) =>
    command
      .option("--replace", "replace units in the cluster that differ from the local files")
      .option("--strict", "fail instead of warning if an [X-Fleet] setting has no effect");
  const blocks = (command: Command) =>
    command
      .option("--no-block", "return without waiting for the result")
      .option(
        "--block-attempts <n>",
        "stop waiting for a unit after n attempts of 2 seconds each; 0 waits forever",
        "0",
      );
  creates(add(`submit ${UNITS}`, UNIT_HELP.submit, (c, a, f) => submit(c, a, creation(f))));
  blocks(creates(add(`load ${UNITS}`, UNIT_HELP.load, (c, a, f) => load(c, a, { ...creation(f), ...blocking(f) }))));
  takesProjectFlag(
    blocks(
      creates(
        add("start [names...]", UNIT_HELP.start, (c, a, f) => startNamed(c, a, { ...creation(f), ...blocking(f) })),
      ),
    ),
  )
    // Docker's flag asks for what happens here anyway.
    .addOption(new Option("--wait").hideHelp());
  takesProjectFlag(blocks(add("stop [names...]", UNIT_HELP.stop, (c, a, f) => stopNamed(c, a, blocking(f)))));
  blocks(
    add(`unload ${UNITS}`, UNIT_HELP.unload, async (c, a, f) => {
      const {
        units,
        groups: [group],
      } = await sortNames(c, a, { isChanging: true });
      if (group === undefined) return await unload(c, units, blocking(f));
      throw new CommandError(`${group.name} is a ${group.kind}: use fleetctl stop or fleetctl destroy`);
    }),
  );
  blocks(
    add("destroy [names...]", UNIT_HELP.destroy, async (c, a, f) =>
      (f["toDocker"] ?? f["ssh"] ?? f["forgetData"]) !== undefined || (a.length > 0 && a.every(namesProject))
        ? await (await import("./commands/deploy.ts")).destroyProject(
            c,
            {
              paths: a,
              name: text(f["projectName"]),
              envFiles: text(f["envFile"])?.split(","),
              profiles: text(f["profile"])?.split(","),
            },
            {
              ...blocking(f),
              isToDocker: f["toDocker"] === true,
              ssh: f["ssh"]?.toString(),
              forgetData: text(f["forgetData"])?.split(","),
            },
          )
        : await destroyNamed(c, a, blocking(f)),
    )
      .option("-p, --project-name <name>", "name of the Compose project, if you deployed it with -p")
      .option("--env-file <path>", "read the Compose file's variables from this file (repeatable)", repeated)
      .option(
        "--profile <name>",
        "with --to-docker: a profile for Docker to start (repeatable); the services of all profiles are destroyed",
        repeated,
      )
      .option("--to-docker", "give the project's current data back to Docker Compose; needs root")
      .option("--forget-data <name>", "with --to-docker: give up what a refusal has named (repeatable)", repeated)
      .option(
        "--ssh <address>",
        "with --to-docker: the server on which Docker runs (default: where the project came from)",
      ),
  );
  takesProjectFlag(
    blocks(
      add("restart [names...]", UNIT_HELP.restart, (c, a, f) =>
        restartNamed(c, a, { ...blocking(f), isRecreating: f["recreate"] === true }),
      ),
    ),
  )
    .option(
      "--recreate",
      "discard the files that the containers of a Compose service have written outside their volumes",
    )
    .addOption(new Option("--no-deps").hideHelp());
  blocks(
    add("move [unit-and-machine...]", UNIT_HELP.move, (c, a, f) =>
      move(c, a, { ...blocking(f), forgetData: f["forgetData"] === true, maxPauseMs: parseMaxPause(f["maxPause"]) }),
    )
      .option("--forget-data", "copy no data, and start with empty volumes if the new machine does not have them")
      .option(
        "--max-pause <duration>",
        "give up and restart the unit where it was if copying keeps it stopped for this long (default: 25s)",
      ),
  );
}

/** Scripts destroy names that may not exist, and repeat that. A short name would then hit a service that they have never meant. */
async function destroyNamed(context: Context, args: readonly string[], blocking: Blocking): Promise<number> {
  const names = await sortNames({ ...context, projectName: undefined }, args, { isChanging: true });
  if (names.expanded.length > 0)
    throw new CommandError(`nothing was destroyed, because destroy needs full names: ${names.expanded.join(" ")}`);
  const services = names.groups.map(requireService);
  const exitCode = services.length === 0 || names.units.length > 0 ? await destroy(context, names.units, blocking) : 0;
  await destroyAll(context, services, blocking);
  return exitCode;
}

function addMaintenance(add: Add): void {
  add("cordon [machine...]", MACHINE_HELP.cordon, cordon);
  add("drain [machine...]", MACHINE_HELP.drain, (c, a, f) =>
    drain(c, a, {
      isBlocking: f["block"] !== false,
      timeoutMs: timeoutOf(f["timeout"]),
      isMigrating: f["migrate"] === true,
    }),
  )
    .option("--migrate", "also move units that have volumes, together with their data")
    .option("--no-block", "return without waiting; the drain continues until you run fleetctl uncordon")
    .option(
      "--timeout <duration>",
      "give up if no remaining unit is allowed to move for this long; 0 waits forever",
      "45s",
    );
  add("uncordon [machine...]", MACHINE_HELP.uncordon, (c, a, f) => uncordon(c, a, f["force"] === true)).option(
    "--force",
    "also remove a cordon that an OS update has set",
  );
}

function timeoutOf(text: unknown): number {
  const duration = parseGoDuration(String(text));
  if (duration.ms !== undefined && duration.ms >= 0) return duration.ms;
  throw new CommandError(`--timeout is not a duration such as 90s or 5m: ${String(text)}`);
}

function parseMaxPause(text: Flags[string]): number | undefined {
  if (text === undefined) return undefined;
  const { ms } = parseGoDuration(String(text));
  if (ms !== undefined && ms >= 1_000 && ms <= 86_400_000) return Math.round(ms);
  throw new CommandError(`--max-pause is not a duration from 1s to 24h: ${String(text)}`);
}

function addInspection(add: Add): void {
  const machine = (f: Flags) => (f["machine"] === undefined ? {} : { machine: String(f["machine"]) });
  const output = (f: Flags) => ({ output: String(f["output"] ?? "text") });
  const showGroup = (c: Context, one: Group, f: Flags) =>
    one.kind === "project" ? showProject(c, one, f["output"] === "json") : serviceStatus(c, one.service, output(f));
  add(`cat ${UNITS}`, UNIT_HELP.cat, async (c, a) =>
    cat(c, (await sortNames(c, a, { kinds: ["replica", "unit"] })).units),
  );
  add("status [names...]", UNIT_HELP.status, async (c, a, f) => {
    if (a.length === 0) return await showConditions(c, f["output"] === "json");
    return await runForEach(
      await sortNames(c, a),
      (units) => status(c, units, { ...output(f), ...machine(f) }),
      (one) => showGroup(c, one, f),
    );
  })
    .option("--machine <id>", "show a unit only on this machine (name, ID or ID prefix)")
    .option("-o, --output <form>", "output format: text or json", "text")
    .addOption(new Option("--ssh-port <n>").hideHelp());
  add("journal [names...]", UNIT_HELP.journal, (c, a, f) =>
    journal(c, a, {
      lines: linesOf(f["lines"] ?? (f["since"] === undefined ? 10 : JOURNAL_LINES_MAX)),
      follow: f["follow"] === true,
      output: String(f["output"] ?? "short"),
      since: f["since"]?.toString(),
      grep: f["grep"]?.toString(),
      ...machine(f),
    }),
  )
    .option("-n, --lines <n>", "number of lines to print (default: 10; with --since, up to 10000 per machine)")
    .option("--since <time>", SINCE_HELP)
    .option("-g, --grep <pattern>", "show only lines that match this regular expression")
    .option("-f, --follow", "print new lines as they are written")
    .option("--machine <id>", "show only lines from this machine (name, ID or ID prefix)")
    .addOption(new Option("--ssh-port <n>").hideHelp())
    .addOption(new Option("--sudo").hideHelp())
    .option("--output <form>", "output format: short, or cat to omit the time and host", "short");
  add("why [names...]", UNIT_HELP.why, async (c, a, f) =>
    runForEach(
      await sortNames(c, a),
      (units) => why(c, units, output(f)),
      (one) => {
        const units = listServicesOf(one).flatMap(({ replicas }) => replicas.map(({ unit }) => unit));
        return units.length > 0 ? why(c, units, output(f)) : showGroup(c, one, f);
      },
    ),
  ).option("-o, --output <form>", "output format: text or json", "text");
}

function attemptsOf(text: unknown): number {
  const value = Number(text ?? 0);
  if (Number.isInteger(value)) return Math.max(0, value);
  throw new CommandError(`--block-attempts is not a whole number: ${String(text)}`);
}

function linesOf(text: unknown): number {
  const value = Number(text);
  if (Number.isInteger(value) && value >= 0 && value <= 10_000) return value;
  throw new CommandError(`--lines is not a whole number from 0 to 10000: ${String(text)}`);
}
