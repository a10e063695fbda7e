import { parse } from "node:path";
import { FlagError } from "@keelson/cli";
import { isPassing, type KnownMachine } from "@keelson/desk";
import type { ApplyFlags } from "../commands/apply.ts";
import type { Io } from "../io.ts";
import { translate } from "../site/translate.ts";
import { isConfirmed } from "../terminal.ts";
import { chosen, openDesk, until } from "./common.ts";
import { copyOutput, prefixed } from "./exec.ts";

/** `osctl apply` for machines of a closed cluster, one at a time. Local files are embedded here. Returns the highest exit code. */
export async function applyTo(file: string | undefined, flags: ApplyFlags, io: Io): Promise<number> {
  const desk = await openDesk(io);
  const nodes = flags.nodes ?? (file === undefined ? "all" : parse(file).name);
  if (flags.nodes === undefined && file !== undefined && !desk.machines.some(({ name }) => name === nodes)) {
    throw new FlagError(`the cluster has no machine that ${file} is named after: add -n NAME`);
  }
  const input = file === undefined ? [] : [Buffer.from(await translate(file, io))];
  const run = (machine: KnownMachine, mode: "change" | "dry-run" | "check") =>
    copyOutput(
      desk.to(machine).stream("apply", { mode, hasFile: file !== undefined }, input),
      prefixed(io, machine.name),
    );
  const change = async (machine: KnownMachine): Promise<number> => {
    if (flags.yes !== true && process.stdin.isTTY && process.stdout.isTTY) {
      const planned = await run(machine, "dry-run");
      if (planned !== 0 || !(await isConfirmed(io, `Apply these changes to ${machine.name}?`))) return planned;
    }
    let code = 0;
    // A change may restart fleetd or the network. Applied again, it is completed.
    await until(io, async () => {
      const now = desk.machines.find(({ key }) => key === machine.key) ?? machine;
      code = await run(now, "change").catch(async (error: unknown) => {
        if (isPassing(error)) await desk.cluster();
        throw error;
      });
      return undefined;
    });
    return code;
  };
  let highest = 0;
  for (const machine of chosen(desk, { nodes })) {
    const code = await (flags.check === true
      ? run(machine, "check")
      : flags.dryRun === true
        ? run(machine, "dry-run")
        : change(machine));
    highest = Math.max(highest, code);
    if (code !== 0 && flags.check !== true) break;
  }
  return highest;
}
