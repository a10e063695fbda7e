import { formatAgo, spacedTable } from "@keelson/cli";
import { readAll } from "@keelson/host/read-all";
import { type Following, follow } from "../deploy/follow.ts";
import { CommandError, type Context } from "../io.ts";

const BYTES_MAX = 1 << 20;

/** Runs `fleetctl secret set`. The value is no argument, since every user can read those. */
export async function setSecret(context: Context, name: string, following: Following): Promise<number> {
  const { io, services } = context;
  const input = io.input?.();
  const value = input === undefined ? Buffer.alloc(0) : await readAll(input, BYTES_MAX);
  if (value === undefined) throw new CommandError("the value is too large: a secret can hold at most 1 MiB");
  if (value.length === 0)
    throw new CommandError(`pass the value on standard input: fleetctl secret set ${name} < FILE`);
  const started = await services.setSecret(name, value);
  if (/^[^{\n][^\n]*\n$/.test(value.toString()))
    io.err(
      "WARNING: the value ends with a line break, which is part of the secret. If you did not intend that, set it again using printf %s instead of echo.",
    );
  io.out(`secret ${name} is set\n`);
  const exitCode = await follow(context, started, following);
  if (exitCode !== 0) io.err(`the secret ${name} keeps its new value, which the next deploy or restart will use`);
  return exitCode;
}

/** Runs `fleetctl secret list`. */
export async function listSecrets({ io, services }: Context, isJson: boolean): Promise<number> {
  const { secrets, warnings } = await services.secrets();
  const rows = secrets.map((one) => [
    one.name,
    formatAgo(Date.now() - one.updatedMs),
    one.services.join(",") || "-",
    one.problem ?? "-",
  ]);
  io.out(
    isJson
      ? `${JSON.stringify(secrets, null, 2)}\n`
      : spacedTable([["SECRET", "UPDATED", "SERVICES", "PROBLEM"], ...rows]),
  );
  for (const warning of warnings) io.err(`WARNING: ${warning}`);
  return 0;
}

/** Runs `fleetctl secret rm`. */
export async function removeSecrets({ io, services }: Context, names: readonly string[]): Promise<number> {
  for (const name of names) {
    await services.removeSecret(name);
    io.out(`secret ${name} is removed\n`);
  }
  return 0;
}

/** Runs `fleetctl secret export-key`. */
export async function exportKey({ io, services }: Context): Promise<number> {
  io.out(await services.exportKey());
  return 0;
}

/** Runs `fleetctl secret import-key`. */
export async function importKey(context: Context, [path = ""]: readonly string[]): Promise<number> {
  const text = await context.io.readFile(path);
  if (text === undefined) throw new CommandError(`${path} does not exist`);
  await context.services.importKey(
    text.includes("ENCRYPTED PRIVATE KEY") ? await unlockRecoveryFile(context, path, text) : text,
  );
  return await listSecrets(context, false);
}

/** Returns the CA's key, followed by the keys of earlier snapshots, which are encrypted to that key. */
async function unlockRecoveryFile({ io }: Context, path: string, recoveryFile: string): Promise<string> {
  const input = io.input?.();
  const passphrase = input && (await readAll(input, BYTES_MAX))?.toString();
  if (!passphrase)
    throw new CommandError(
      `pass the passphrase on standard input: fleetctl secret import-key ${path} < passphrase.txt`,
    );
  const { decodeRecovery } = await import("@keelson/trust");
  return decodeRecovery(recoveryFile, passphrase).key + (/-----BEGIN AGE .*/s.exec(recoveryFile)?.[0] ?? "");
}

/** Runs `fleetctl secret rekey`, and lists the secrets to change. */
export async function rekey(context: Context, isForgetting: boolean): Promise<number> {
  await context.services.rekey(isForgetting);
  return await listSecrets(context, false);
}
