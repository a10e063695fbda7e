import type { AdminClient, Connection, Status } from "@keelson/admin-client";
import { type CommandHelp, EXIT, formatAge, formatBytes } from "@keelson/cli";
import { type HealthCondition, isProblem } from "@keelson/fleet/client";
import { isMachineRole } from "@keelson/trust";
import type { Command } from "commander";
import { MONITORING_HELP } from "../help/monitoring.ts";
import type { Io } from "../io.ts";
import { Site } from "../site/site.ts";
import { type Answer, askAll, chosen, type MachineFlags, machineCommand, openClient, printAnswers } from "./common.ts";
import { reportConditions } from "./conditions.ts";
import { cveId, printCve } from "./cve.ts";
import { disksCommand } from "./disks.ts";
import { fleetOf } from "./fleet.ts";
import { checkRecoveryFile } from "./rotate.ts";

const LOOK_MS = 20_000;
/** Difference to this computer's clock from which `status` names a machine. */
const CLOCK_MS = 60_000;
const TOP_PROCESSES = 10;
const CORDONS = { cordon: "cordoned", drain: "drained" } as const;

/** The status of a machine, and how far its clock is ahead of this computer's. */
export type TimedStatus = Status & { readonly offsetMs: number };

export async function statusOf(connection: Connection): Promise<TimedStatus> {
  const status = await connection.call("status", {}, LOOK_MS);
  // The machine reads its clock right before it answers.
  return { ...status, offsetMs: status.nowMs - Date.now() };
}

/** Returns what is wrong with a machine. */
export function problemOf({ problem, offsetMs, release, conditions = [] }: TimedStatus): string | undefined {
  const ofClock =
    Math.abs(offsetMs) >= CLOCK_MS &&
    `its clock is ${formatAge(Math.abs(offsetMs))} ${offsetMs > 0 ? "ahead" : "behind"}`;
  const listed = conditions.filter((one) => isProblem(one) && !(ofClock && one.type === "ClockSkew"));
  // The two other fields have no delay, and are all that a machine of 0.4.0 reports.
  return (
    [...new Set([ofClock, ...listed.map(({ message }) => message), problem, release?.problem])]
      .filter(Boolean)
      .join("; ") || undefined
  );
}

/** Returns the time since the publication of the running version. */
export function releaseAge({ release }: Status): string | undefined {
  return release?.publishedMs === undefined ? undefined : formatAge(Math.max(0, Date.now() - release.publishedMs));
}

export function memoryOf({ memory }: Status): string {
  return `${formatBytes(memory.usedBytes)} of ${formatBytes(memory.totalBytes)}`;
}

/** Returns the machines that osctl cluster bootstrap has not admitted. Those with a token, which join by themselves, are only mentioned. */
async function notJoined(io: Io, client: AdminClient): Promise<Answer<never>[]> {
  // Earlier versions do not say which machines were removed.
  if (client.info?.removed === undefined) return [];
  const { machines, tokens, removed } = client.info;
  const isAbsent = (name: string) => !machines.some((one) => one.name === name);
  const invited = new Set(
    tokens.flatMap(({ name, role }) => (name !== undefined && isMachineRole(role) && isAbsent(name) ? name : [])),
  );
  for (const name of invited) io.err(`${name}: has not joined yet; its token is valid\n`);
  // Only the operator who has created the cluster has its directory.
  const site = await Site.find(client.profile, io);
  return (site?.machines ?? [])
    .filter(({ name }) => isAbsent(name) && !invited.has(name) && !removed.includes(name))
    .map(({ name, role }) => ({
      machine: { name, role, key: "" },
      error: `has not joined; boot it and run osctl cluster bootstrap, or osctl cluster remove ${name}`,
    }));
}

/** Prints the conditions that the table of machines does not show, and sets the exit code if one of them is a problem. */
async function checkCluster(io: Io, client: AdminClient, answers: readonly Answer<TimedStatus>[]): Promise<void> {
  // No server has answered, which is already reported.
  if (client.info === undefined) return;
  // Backups do not need a recovery file, so only a file that a rotation has outdated is worth a warning here.
  const { lacksRecoveryFile } = client.info;
  for (const warning of checkRecoveryFile({ lacksRecoveryFile })) io.err(`${warning}\n`);
  const isShown = (condition: HealthCondition) => {
    const answer = answers.find(({ machine }) => condition.kind === "machine" && machine.name === condition.name);
    if (answer === undefined || "error" in answer) return false;
    // A machine's own answer is newer than what it has published.
    const isCurrent = answer.value.conditions?.some(({ message }) => message === condition.message);
    return !isCurrent || problemOf(answer.value)?.includes(condition.message) === true;
  };
  if (await reportConditions(io, fleetOf(client), isShown)) process.exitCode = EXIT.failed;
}

/** Creates the commands that print a table of what machines answer. */
export function inspectCommands(io: Io): Command[] {
  const look = <T>(
    name: string,
    help: CommandHelp,
    ask: (connection: Connection) => Promise<T>,
    table: Parameters<typeof printAnswers<T>>[3],
    absent: (client: AdminClient, answers: readonly Answer<T>[]) => Promise<Answer<T>[]> = async () => [],
  ) =>
    machineCommand(name, help).action(async (flags: MachineFlags & { readonly cve?: string }) => {
      if (flags.cve !== undefined) return await printCve(io, flags, flags.cve);
      const client = await openClient(io);
      const answers = await askAll(client, chosen(client, flags), ask);
      printAnswers(
        io,
        flags,
        [...answers, ...((flags.nodes ?? "all") === "all" ? await absent(client, answers) : [])],
        table,
      );
    });
  const checked = async (connection: Connection) => {
    const status = await statusOf(connection);
    if (problemOf(status) !== undefined) process.exitCode = EXIT.failed;
    return status;
  };
  const load = async (connection: Connection) => {
    const [status, processes] = await Promise.all([statusOf(connection), connection.call("top", {}, LOOK_MS)]);
    return { ...status, processes: processes.toSorted((a, b) => b.cpu - a.cpu || b.memoryBytes - a.memoryBytes) };
  };
  return [
    look(
      "status",
      MONITORING_HELP.status,
      checked,
      {
        head: ["ADDRESS", "UP", "VERSION", "ROLE", "ETCD", "UNITS", "CERT", "STREAM", "AGE", "CVES", "PROBLEM"],
        rows: (one, { address, role }) => {
          const certificate = formatAge(Math.max(0, (one.certificateUntilMs ?? 0) - one.nowMs));
          return [
            [
              address?.host ?? "",
              formatAge(one.uptimeMs),
              one.build ?? one.version,
              role,
              one.etcd ?? "-",
              `${one.units}${one.cordon === undefined ? "" : `,${CORDONS[one.cordon]}`}`,
              certificate,
              one.release?.stream ?? "-",
              releaseAge(one) ?? "-",
              String(one.release?.openCves ?? "-"),
              problemOf(one) ?? "-",
            ],
          ];
        },
      },
      async (client, answers) => {
        await checkCluster(io, client, answers);
        return await notJoined(io, client);
      },
    ).option("--cve <id>", "list the Keelson OS machines that do not have the fix for this CVE", cveId),
    look("services", MONITORING_HELP.services, (connection) => connection.call("services", {}, LOOK_MS), {
      head: ["SERVICE", "STATE", "SINCE", "MEMORY", "RESTARTS"],
      rows: (all) =>
        all
          .filter(({ sub }) => sub !== "exited")
          .toSorted((a, b) => (a.name < b.name ? -1 : 1))
          .map((one) => [
            one.name,
            `${one.active} (${one.sub})`,
            formatAge(one.ageMs),
            one.memoryBytes === undefined ? "-" : formatBytes(one.memoryBytes),
            String(one.restarts),
          ]),
    }),
    look("top", MONITORING_HELP.top, load, {
      head: ["PID", "CPU", "MEMORY", "PROGRAM", "UNIT"],
      rows: (one) => [
        ["all", `load ${one.load.toFixed(2)}`, memoryOf(one), "", ""],
        ...one.processes
          .slice(0, TOP_PROCESSES)
          .map(({ pid, cpu, memoryBytes, program, unit }) => [
            String(pid),
            `${Math.round(100 * cpu)} %`,
            formatBytes(memoryBytes),
            program,
            unit,
          ]),
      ],
    }),
    disksCommand(io),
    look("network", MONITORING_HELP.network, (connection) => connection.call("network", {}, LOOK_MS), {
      head: ["KIND", "WHAT", "OF"],
      rows: ({ addresses, routes, listeners }) => [
        ...addresses.map(({ address, device }) => ["address", address, device]),
        ...routes.map(({ to, via, device }) => ["route", via === undefined ? to : `${to} via ${via}`, device]),
        ...listeners.map(({ protocol, host, port, program }) => [
          "listener",
          `${protocol} ${host.includes(":") ? `[${host}]` : host}:${port}`,
          program,
        ]),
      ],
    }),
    look("clock", MONITORING_HELP.clock, statusOf, {
      head: ["AHEAD", "TIME SERVER"],
      rows: ({ offsetMs, isSynchronized }) => [
        [`${offsetMs < 0 ? "" : "+"}${(offsetMs / 1_000).toFixed(3)} s`, isSynchronized ? "synchronized" : "none"],
      ],
    }),
  ];
}
