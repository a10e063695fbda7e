import { type Command, InvalidArgumentError } from "commander";
import type { Add } from "./commands.ts";
import { type Flags, text } from "./flags.ts";
import { STREAM_HELP } from "./help/streams.ts";
import { takesNames, takesProjectFlag } from "./name-list.ts";

function checkIndex(value: string): string {
  if (/^\d+$/.test(value)) return value;
  throw new InvalidArgumentError("It must be the number of a replica.");
}

const choosesReplica = (command: Command) =>
  takesProjectFlag(command)
    .option("--index <number>", "use only the replica with this number", checkIndex)
    .option("--machine <id>", "use only the replica on this machine (name, ID or ID prefix)");

/** As in Docker Compose, the index 0 chooses no replica. */
const readChoice = (flags: Flags) => ({ index: Number(flags["index"]) || undefined, machine: text(flags["machine"]) });

/** Adds `fleetctl cp` and `fleetctl port-forward`. Their code is loaded only when it is needed. */
export function addStreamCommands(add: Add): void {
  const cp = add("cp <source> <destination>", STREAM_HELP.cp, async (c, a, f) => {
    const { copy } = await import("./commands/cp.ts");
    return await copy(c, a, {
      ...readChoice(f),
      isArchive: f["archive"] === true,
      followsLink: f["followLink"] === true,
    });
  })
    .option(
      "-a, --archive",
      "give the files to the container's user; in the other direction, let root keep their owners",
    )
    .option("-L, --follow-link", "if the source is a symbolic link, copy its target");
  choosesReplica(cp);
  const forward = add("port-forward <service> <ports...>", STREAM_HELP.portForward, async (c, a, f) => {
    const { forwardPorts } = await import("./commands/port-forward.ts");
    return await forwardPorts(c, a, { ...readChoice(f), address: text(f["address"]) });
  }).option("--address <addresses>", "IP addresses to listen on, separated by commas (default: localhost)");
  choosesReplica(takesNames(forward, ["service", "replica", "unit"]));
}
