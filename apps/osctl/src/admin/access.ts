import { X509Certificate } from "node:crypto";
import { fchmodSync, fstatSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { userInfo } from "node:os";
import { basename } from "node:path";
import { buffer } from "node:stream/consumers";
import {
  AdminClient,
  isTransient,
  logInByRecovery,
  logInByToken,
  Profile,
  redeemToken,
  serverEndpoints,
  type TokenRequest,
  withGiven,
} from "@keelson/admin-client";
import { decodeText, FlagError, formatAge } from "@keelson/cli";
import {
  checkName,
  decodeRecovery,
  formatToken,
  hashOf,
  identityOf,
  isMachineRole,
  keyIdOf,
  newSecret,
  parseAddresses,
  parseToken,
  type Role,
  toReleased,
} from "@keelson/trust";
import { formatErrorChain } from "@keelson/types";
import { type Command, Option } from "commander";
import { ACCESS_HELP } from "../help/access.ts";
import type { Io } from "../io.ts";
import { askSecret } from "../terminal.ts";
import {
  command,
  durationMs,
  openClient,
  outputOption,
  patiently,
  printJson,
  printTable,
  wholeNumber,
} from "./common.ts";
import { type RemovalFlags, revoke, withRemovalFlags } from "./removal.ts";

const HOUR_MS = 3_600_000;
export const TOKEN_MS = 24 * HOUR_MS;

/** Makes a token, and has the cluster accept it. Its secret is sent nowhere. */
export async function makeToken(
  io: Io,
  client: AdminClient,
  request: Omit<TokenRequest, "id" | "hash">,
): Promise<string> {
  const { id, secret } = newSecret();
  await patiently(io, () => client.server().call("token", { ...request, id, hash: hashOf(secret) }));
  const { caBundle } = await client.cluster();
  const { servers } = client.profile.known;
  // A colleague probably reaches the cluster as this computer does.
  const given = isMachineRole(request.role)
    ? []
    : serverEndpoints(client.profile.known).filter(({ isGiven }) => isGiven);
  return formatToken({ id, secret, ca: caBundle.issuing, servers: [...given, ...servers] });
}

/** Prints a token. If the output is redirected to a file, only its owner can read that. */
export function printToken(io: Io, token: string, prefix = "KEELSON_JOIN="): void {
  const output = fstatSync(process.stdout.fd);
  if (output.isFile() && [0, output.uid].includes(process.getuid?.() ?? -1)) fchmodSync(process.stdout.fd, 0o600);
  io.out(`${prefix}${token}\n`);
}

/** @throws FlagError if a token was given in place of its file */
export function refuseTokenArgument(file: string, name: string): void {
  if (/(?:^|=)keelson\d+\.\w+\./.test(file))
    throw new FlagError(`other users can see a command line: put the token into a file, or pipe it to osctl ${name} -`);
}

/** Returns the name under which this computer's user acts, by default. */
export function ownName(): string {
  try {
    return checkName(process.env["SUDO_USER"] ?? userInfo().username);
  } catch {
    return "admin";
  }
}

/** Reads a file as people save it, or the standard input for `-`. */
export async function readText(file: string): Promise<string> {
  return decodeText(file === "-" ? await buffer(process.stdin) : await readFile(file), file);
}

/** Creates the commands that admit and remove people, and admit machines that have files of their own. */
export function accessCommands(io: Io): Command[] {
  const token = command("token", ACCESS_HELP.token)
    .option("--server", "admit a server, which runs etcd and holds the CA's key (default: a worker)")
    .option("--name <name>", "admit only a machine with this name (default: any name)")
    .option("--for <duration>", "how long the token is valid (default: 1h)", durationMs)
    .option("--uses <n>", "how many machines can join with the token (default: 1)", wholeNumber)
    .action(async (flags: { server?: boolean; name?: string; for?: number; uses?: number }) => {
      const request = {
        role: flags.server === true ? "server" : "worker",
        name: flags.name,
        uses: flags.uses,
        forMs: flags.for ?? HOUR_MS,
      } as const;
      printToken(io, await makeToken(io, await openClient(io), request));
    });
  const env = command("env", ACCESS_HELP.env).action(async () => {
    const variables = Object.entries((await openClient(io)).variables());
    io.out(variables.map(([name, value]) => `export ${name}='${value.replaceAll("'", "'\\''")}'\n`).join(""));
  });
  return [tokenCommands(io).reduce((all, one) => all.addCommand(one), token), userCommand(io), loginCommand(io), env];
}

function tokenCommands(io: Io): Command[] {
  const list = command("list", ACCESS_HELP.tokenList)
    .addOption(outputOption())
    .action(async ({ output }: { output: string }) => {
      const { tokens, nowMs } = await (await openClient(io)).cluster();
      if (output === "json") return printJson(io, toReleased(tokens));
      const rows = tokens.map(({ id = "-", name = "*", role, uses = "-", endMs, by = "-" }) =>
        [id, name, role, uses, formatAge(endMs - nowMs), by].map(String),
      );
      printTable(io, [["ID", "FOR", "ROLE", "USES", "EXPIRES IN", "CREATED BY"], ...rows]);
    });
  const remove = withRemovalFlags(command("revoke <id>", ACCESS_HELP.tokenRevoke)).action(
    async (text: string, flags: RemovalFlags) => {
      const id = /keelson\d+\./.test(text) ? parseToken(text).id : text;
      if (await revoke(io, await openClient(io), { type: "token", id }, flags))
        io.out(`The token ${id} admits nobody\n`);
    },
  );
  return [list, remove];
}

interface UserFlags {
  readonly role?: Role;
  readonly project?: string;
  readonly days?: number;
  readonly for?: number;
}

async function addUser(io: Io, name: string, { role, project, days, for: forMs = TOKEN_MS }: UserFlags): Promise<void> {
  if (role === undefined && project === undefined) throw new FlagError("specify either --role or --project");
  const token = await makeToken(io, await openClient(io), { name, role: role ?? "deploy", project, days, forMs });
  if (project === undefined) {
    printToken(io, token, "");
    return io.err(`Send this token to ${name} as a file. They can then log in with: osctl login FILE\n`);
  }
  printToken(io, (await redeemToken(process.env, parseToken(token), io.signal)).toCredential(project), "");
  io.err(`Store this line as the secret variable KEELSON_CREDENTIAL. To revoke it: osctl user remove ${name}\n`);
}

function userCommand(io: Io): Command {
  const add = command("add <name>", ACCESS_HELP.userAdd)
    .addOption(
      new Option("--role <role>", "the user's role (required without --project)").choices(["read", "operate", "admin"]),
    )
    .addOption(
      new Option("--project <name>", "print a credential for CI that can deploy only this project").conflicts("role"),
    )
    .option(
      "--days <n>",
      "days for which each certificate is valid; raise it for programs that cannot renew certificates (default: 7)",
      wholeNumber,
    )
    .option("--for <duration>", "how long the token is valid (default: 24h)", durationMs)
    .action((name: string, flags: UserFlags) => addUser(io, checkName(name), flags));
  const remove = withRemovalFlags(command("remove <name>", ACCESS_HELP.userRemove))
    .option("--key <id>", "revoke only the key with this ID from osctl user list")
    .action(async (name: string, flags: RemovalFlags & { readonly key?: string }) => {
      if (await revoke(io, await openClient(io), { type: "user", name, key: flags.key }, flags))
        io.out(`${flags.key === undefined ? name : `The key ${flags.key} of ${name}`} is removed\n`);
    });
  const list = command("list", ACCESS_HELP.userList)
    .addOption(outputOption())
    .action(async ({ output }: { output: string }) => {
      const client = await openClient(io);
      const { users: people, projectUsers = [] } = await client.cluster();
      const users = [...people, ...projectUsers.map((one) => ({ ...one, role: "deploy" }))];
      const notes = new Map(projectUsers.map(({ key, project }) => [key, `project ${project}`]));
      notes.set(keyIdOf(client.profile.key), "this computer");
      if (output === "json") printJson(io, users);
      else
        printTable(io, [
          ["USER", "ROLE", "KEY", "ADMITTED BY", "NOTE"],
          ...users.map(({ name, role, key, by }) => [name, role, key.slice(0, 8), by, notes.get(key) ?? ""]),
        ]);
    });
  return command("user", ACCESS_HELP.user).addCommand(add).addCommand(remove).addCommand(list);
}

interface LoginFlags {
  readonly recovery?: string;
  readonly server?: string;
  readonly passphraseFile?: string;
  readonly user: string;
}

function loginCommand(io: Io): Command {
  return command("login [file]", ACCESS_HELP.login)
    .option("--recovery <file>", "log in as an admin with this recovery file instead of a token")
    .option("--server <addresses>", "comma-separated addresses at which this computer reaches the servers")
    .option(
      "--passphrase-file <file>",
      "with --recovery: read the passphrase from this file (default: prompt, or read standard input)",
    )
    .addOption(
      new Option("--user <name>", "with --recovery: your user name in the cluster").default(
        ownName(),
        "your login name",
      ),
    )
    .action(async (file: string | undefined, flags: LoginFlags) => {
      if (file === undefined ? (flags.recovery ?? flags.server) === undefined : flags.recovery !== undefined)
        throw new FlagError("specify either the file that contains your token or --recovery FILE");
      refuseTokenArgument(file ?? "", "login");
      const profile = await logIn(io, file, flags);
      const who = identityOf(new X509Certificate(profile.certificate));
      await completeLogin(io, profile, who?.name);
      io.out(
        `You are ${who?.name}, with the role ${who?.role}. For fleetctl, etcdctl and locksmithctl:\n  export KEELSON_PROFILE=${basename(profile.directory)}\n`,
      );
    });
}

async function logIn(io: Io, file: string | undefined, flags: LoginFlags): Promise<Profile> {
  if (flags.recovery !== undefined) return await recover(io, flags);
  const given = parseAddresses(flags.server ?? "");
  if (file === undefined) {
    const profile = await Profile.open(process.env);
    await profile.update({ endpoints: withGiven(profile.known, given) });
    return profile;
  }
  const token = parseToken(await readText(file));
  return await logInByToken(process.env, { ...token, servers: [...given, ...token.servers] }, io.signal);
}

/** Makes the given addresses usable for all tools, and tells the user of other keys with the same name, one of which may be lost. */
async function completeLogin(io: Io, profile: Profile, name: string | undefined): Promise<void> {
  const client = new AdminClient(profile, io.signal);
  const info = await client.cluster().catch((error: unknown) => {
    if (!isTransient(error)) io.err(`osctl: ${formatErrorChain(error)}\n`);
  });
  if (info !== undefined) await client.addAliases();
  for (const { key } of info?.users.filter((one) => one.name === name && one.key !== keyIdOf(profile.key)) ?? [])
    io.err(
      `${name} has another key. If that key is lost, revoke it with: osctl user remove ${name} --key=${key.slice(0, 8)}\n`,
    );
}

async function recover(io: Io, { recovery = "", server = "", passphraseFile, user }: LoginFlags) {
  const file = await readText(recovery);
  const passphrase =
    passphraseFile === undefined && process.stdin.isTTY
      ? await askSecret(io, "Passphrase: ")
      : await readText(passphraseFile ?? "-");
  return await logInByRecovery(
    process.env,
    decodeRecovery(file, passphrase),
    { user: checkName(user), servers: parseAddresses(server) },
    io.signal,
  );
}
