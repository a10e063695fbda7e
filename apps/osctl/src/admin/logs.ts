import { setTimeout as sleep } from "node:timers/promises";
import {
  type AdminClient,
  AdminError,
  isTransient,
  type KnownMachine,
  type LogLine,
  type LogQuery,
} from "@keelson/admin-client";
import { EXIT } from "@keelson/cli";
import { formatErrorChain } from "@keelson/types";
import { type Command, Option } from "commander";
import { MONITORING_HELP } from "../help/monitoring.ts";
import type { Io } from "../io.ts";
import { printable } from "../terminal.ts";
import { findBoot, formatLocalTime, parseBoot, printBoots } from "./boots.ts";
import { askAll, chosen, durationMs, type MachineFlags, machineCommand, openClient, wholeNumber } from "./common.ts";

const LINES = 100;
const LINES_MAX = 100_000;
const RECONNECT_MS = 2_000;
/** Time by which a followed log reaches back, for what was written since the earlier lines were read. */
const OVERLAP_MS = 5_000;

interface Flags extends MachineFlags {
  readonly follow?: boolean;
  readonly since?: number;
  readonly lines?: number;
  readonly grep?: string;
  readonly boot?: number | string;
  readonly listBoots?: boolean;
}

/** Creates `osctl logs`. */
export function logsCommand(io: Io): Command {
  return machineCommand("logs [unit]", MONITORING_HELP.logs)
    .option("-f, --follow", "print new lines as they are written, and reconnect after a reboot")
    .option("--since <duration>", "show only lines newer than this, such as 1h or 2d", durationMs)
    .option(
      "--lines <n>",
      `number of lines per machine (default: ${LINES}; with --since, up to ${LINES_MAX})`,
      wholeNumber,
    )
    .option("-g, --grep <pattern>", "show only lines that match this regular expression")
    .addOption(
      new Option("-b, --boot <boot>", "show only one boot: 0 for the current boot, -1 for the previous boot, or an ID")
        .argParser(parseBoot)
        .conflicts("follow"),
    )
    .addOption(new Option("--list-boots", "list the boots that the journal contains").conflicts(["follow", "boot"]))
    .action(async (unit: string | undefined, flags: Flags) => {
      if (flags.listBoots === true) return await printBoots(io, flags);
      const client = await openClient(io);
      const machines = chosen(client, flags);
      const { since: ageMs, lines = ageMs === undefined ? LINES : LINES_MAX, grep } = flags;
      const query = { unit, grep, ageMs, lines, follow: false };
      const print = ({ name }: KnownMachine, line: LogLine) =>
        io.out(
          `${flags.output === "json" ? JSON.stringify({ machine: name, ...line }) : `${name} ${formatLine(line)}`}\n`,
        );
      const startMs = Date.now();
      const answers = await askAll(client, machines, async (connection) => {
        const boot = flags.boot === undefined ? undefined : await findBoot(connection, flags.boot);
        return await Array.fromAsync(connection.stream("logs", { ...query, boot })).catch((error: unknown) =>
          isUnknownUnit(error) ? undefined : Promise.reject(error),
        );
      });
      const isUnknown =
        answers.some((one) => "value" in one) && answers.every((one) => "error" in one || one.value === undefined);
      if (isUnknown)
        io.err(
          `osctl: no unit ${unit} on ${flags.nodes ?? "any machine"}; run osctl services to list the systemd services\n`,
        );
      const all = answers.flatMap((one) =>
        "value" in one ? (one.value ?? []).map((line) => [one.machine, line] as const) : [],
      );
      all.sort(([, a], [, b]) => a.atMs - b.atMs);
      for (const [machine, line] of all) print(machine, line);
      for (const one of answers) if ("error" in one) io.err(`${one.machine.name}: ${printable(one.error)}\n`);
      if (flags.follow !== true) {
        if (isUnknown || answers.some((one) => "error" in one)) process.exitCode = EXIT.failed;
        return;
      }
      const followOne = async (machine: KnownMachine) => {
        const lastMs = all.findLast(([of]) => of === machine)?.[1].atMs ?? 0;
        for await (const line of follow(io, client, machine, query, { startMs, lastMs })) print(machine, line);
      };
      await Promise.all(machines.map(followOne));
    });
}

function isUnknownUnit(error: unknown): boolean {
  return error instanceof AdminError && error.status === 404;
}

/** Formats a line with its time in this computer's zone. */
export function formatLine({ atMs, program, text }: LogLine): string {
  return printable(`${formatLocalTime(atMs).slice(5)} ${program}: ${text}`);
}

/** Yields the lines of a machine after `lastMs` of its clock, until Ctrl-C. `startMs` is when this computer last had all lines. */
async function* follow(
  io: Io,
  client: AdminClient,
  machine: KnownMachine,
  query: LogQuery,
  from: { startMs: number; lastMs: number },
): AsyncGenerator<LogLine> {
  let { startMs, lastMs } = from;
  let isReported = false;
  while (!io.signal.aborted) {
    const knownMs = lastMs;
    try {
      const ageMs = Date.now() - startMs + OVERLAP_MS;
      for await (const line of client.to(machine).stream("logs", { ...query, follow: true, lines: LINES_MAX, ageMs })) {
        if (line.atMs <= knownMs) continue;
        [startMs, lastMs, isReported] = [Date.now(), line.atMs, false];
        yield line;
      }
    } catch (error) {
      if (io.signal.aborted) return;
      // The unit may come to this machine later.
      if (!isTransient(error) && !isUnknownUnit(error)) throw error;
      if (!isReported && isTransient(error)) io.err(`${machine.name}: ${formatErrorChain(error)}; trying again\n`);
      isReported = true;
    }
    await sleep(RECONNECT_MS, undefined, { signal: io.signal }).catch(() => {});
  }
}
