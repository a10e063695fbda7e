// The command line of `osctl login` and `fleetctl login`. `@keelson/admin-client` carries it out.
import type { Command } from "commander";
import { FlagError } from "./core/errors.ts";

export interface LoginFlags {
  readonly recovery?: string;
  readonly server?: string;
  readonly passphraseFile?: string;
  readonly user?: string;
}

export const addLoginFlags = (command: Command): Command =>
  command
    .option("--recovery <file>", "log in as an admin with this recovery file instead of a token")
    .option("--server <addresses>", "comma-separated addresses at which this computer reaches the servers")
    .option(
      "--passphrase-file <file>",
      "with --recovery: read the passphrase from this file (default: prompt, or read standard input)",
    )
    .option("--user <name>", "with --recovery: your user name in the cluster (default: your login name)");

/** Reads the token, or the recovery file and its passphrase. @throws FlagError */
export async function readLogin(
  io: { readonly program: string; err(text: string): void; readonly signal: AbortSignal },
  file: string | undefined,
  { recovery, server, passphraseFile, user }: LoginFlags,
) {
  // Loaded only here, because most commands read nothing.
  const { askSecret, readText, refuseTokenArgument } = await import("./input.ts");
  if (file === undefined ? (recovery ?? server) === undefined : recovery !== undefined)
    throw new FlagError("specify either the file that contains your token or --recovery FILE");
  refuseTokenArgument(file ?? "", `${io.program} login`);
  if (recovery === undefined) return { server, token: file === undefined ? undefined : await readText(file) };
  const text = await readText(recovery);
  const passphrase =
    passphraseFile === undefined && process.stdin.isTTY
      ? await askSecret(io, "Passphrase: ")
      : await readText(passphraseFile ?? "-");
  return { server, recovery: { text, passphrase, user } };
}
