import { X509Certificate } from "node:crypto";
import { readFile } from "node:fs/promises";
import { userInfo } from "node:os";
import { basename } from "node:path";
import { buffer } from "node:stream/consumers";
import { decodeText, FlagError, formatAge } from "@keelson/cli";
import {
  Desk,
  isPassing,
  logInByRecovery,
  logInByToken,
  type Profile,
  serverEndpoints,
  type TokenRequest,
} from "@keelson/desk";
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
} from "@keelson/trust";
import { formatErrorChain } from "@keelson/types";
import { type Command, Option } from "commander";
import type { Io } from "../io.ts";
import { askSecret } from "../terminal.ts";
import {
  command,
  durationMs,
  openDesk,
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
export async function makeToken(io: Io, desk: Desk, request: Omit<TokenRequest, "id" | "hash">): Promise<string> {
  const { id, secret } = newSecret();
  await patiently(io, () => desk.voter().call("token", { ...request, id, hash: hashOf(secret) }));
  const { authorities } = await desk.cluster();
  const { servers } = desk.profile.known;
  // A colleague probably reaches the cluster as this computer does.
  const given = isMachineRole(request.role) ? [] : serverEndpoints(desk.profile.known).filter(({ isGiven }) => isGiven);
  return formatToken({ id, secret, authority: authorities.issuing, servers: [...given, ...servers] });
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
export function peopleCommands(io: Io): Command[] {
  const token = command("token", "print a line for /etc/keelson/join.env, with which a machine joins")
    .option("--voter", "the machine gets a member of etcd, and the authority's key")
    .option("--name <name>", "host name that the machine must have")
    .option("--for <duration>", "validity (default: 1h)", durationMs)
    .option("--uses <n>", "number of machines that it admits (default: 1)", wholeNumber)
    .action(async (flags: { voter?: boolean; name?: string; for?: number; uses?: number }) => {
      const request = {
        role: flags.voter === true ? "voter" : "worker",
        name: flags.name,
        uses: flags.uses,
        forMs: flags.for ?? HOUR_MS,
      } as const;
      io.out(`KEELSON_JOIN=${await makeToken(io, await openDesk(io), request)}\n`);
    });
  const env = command("env", "print the variables with which upstream's etcdctl and fleetctl reach the cluster").action(
    async () => {
      const variables = Object.entries((await openDesk(io)).variables());
      io.out(variables.map(([name, value]) => `export ${name}='${value.replaceAll("'", "'\\''")}'\n`).join(""));
    },
  );
  return [tokenCommands(io).reduce((all, one) => all.addCommand(one), token), userCommand(io), loginCommand(io), env];
}

function tokenCommands(io: Io): Command[] {
  const list = command("list", "list the tokens of machines and people that can still be used")
    .addOption(outputOption())
    .action(async ({ output }: { output: string }) => {
      const { tokens, nowMs } = await (await openDesk(io)).cluster();
      if (output === "json") return printJson(io, tokens);
      const rows = tokens.map(({ id = "-", name = "*", role, uses = "-", endMs, by = "-" }) =>
        [id, name, role, uses, formatAge(endMs - nowMs), by].map(String),
      );
      printTable(io, [["ID", "FOR", "ROLE", "USES", "EXPIRES IN", "CREATED BY"], ...rows]);
    });
  const remove = withRemovalFlags(command("revoke <id>", "revoke a token, by its id or its whole line")).action(
    async (text: string, flags: RemovalFlags) => {
      const id = /keelson\d+\./.test(text) ? parseToken(text).id : text;
      if (await revoke(io, await openDesk(io), { type: "token", id }, flags)) io.out(`The token ${id} admits nobody\n`);
    },
  );
  return [list, remove];
}

function userCommand(io: Io): Command {
  const add = command("add <name>", "print a token with which a person logs in once")
    .addOption(
      new Option("--role <role>", "what the person may do").choices(["read", "operate", "admin"]).makeOptionMandatory(),
    )
    .option("--days <n>", "validity of each certificate, for programs that do not renew it (default: 7)", wholeNumber)
    .option("--for <duration>", "validity of the token (default: 24h)", durationMs)
    .action(
      async (name: string, { role, days, for: forMs = TOKEN_MS }: { role: Role; days?: number; for?: number }) => {
        io.out(`${await makeToken(io, await openDesk(io), { name: checkName(name), role, days, forMs })}\n`);
        io.err(`Give this line to ${name} as a file, for: osctl login FILE\n`);
      },
    );
  const remove = withRemovalFlags(
    command("remove <name>", "revoke the keys and unused tokens of a person; open connections end"),
  )
    .option("--key <id>", "only this key, as osctl user list shows it")
    .action(async (name: string, flags: RemovalFlags & { readonly key?: string }) => {
      if (await revoke(io, await openDesk(io), { type: "user", name, key: flags.key }, flags))
        io.out(`${flags.key === undefined ? name : `The key ${flags.key} of ${name}`} is removed\n`);
    });
  const list = command("list", "list the people and their keys")
    .addOption(outputOption())
    .action(async ({ output }: { output: string }) => {
      const desk = await openDesk(io);
      const { users } = await desk.cluster();
      const noteOn = (key: string) => (key === keyIdOf(desk.profile.key) ? "this computer" : "");
      if (output === "json") printJson(io, users);
      else
        printTable(io, [
          ["USER", "ROLE", "KEY", "ADMITTED BY", "NOTE"],
          ...users.map(({ name, role, key, by }) => [name, role, key.slice(0, 8), by, noteOn(key)]),
        ]);
    });
  return command("user", "admit, list and remove people").addCommand(add).addCommand(remove).addCommand(list);
}

interface LoginFlags {
  readonly recovery?: string;
  readonly server?: string;
  readonly passphraseFile?: string;
  readonly user: string;
}

function loginCommand(io: Io): Command {
  return command(
    "login [file]",
    "make a key for this computer, and have it admitted by the token in a file (- for the standard input)",
  )
    .option("--recovery <file>", "become an admin by the recovery file instead")
    .option("--server <addresses>", "with --recovery: addresses of voters, with commas between them")
    .option("--passphrase-file <file>", "with --recovery: its passphrase (default: ask)")
    .option("--user <name>", "with --recovery: your name in the cluster", ownName())
    .action(async (file: string | undefined, flags: LoginFlags) => {
      if ((file === undefined) === (flags.recovery === undefined))
        throw new FlagError("name the file with your token, or --recovery FILE");
      if (/^keelson\d+\./.test(file ?? ""))
        throw new FlagError(
          "other users can see a command line: put the token into a file, or pipe it to osctl login -",
        );
      const profile =
        file === undefined
          ? await recover(io, flags)
          : await logInByToken(process.env, parseToken(await readText(file)), io.signal);
      const who = identityOf(new X509Certificate(profile.certificate));
      await completeLogin(io, profile, who?.name);
      io.out(
        `You are ${who?.name}, with the role ${who?.role}. For fleetctl, etcdctl and locksmithctl:\n  export KEELSON_PROFILE=${basename(profile.directory)}\n`,
      );
    });
}

/** Makes the given addresses usable for all tools, and tells the user of other keys with the same name, one of which may be lost. */
async function completeLogin(io: Io, profile: Profile, name: string | undefined): Promise<void> {
  const desk = new Desk(profile, io.signal);
  const info = await desk.cluster().catch((error: unknown) => {
    if (!isPassing(error)) io.err(`osctl: ${formatErrorChain(error)}\n`);
  });
  if (info !== undefined) await desk.addAliases();
  for (const { key } of info?.users.filter((one) => one.name === name && one.key !== keyIdOf(profile.key)) ?? [])
    io.err(`${name} has another key. If it is lost: osctl user remove ${name} --key=${key.slice(0, 8)}\n`);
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
