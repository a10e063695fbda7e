import { expect, it } from "vitest";
import { commandFault } from "../harness/command-usage.ts";
import { documentedCommands } from "../harness/documented-commands.ts";
import { ROOT } from "../harness/tools.ts";

/** Commands of upstream's older programs, which ours do not have. */
const UPSTREAM = ["ETCDCTL_API=3 etcdctl migrate", "etcdctl --username root:password"];

const commands = documentedCommands(ROOT).filter(({ text }) => !UPSTREAM.includes(text));

it("every documented command has a program, subcommand, flags and paths that exist", async () => {
  expect(commands.length).toBeGreaterThan(100);
  const waiting = [...commands];
  const faults: string[] = [];
  const worker = async () => {
    for (let command = waiting.shift(); command !== undefined; command = waiting.shift()) {
      const fault = await commandFault(command.text);
      if (fault !== undefined) faults.push(`${command.at}: ${command.text}: ${fault}`);
    }
  };
  await Promise.all([worker(), worker()]);
  expect(faults).toEqual([]);
});
