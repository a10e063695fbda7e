import type { AccountFiles } from "../accounts.ts";
import { CONFIG, type Config } from "../schema.ts";
import { complete } from "../shape.ts";
import { type AccountChange, accountChanges, forgottenAccounts } from "./accounts.ts";
import { leftCommands, orderCommands } from "./commands.ts";
import { diskChanges } from "./disks.ts";
import { effectsOf } from "./effects.ts";
import { type ArgumentState, argumentDetails, describeBroken } from "./kernel-arguments.ts";
import { type NodeChange, type NodeStates, nodeChanges } from "./node-changes.ts";
import type { Command, UnitState } from "./state.ts";

/** What is known of a machine, and what it shall be. */
export interface ChangeInput extends NodeStates {
  readonly next: Config;
  /** The files with users and groups as they are, and as they will be. */
  readonly accounts: { readonly before: AccountFiles; readonly after: AccountFiles };
  readonly units: readonly UnitState[];
  /** Names of the units that the system has itself. */
  readonly ownUnits: ReadonlySet<string>;
  /** The unit that runs this program. */
  readonly self: string | undefined;
  /** Undefined without kernel arguments, and for a machine in a folder, which has no boot entries. */
  readonly kernelArguments: ArgumentState | undefined;
}

/** What a configuration changes on a machine. */
export interface ChangePlan {
  readonly accounts: readonly AccountChange[];
  readonly nodes: readonly NodeChange[];
  /** What changes in the kernel arguments, at the next start; undefined if nothing. */
  readonly kernelArguments: readonly string[] | undefined;
  /** What runs because of the changes, or is left over from an interrupted run. */
  readonly commands: readonly Command[];
  /** What takes effect at the next start of the machine. */
  readonly later: readonly string[];
  /** Differences that stay, and what to do. */
  readonly unsupported: readonly string[];
}

/** Returns what has to change so that a machine is as a configuration says. */
export function planChange(input: ChangeInput): ChangePlan {
  const { applied, next, accounts, kernelArguments: found } = input;
  const last = applied?.config ?? complete(CONFIG);
  const nodes = nodeChanges(input);
  const { commands, later, missing } = effectsOf({ ...input, changes: nodes, last });
  const kernelArguments = found && argumentDetails(found);
  const broken =
    found?.isRunning === true && found.change === undefined
      ? describeBroken(found.commandLine, next.kernelArguments)
      : undefined;
  return {
    accounts: [...accountChanges(accounts.before, accounts.after), ...forgottenAccounts(last.passwd, next.passwd)],
    nodes,
    kernelArguments,
    commands: orderCommands([...leftCommands(applied?.unfinished?.commands ?? [], commands, input.units), ...commands]),
    later: found?.change === undefined ? later : [...later, "kernel arguments"],
    unsupported: [
      ...diskChanges(applied?.config, next),
      ...(broken === undefined ? [] : [broken]),
      ...missing.map((name) => `unit ${name} does not exist, so it cannot be enabled`),
    ],
  };
}

/** Reports whether a machine is as its configuration says. */
export const hasChanges = ({ nodes, accounts, kernelArguments, commands, unsupported }: ChangePlan): boolean =>
  kernelArguments !== undefined || nodes.length + accounts.length + commands.length + unsupported.length > 0;
