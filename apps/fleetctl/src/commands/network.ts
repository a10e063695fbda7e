import { CommandError, type Context } from "../io.ts";

export interface NetworkFlags {
  readonly metadata: string | undefined;
  readonly routing: string | undefined;
  readonly isJson: boolean;
}

/** Runs `fleetctl network`. */
export async function configureNetwork({ io, services }: Context, flags: NetworkFlags): Promise<number> {
  const [blocksMetadata, blocksRouting] = (["metadata", "routing"] as const).map((name) => {
    const value = flags[name];
    if (value !== undefined && value !== "block" && value !== "allow")
      throw new CommandError(`--${name} must be block or allow`);
    return value === undefined ? undefined : value === "block";
  });
  if ((blocksMetadata ?? blocksRouting) !== undefined) await services.setNetwork({ blocksMetadata, blocksRouting });
  const found = await services.network();
  const describe = (isBlocked: boolean) =>
    isBlocked ? "blocked" : found.range === undefined ? "allowed until the first deploy" : "allowed";
  const lines = [
    `service range: ${found.range ?? "chosen at the first deploy"}`,
    `access of containers to the metadata service: ${describe(found.blocksMetadata)}`,
    `routing for other hosts: ${describe(found.blocksRouting)}`,
  ];
  io.out(`${flags.isJson ? JSON.stringify(found, null, 2) : lines.join("\n")}\n`);
  for (const warning of found.warnings) io.err(`WARNING: ${warning}`);
  return 0;
}
