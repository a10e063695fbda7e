// What `osctl login` and `fleetctl login` do.
import { X509Certificate } from "node:crypto";
import { userInfo } from "node:os";
import { basename } from "node:path";
import { checkName, decodeRecovery, identityOf, keyIdOf, parseAddresses, parseToken } from "@keelson/trust";
import { formatErrorChain } from "@keelson/types";
import { AdminClient } from "./client.ts";
import { isTransient } from "./connection.ts";
import { logInByRecovery, logInByToken } from "./login.ts";
import { clusterNames, type Environment } from "./places.ts";
import { Profile } from "./profile.ts";
import { withGiven } from "./routes.ts";

/** Without a token and a recovery file, the login only adds the addresses to the present profile. */
export interface LoginRequest {
  /** Addresses with commas between them. */
  readonly server: string | undefined;
  readonly token?: string | undefined;
  readonly recovery?: { readonly text: string; readonly passphrase: string; readonly user: string | undefined };
}

export interface LoginIo {
  readonly program: string;
  out(text: string): void;
  err(text: string): void;
  readonly signal: AbortSignal;
}

/** Returns the name under which this computer's user acts, by default. */
export function ownName(): string {
  try {
    return checkName(process.env["SUDO_USER"] ?? userInfo().username);
  } catch {
    return "admin";
  }
}

/** Logs in, and tells the user how to go on. @throws AdminError, TrustError */
export async function runLogin(io: LoginIo, env: Environment, request: LoginRequest): Promise<void> {
  const profile = await logIn(env, request, io.signal);
  const who = identityOf(new X509Certificate(profile.certificate));
  await completeLogin(io, profile, who?.name);
  const name = basename(profile.directory);
  const isDefault = clusterNames(env).length === 1 && (env["KEELSON_PROFILE"] || name) === name;
  const tools = isDefault
    ? "fleetctl and osctl now use this cluster. For etcdctl and locksmithctl"
    : "To choose this cluster";
  io.out(`You are ${who?.name}, with the role ${who?.role}. ${tools}:\n  export KEELSON_PROFILE=${name}\n`);
}

async function logIn(
  env: Environment,
  { server, token, recovery }: LoginRequest,
  signal: AbortSignal,
): Promise<Profile> {
  const given = parseAddresses(server ?? "");
  if (recovery !== undefined) {
    const { text, passphrase, user = ownName() } = recovery;
    return await logInByRecovery(
      env,
      decodeRecovery(text, passphrase),
      { user: checkName(user), servers: given },
      signal,
    );
  }
  if (token === undefined) {
    const profile = await Profile.open(env);
    await profile.update({ endpoints: withGiven(profile.known, given) });
    return profile;
  }
  const parsed = parseToken(token);
  return await logInByToken(env, { ...parsed, servers: [...given, ...parsed.servers] }, signal);
}

/** Makes the given addresses usable for all tools, and tells the user of other keys with the same name, one of which may be lost. */
async function completeLogin(io: LoginIo, profile: Profile, name: string | undefined): Promise<void> {
  const client = new AdminClient(profile, io.signal);
  const info = await client.cluster().catch((error: unknown) => {
    if (!isTransient(error)) io.err(`${io.program}: ${formatErrorChain(error)}\n`);
  });
  if (info !== undefined) await client.addAliases();
  for (const { key } of info?.users.filter((one) => one.name === name && one.key !== keyIdOf(profile.key)) ?? [])
    io.err(
      `${name} has another key. If that key is lost, revoke it with: osctl user remove ${name} --key=${key.slice(0, 8)}\n`,
    );
}
