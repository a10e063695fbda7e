import { formatAge } from "@keelson/cli";
import type { Calls, Desk } from "@keelson/desk";
import { type Door, TRIAL_MS } from "@keelson/trust";
import type { Command } from "commander";
import type { Io } from "../io.ts";
import { type Answer, askAll, command, durationMs, openDesk, patiently, printTable, say, until } from "./common.ts";
import { restart } from "./control.ts";

/** A client that has connected within this time is taken to come again. */
const RECENT_MS = 60_000;
const PEER_PORT = 2380;

type Plain = Calls["plain"][1];

/** Returns a table of the clients without TLS. Peers that have changed over are left out. */
export function plainRows(answers: readonly Answer<Plain>[], isShown: (client: Plain[number]) => boolean): string[][] {
  const rows = answers.flatMap(({ machine: { name }, ...answer }) => {
    if ("error" in answer) return [[name, "-", "-", answer.error, ""]];
    const clients = answer.value.filter((one) => (one.open.length > 0 || one.port !== PEER_PORT) && isShown(one));
    return clients.map(({ port, host, open, lastMs, programs }) => [
      name,
      String(port),
      host,
      open.length > 0 ? "now" : `${formatAge(Math.max(0, Date.now() - lastMs))} ago`,
      programs.join(", "),
    ]);
  });
  return [["MACHINE", "PORT", "FROM", "WHEN", "PROGRAM"], ...rows];
}

/** Creates the commands that close an adopted cluster. */
export function doorCommands(io: Io): Command[] {
  return [
    command("close", "refuse clients without a certificate, on trial")
      .option(
        "--keep-loopback",
        "programs of a machine itself need none on 127.0.0.1, and so stay root on all machines",
      )
      .option("--for <duration>", "length of the trial (default: 10m)", durationMs)
      .option("--force", "also if there are such clients")
      .action((flags: CloseFlags) => close(io, flags)),
    command("confirm", "keep the cluster closed; restarts etcd on one machine at a time").action(() => confirm(io)),
    command("reopen", "end the trial now").action(async () => {
      const desk = await openDesk(io);
      await desk.voter().call("door", { do: "reopen" });
      await untilPhase(io, desk, "open");
      io.out("The cluster is open.\n");
    }),
  ];
}

interface CloseFlags {
  readonly keepLoopback?: boolean;
  readonly for?: number;
  readonly force?: boolean;
}

async function close(
  io: Io,
  { keepLoopback: keepsLoopback = false, for: trialMs = TRIAL_MS, force = false }: CloseFlags,
): Promise<void> {
  const desk = await openDesk(io);
  const { door } = await desk.cluster();
  if (door === undefined || door.phase === "closed") return io.out("The cluster is closed.\n");
  const isInUse = ({ host, open, lastMs }: Plain[number]) =>
    (open.length > 0 || Date.now() - lastMs < RECENT_MS) && !(keepsLoopback && /^127\.|^::1$/.test(host));
  const rows = plainRows(await askAll(desk, desk.machines, (line) => line.call("plain", {})), isInUse);
  if (rows.length > 1 && !force) {
    printTable(io, rows);
    throw new Error("these have connected without a certificate within the last minute; give them one, or use --force");
  }
  await desk.voter().call("door", { do: "close", keepsLoopback, trialMs });
  io.out(
    `The cluster is closed for ${formatAge(trialMs)}. Check your programs, then keep it so: osctl trust confirm\n`,
  );
}

async function confirm(io: Io): Promise<void> {
  const desk = await openDesk(io);
  if ((await desk.cluster()).door === undefined) return io.out("The cluster is closed.\n");
  await patiently(io, () => desk.voter().call("door", { do: "confirm" }));
  await untilPhase(io, desk, "closed");
  // Members announce their https URLs when they start.
  const voters = desk.machines.filter(({ role }) => role === "voter");
  for (const machine of voters) {
    await restart(io, desk, machine, { unit: "etcd", force: voters.length < 3 });
    say(io, `${machine.name}: etcd restarted`);
  }
  io.out("The cluster is closed.\n");
}

/** Waits until all machines are healthy, and know the phase. */
export async function untilPhase(io: Io, desk: Desk, phase: Door["phase"]): Promise<void> {
  for (const machine of desk.machines) {
    await until(io, async () => {
      const { door, problem } = await desk.to(machine).call("status", {});
      // A machine that has joined later was never open.
      return door === phase || door === "closed"
        ? problem && `${machine.name}: ${problem}`
        : `${machine.name} is still ${door}`;
    });
  }
}
