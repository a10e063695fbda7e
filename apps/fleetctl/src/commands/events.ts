import { formatTime, parseSince } from "@keelson/cli/times";
import { ApiError, type ClusterEvent, plainText } from "@keelson/fleet/client";
import { globMatches } from "@keelson/unit";
import { CommandError, type Context } from "../io.ts";
import { Resolver } from "../resolve.ts";
import { patiently } from "../wait.ts";

/** Runs `fleetctl events`. */
export async function events(
  context: Context,
  args: readonly string[],
  flags: { readonly since: string | undefined; readonly isFollowing: boolean; readonly isJson: boolean },
): Promise<number> {
  const { io, client } = context;
  const sinceMs = flags.since === undefined ? 0 : parseSince(flags.since);
  let page = await client.events().catch((error: unknown) => {
    throw error instanceof ApiError && error.status === 404
      ? new CommandError(`fleetd at ${client.endpoint} is too old to record events. Upgrade Keelson on that machine.`)
      : error;
  });
  const resolver = new Resolver(context);
  const globs: string[] = [];
  for (const arg of args) globs.push(...(await expandName(context, resolver, arg, page.events)));
  const isWanted = ({ name, atMs }: ClusterEvent) =>
    atMs >= sinceMs && (args.length === 0 || globs.some((glob) => matches(glob, name)));
  for (;;) {
    for (const event of page.events.filter(isWanted)) {
      const { atMs, isWarning, reason, name, message } = event;
      io.out(
        `${flags.isJson ? JSON.stringify(event) : plainText(`${formatTime(atMs)}  ${isWarning ? "Warning" : "Normal "}  ${reason.padEnd(16)}  ${name} ${message}`)}\n`,
      );
    }
    if (flags.isFollowing) await io.sleep(1_000);
    if (!flags.isFollowing || io.signal.aborted) return 0;
    page = await patiently(io, Number.POSITIVE_INFINITY, () => client.events(page.after));
  }
}

const matches = (glob: string, name: string): boolean =>
  [glob, `${glob}.service`, `${glob}@*`].some((one) => globMatches(one, name));

/** Events also concern machines, and things that no longer exist, so a name is unknown only if no event has it. @throws CommandError */
async function expandName(
  { client }: Context,
  resolver: Resolver,
  arg: string,
  stored: readonly ClusterEvent[],
): Promise<string[]> {
  if (/[*?[]/.test(arg)) return [arg];
  const isKnown =
    stored.some(({ name }) => matches(arg, name)) || (await client.machines()).some(({ name }) => name === arg);
  const target = await (isKnown ? resolver.find(arg) : resolver.resolve(arg));
  return [arg, ...(target?.kind === "project" ? target.services : target ? [target] : []).map(({ name }) => name)];
}
