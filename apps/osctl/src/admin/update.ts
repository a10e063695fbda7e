import type { Connection } from "@keelson/admin-client";
import { EXIT } from "@keelson/cli";
import { parseJsonObject } from "@keelson/types";
import type { AgentClient } from "@keelson/update/client";
import type { Io } from "../io.ts";
import { printable } from "../terminal.ts";
import { askAll, chosen, type MachineFlags, openClient, printJson } from "./common.ts";

/** The agent of this machine, or of one in a cluster with mTLS. */
export type Agent = Pick<AgentClient, "status" | "history" | "command" | "allow">;

/** Runs a command of `osctl update` with the agent of each chosen machine. Returns the highest exit code. */
export async function onAgents(
  flags: MachineFlags,
  io: Io,
  run: (agent: Agent, io: Io) => Promise<number>,
): Promise<number> {
  const client = await openClient(io);
  const answers = await askAll(client, chosen(client, flags), async (connection, { name }) => {
    let text = "";
    const own = {
      repository: "",
      signal: io.signal,
      out: (more: string) => void (text += more),
      err: (more: string) => io.err(`${name}: ${printable(more)}`),
    };
    return { code: await run(agentAt(connection), own), text };
  });
  for (const one of answers) {
    if ("error" in one) io.err(`${one.machine.name}: ${printable(one.error)}\n`);
    else if (flags.output !== "json") io.out(printable(one.value.text).replace(/^(?=.)/gm, `${one.machine.name}  `));
  }
  if (flags.output === "json") {
    printJson(
      io,
      Object.fromEntries(
        answers.map((one) => [
          one.machine.name,
          "error" in one ? { error: one.error } : parseJsonObject(one.value.text),
        ]),
      ),
    );
  }
  return Math.max(0, ...answers.map((one) => ("error" in one ? EXIT.failed : one.value.code)));
}

function agentAt(connection: Connection): Agent {
  return {
    status: () => connection.call("update-status", {}),
    history: () => connection.call("update-history", {}),
    command: (command) => connection.call("update", { command }),
    allow: (version) => connection.call("update", { command: "allow", version }),
  };
}
