import { X509Certificate } from "node:crypto";
import { formatAge } from "@keelson/cli";
import type { ClusterInfo } from "@keelson/desk";
import { phaseOf, shortId } from "@keelson/trust";
import type { Command } from "commander";
import type { Io } from "../io.ts";
import { adoptCommand } from "./adopt.ts";
import { askAll, command, openDesk, outputOption, patiently, printJson, printTable } from "./common.ts";
import { doorCommands, plainRows } from "./door.ts";
import { isApproved, type RemovalFlags, revoke, withRemovalFlags } from "./removal.ts";
import { followRotation, PHASES, type RotationFlags, writeRecovery } from "./rotate.ts";

const YEAR_MS = 365 * 86_400_000;
const PASSPHRASE = ["--passphrase-file <file>", "passphrase of the new recovery file (default: a random one)"] as const;

/** Creates `osctl trust`. */
export function trustCommand(io: Io): Command {
  const commands = [
    command("status", "show the authority, who belongs to the cluster, and who still connects without a certificate")
      .addOption(outputOption())
      .action(({ output }: { output: string }) => showStatus(io, output === "json")),
    withRemovalFlags(command("rotate", "replace the authority while the cluster serves, or continue with that"))
      .option("--without <names>", "do not wait for these machines and users; they catch up when they return")
      .option(
        "--stolen",
        "somebody else has the authority's key: all tokens are revoked, and machines that are away need new ones",
      )
      .option("--abort", "go back to the old authority")
      .option(...PASSPHRASE)
      .action((flags: RotateFlags) => rotate(io, flags)),
    command("recovery [file]", "write the recovery file again")
      .option(...PASSPHRASE)
      .action(
        async (file: string | undefined, flags: RotationFlags) =>
          await writeRecovery(io, await openDesk(io), flags.passphraseFile, file),
      ),
    adoptCommand(io),
    ...doorCommands(io),
  ];
  return commands.reduce(
    (all, one) => all.addCommand(one),
    command("trust", "look at and replace the authority, and close a cluster that is open"),
  );
}

interface RotateFlags extends RotationFlags, RemovalFlags {
  readonly stolen?: boolean;
  readonly abort?: boolean;
}

async function rotate(io: Io, flags: RotateFlags): Promise<void> {
  const desk = await openDesk(io);
  const { authorities: before, change: running } = await desk.cluster();
  const isContinued = running !== undefined && (running.isStolen || flags.stolen !== true);
  if (flags.abort === true) {
    if (!(await isApproved(io, ["go back to the old CA"], flags))) return;
    await desk.voter().call("rotate", { do: "abort" });
  } else if (isContinued) {
    if (flags.dryRun === true) return io.out("This would continue the rotation that is under way.\n");
  } else if (flags.stolen === true) {
    if (!(await revoke(io, desk, { type: "ca" }, flags))) return;
  } else {
    if (!(await isApproved(io, ["rotate the CA; copies of the recovery file have to be replaced"], flags))) return;
    await patiently(io, async () => {
      const { change, authorities } = await desk.cluster();
      if (change === undefined && authorities.issuing === before.issuing)
        await desk.voter().call("rotate", { do: "begin" });
    });
  }
  await followRotation(io, desk, flags);
}

async function showStatus(io: Io, isJson: boolean): Promise<void> {
  const desk = await openDesk(io);
  const info = await desk.cluster();
  const plain = await askAll(desk, info.door === undefined ? [] : desk.machines, (line) => line.call("plain", {}));
  if (isJson)
    return printJson(io, {
      ...info,
      plain: Object.fromEntries(plain.map(({ machine, ...answer }) => [machine.name, answer])),
    });
  io.out(`${summaryOf(info).join("\n")}\n\n`);
  printTable(io, [
    ["NAME", "ROLE", "KEY", "NOTE"],
    ...desk.machines.map(({ name, role, key, address }) => [name, role, shortId(key), address?.host ?? ""]),
    ...info.users.map(({ name, role, key, by }) => [name, role, shortId(key), `admitted by ${by}`]),
    ...info.tokens.map(({ id = "-", name = "*", role, endMs }) => [
      name,
      role,
      id,
      `a token for ${formatAge(endMs - info.nowMs)}`,
    ]),
  ]);
  const rows = plainRows(plain, () => true);
  if (rows.length === 1) return;
  io.out("\nConnections without a certificate:\n");
  printTable(io, rows);
}

function summaryOf({ authorities, change, door, nowMs, lacksRecoveryFile }: ClusterInfo): string[] {
  const { validToDate } = new X509Certificate(
    authorities.trusted.find(({ id }) => id === authorities.issuing)?.certificate ?? "",
  );
  const loopback = door?.keepsLoopback === true ? ", except for programs of a machine itself" : "";
  const state = {
    adopting: "open; not all machines have certificates: repeat osctl trust adopt",
    open: "open: clients need no certificate until osctl trust close",
    closing: `closed on trial${loopback}; open again in ${formatAge((door?.untilMs ?? 0) - nowMs)} without osctl trust confirm`,
    closed: `closed${loopback}`,
  }[phaseOf(door, nowMs)];
  const soon = validToDate.getTime() - nowMs < YEAR_MS ? "; replace it with osctl trust rotate" : "";
  return [
    `Ports 2379, 2380 and 49153: ${state}`,
    `Authority: ${shortId(authorities.issuing)}, until ${validToDate.toISOString().slice(0, 10)}${soon}`,
    ...(lacksRecoveryFile === true ? ["Warning: no recovery file has this CA. Write one: osctl trust recovery"] : []),
    ...(change === undefined
      ? []
      : [`Replacement by ${change.by}: ${PHASES[change.phase]}; waits for ${change.waitsFor.join(", ") || "nobody"}`]),
  ];
}
