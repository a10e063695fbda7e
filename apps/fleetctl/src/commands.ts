import { JOURNAL_LINES_MAX } from "@keelson/fleet/client";
import { parseGoDuration } from "@keelson/types";
import { type Command, Option } from "commander";
import { cat, status, why } from "./commands/inspect.ts";
import { journal } from "./commands/journal.ts";
import { destroy, load, move, restart, start, stop, submit, unload } from "./commands/lifecycle.ts";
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
import { cordon, drain, uncordon } from "./commands/machines.ts";
import { destroyService, refuseService, serviceStatus, unitsOrServices } from "./commands/services.ts";
import { follow } from "./deploy/follow.ts";
import { CommandError, type Context } from "./io.ts";
import { isComposeFile } from "./names.ts";
import { SINCE_HELP } from "./since.ts";

/** Values of flags by the names that commander gives them. */
export type Flags = Readonly<Record<string, string | boolean | undefined>>;

/** Runs a command and returns its exit code. */
export type Action = (context: Context, args: readonly string[], flags: Flags) => Promise<number>;

/** Adds a command to the program: its name with arguments, a summary, the text of its help, and the action. */
export type Add = (usage: string, summary: string, text: string, action: Action, parent?: Command) => Command;

/** Adds the commands that work with units and machines, with their flags and help. */
export function addCommands(add: Add): void {
  addLists(add);
  addLifecycle(add);
  addMaintenance(add);
  addInspection(add);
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
      .option("-l, --full", "do not ellipsize fields")
      .option("--no-legend", "no column headers")
      .option("--fields <list>", `columns to print, of ${Object.keys(all).join(",")}`, fields)
      .option("-o, --output <form>", "text or json", "text");
  shape(
    add(
      "list-services",
      "list the services of the cluster",
      "Lists the services with their ready replicas.\n\nExample:\n  fleetctl list-services --fields=service,image --full",
      (c, _, f) => list(c, flagsOf(f), SERVICE_FIELDS, () => c.services.services()),
    ),
    "service,ready,revision,state,endpoints",
    SERVICE_FIELDS,
  );
  shape(
    add(
      "list-machines",
      "list the machines of the cluster",
      "Lists the machines that are alive.\n\nExample:\n  fleetctl list-machines --fields=machine,metadata --full",
      (c, _, f) => listMachines(c, flagsOf(f)),
    ),
    MACHINE_COLUMNS,
    MACHINE_FIELDS,
  );
  shape(
    add(
      "list-units",
      "list units that are loaded, with their states",
      "Lists the loaded units with the state that each machine reports.\n\nExample:\n  fleetctl list-units --no-legend | awk '{print $1, $3}'",
      (c, _, f) => listUnits(c, flagsOf(f)),
    ),
    STATE_COLUMNS,
    STATE_FIELDS,
  );
  shape(
    add(
      "list-unit-files",
      "list all units of the cluster",
      "Lists all units of the cluster, loaded or not.\n\nExample:\n  fleetctl list-unit-files -o json",
      (c, _, f) => listUnitFiles(c, flagsOf(f)),
    ),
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
      .option("--replace", "replace existing units by the files")
      .option("--strict", "refuse units with settings in [X-Fleet] that have no effect");
  const blocks = (command: Command) =>
    command
      .option("--no-block", "return without waiting")
      .option("--block-attempts <n>", "wait at most n times 2 seconds; 0 waits forever", "0");
  creates(
    add(
      `submit ${UNITS}`,
      "submit units to the cluster without starting them",
      "Submits units to the cluster. A unit is read from a file, or created from a template in a file or in the cluster. A .container file describes the service of a container.\n\nExample:\n  fleetctl submit web@.service db.service cache.container",
      (c, a, f) => submit(c, a, creation(f)),
    ),
  );
  blocks(
    creates(
      add(
        `load ${UNITS}`,
        "schedule units without starting them",
        "Schedules units and loads them on their machines, submitting them first where needed.\n\nExample:\n  fleetctl load db.service",
        (c, a, f) => load(c, a, { ...creation(f), ...blocking(f) }),
      ),
    ),
  );
  blocks(
    creates(
      add(
        `start ${UNITS}`,
        "start units",
        "Starts units, submitting and scheduling them first where needed, and waits until they are active. --replace replaces the instances of a template one at a time; for a new version without downtime see deploy.\n\nExamples:\n  fleetctl start web@{1..3}.service\n  fleetctl start --replace --block-attempts 10 web.service\n  fleetctl start web@{1..3}.container",
        (c, a, f) => start(c, a, { ...creation(f), ...blocking(f) }),
      ),
    ),
  );
  blocks(
    add(
      `stop ${UNITS}`,
      "stop units; they stay on their machines",
      "Stops units, which stay loaded on their machines.\n\nExample:\n  fleetctl stop web@1.service",
      (c, a, f) => unitsOrServices(c, a, (units) => stop(c, units, blocking(f)), refuseService),
    ),
  );
  blocks(
    add(
      `unload ${UNITS}`,
      "stop units and unschedule them",
      "Stops units and unschedules them; they stay in the cluster.\n\nExample:\n  fleetctl unload web@1.service",
      (c, a, f) => unitsOrServices(c, a, (units) => unload(c, units, blocking(f)), refuseService),
    ),
  );
  blocks(
    add(
      `destroy ${UNITS}`,
      "stop units and remove them from the cluster",
      "Stops units, services or the services of a Compose file, and removes them from the cluster; waits until they have stopped.\n\nExample:\n  fleetctl destroy web@1.service",
      async (c, a, f) =>
        a.length > 0 && a.every(isComposeFile)
          ? await (await import("./commands/deploy.ts")).destroyProject(
              c,
              { paths: a, name: f["projectName"]?.toString() },
              blocking(f),
            )
          : await unitsOrServices(
              c,
              a,
              (units) => destroy(c, units, blocking(f)),
              (one) => destroyService(c, one, blocking(f)),
            ),
    ).option("-p, --project-name <name>", "name of the Compose project"),
  );
  blocks(
    add(
      `restart ${UNITS}`,
      "stop and start units, one at a time",
      "Stops and starts loaded units, one at a time. A service is restarted as in a deploy.\n\nExample:\n  fleetctl restart web@1.service",
      (c, a, f) =>
        unitsOrServices(
          c,
          a,
          (units) => restart(c, units, blocking(f)),
          async ({ name }) => await follow(c, await c.services.restart(name), blocking(f)),
        ),
    ),
  );
  blocks(
    add(
      "move [unit-and-machine...]",
      "move a unit to another machine",
      "Stops a unit, and starts it on a machine, which is given by name, id or prefix. Units that must be on its machine follow.\n\nA unit with local volumes moves only if that machine has them: stop the unit and copy them first. With --forget-data it starts with empty ones.\n\nExample:\n  fleetctl move web@1.service m2",
      (c, a, f) => move(c, a, blocking(f), f["forgetData"] === true),
    ).option("--forget-data", "create empty volumes where the machine lacks those of the unit"),
  );
}

function addMaintenance(add: Add): void {
  add(
    "cordon [machine...]",
    "keep further units off a machine",
    "Keeps further units off a machine, which is given by name, id or prefix. Its units stay. The cordon outlasts reboots.\n\nExample:\n  fleetctl cordon m2",
    cordon,
  );
  add(
    "drain [machine...]",
    "cordon a machine and move its units away",
    "Cordons a machine and takes its units off it, as fast as MinAvailable= allows. Units that fit no other machine wait; global units stay. A drain that cannot end is undone.\n\nExample:\n  fleetctl drain m2",
    (c, a, f) => drain(c, a, { isBlocking: f["block"] !== false, timeoutMs: timeoutOf(f["timeout"]) }),
  )
    .option("--no-block", "return without waiting; the drain goes on until uncordon")
    .option(
      "--timeout <duration>",
      "give up when MinAvailable= lets no unit leave for this long; 0 waits forever",
      "45s",
    );
  add(
    "uncordon [machine...]",
    "let a machine take units again",
    "Lets a machine take units again. Units that have moved do not come back, but the spread of services is restored.\n\nExample:\n  fleetctl uncordon m2",
    (c, a, f) => uncordon(c, a, f["force"] === true),
  ).option("--force", "also remove the cordon of an update");
}

function timeoutOf(text: unknown): number {
  const duration = parseGoDuration(String(text));
  if (duration.ms !== undefined && duration.ms >= 0) return duration.ms;
  throw new CommandError(`--timeout is not a duration such as 90s or 5m: ${String(text)}`);
}

function addInspection(add: Add): void {
  const machine = (f: Flags) => (f["machine"] === undefined ? {} : { machine: String(f["machine"]) });
  const output = (f: Flags) => ({ output: String(f["output"] ?? "text") });
  add(
    `cat ${UNITS}`,
    "print a unit file",
    "Prints a unit file as the cluster has it.\n\nExample:\n  fleetctl cat web.service",
    cat,
  );
  add(
    `status ${UNITS}`,
    "show the state of a unit",
    "Shows the state and the last output of a unit, for a global unit from every machine. For a service it shows the replicas and the last deploy.\n\nExample:\n  fleetctl status web.service",
    (c, a, f) =>
      unitsOrServices(
        c,
        a,
        (units) => status(c, units, { ...output(f), ...machine(f) }),
        (one) => serviceStatus(c, one, output(f)),
      ),
  )
    .option("--machine <id>", "only on this machine, by name, id or prefix")
    .option("-o, --output <form>", "text or json", "text")
    .addOption(new Option("--ssh-port <n>").hideHelp());
  add(
    `journal ${UNITS}`,
    "print the journal of a unit",
    "Prints the journal of units, or of all replicas of services, from their present and former machines, in the order of time.\n\nExamples:\n  fleetctl journal -f --lines 100 web.service\n  fleetctl journal --since 2h --grep error 'shop-*'",
    (c, a, f) =>
      journal(c, a, {
        lines: linesOf(f["lines"] ?? (f["since"] === undefined ? 10 : JOURNAL_LINES_MAX)),
        follow: f["follow"] === true,
        output: String(f["output"] ?? "short"),
        since: f["since"]?.toString(),
        grep: f["grep"]?.toString(),
        ...machine(f),
      }),
  )
    .option("-n, --lines <n>", "number of lines to print (default: 10; with --since, up to 10000 of each machine)")
    .option("--since <time>", SINCE_HELP)
    .option("-g, --grep <pattern>", "only lines that match a regular expression")
    .option("-f, --follow", "print new lines as they are written")
    .option("--machine <id>", "only from this machine, by name, id or prefix")
    .addOption(new Option("--ssh-port <n>").hideHelp())
    .addOption(new Option("--sudo").hideHelp())
    .option("--output <form>", "short, or cat for messages without time and host", "short");
  add(
    `why ${UNITS}`,
    "explain where a unit runs, or why it does not",
    "Explains for each machine why a unit runs there or not.\n\nExample:\n  fleetctl why web.service",
    (c, a, f) =>
      unitsOrServices(
        c,
        a,
        (units) => why(c, units, output(f)),
        (one) =>
          one.replicas.length === 0
            ? serviceStatus(c, one, output(f))
            : why(
                c,
                one.replicas.map(({ unit }) => unit),
                output(f),
              ),
      ),
  ).option("-o, --output <form>", "text or json", "text");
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
