import { decodeText, spacedTable } from "@keelson/cli";
import { readAll } from "@keelson/host/read-all";
import type { CallInput } from "@keelson/services/client";
import { CommandError, type Context, type Io } from "../io.ts";

type ReceiverType = CallInput<"setReceiver">["type"];

export const RECEIVER_TYPES: readonly ReceiverType[] = ["json", "slack", "ntfy", "heartbeat"];
const TYPES_BY_HOST = new Map<string | undefined, ReceiverType>([
  ["hooks.slack.com", "slack"],
  ["ntfy.sh", "ntfy"],
  ["hc-ping.com", "heartbeat"],
]);
const INPUT_BYTES_MAX = 16_384;

/** Runs `fleetctl notify add`. */
export async function addReceiver(
  { io, services }: Context,
  [name = "", given = "-", ...rest]: readonly string[],
  flags: { readonly type?: string; readonly label?: string; readonly tokenFile?: string },
): Promise<number> {
  if (name.includes("/") || rest.length > 0)
    throw new CommandError("give a name of your choice and then one URL: fleetctl notify add NAME [URL]");
  const url = given === "-" ? await readUrl(io, name) : given;
  const { label, tokenFile } = flags;
  const token = tokenFile === undefined ? undefined : (await io.readFile(tokenFile))?.trim();
  if (tokenFile !== undefined && token === undefined) throw new CommandError(`${tokenFile} does not exist`);
  const type = RECEIVER_TYPES.find((one) => one === flags.type) ?? TYPES_BY_HOST.get(URL.parse(url)?.host) ?? "json";
  await services.call("setReceiver", { type, url, token, label }, name);
  io.out(`receiver ${name} (${type}) is set. To try it, run: fleetctl notify test ${name}\n`);
  return 0;
}

async function readUrl(io: Io, name: string): Promise<string> {
  const input = io.input?.();
  const bytes = input && (await readAll(input, INPUT_BYTES_MAX));
  const url = bytes && decodeText(bytes, "standard input").trim();
  if (!url) throw new CommandError(`pass the URL on standard input: fleetctl notify add ${name} < FILE`);
  return url;
}

/** Runs `fleetctl notify list`. */
export async function listReceivers({ io, services }: Context, isJson: boolean): Promise<number> {
  const { receivers } = await services.call("listReceivers", {});
  const rows = receivers.map(({ name, type, label, state, problem = "-" }) => [name, type, label, state, problem]);
  io.out(
    isJson
      ? `${JSON.stringify(receivers, null, 2)}\n`
      : spacedTable([["RECEIVER", "TYPE", "LABEL", "STATE", "PROBLEM"], ...rows]),
  );
  return 0;
}

/** Runs `fleetctl notify rm`. */
export async function removeReceiver({ io, services }: Context, [name]: readonly string[]): Promise<number> {
  await services.call("removeReceiver", {}, name);
  io.out(`receiver ${name} is removed\n`);
  return 0;
}

/** Runs `fleetctl notify test`. */
export async function testReceivers({ io, services }: Context, given: readonly string[]): Promise<number> {
  const names = given.length > 0 ? given : (await services.call("listReceivers", {})).receivers.map(({ name }) => name);
  if (names.length === 0) throw new CommandError("the cluster has no receivers: add one with fleetctl notify add");
  const tests = names.map(async (name) => {
    const { problem } = await services.call("testReceiver", {}, name);
    if (problem === undefined) io.out(`receiver ${name} has accepted the test\n`);
    else io.err(`the test of receiver ${name} has failed, because ${problem}`);
    return problem === undefined ? 0 : 1;
  });
  return Math.max(...(await Promise.all(tests)));
}

/** Runs `fleetctl notify resume`. */
export async function resumeReceivers(context: Context): Promise<number> {
  await context.services.call("resumeReceivers", {});
  return await listReceivers(context, false);
}
