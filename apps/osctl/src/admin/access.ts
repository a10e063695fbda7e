import { fchmodSync, fstatSync } from "node:fs";
import { type AdminClient, redeemToken, runLogin, serverEndpoints, type TokenRequest } from "@keelson/admin-client";
import { addLoginFlags, FlagError, formatAge, type LoginFlags, readLogin } from "@keelson/cli";
import {
  checkName,
  formatToken,
  hashOf,
  isMachineRole,
  keyIdOf,
  newSecret,
  parseToken,
  type Role,
  toReleased,
} from "@keelson/trust";
import { type Command, Option } from "commander";
import { ACCESS_HELP } from "../help/access.ts";
import type { Io } from "../io.ts";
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

function loginCommand(io: Io): Command {
  return addLoginFlags(command("login [file]", ACCESS_HELP.login)).action(
    async (file: string | undefined, flags: LoginFlags) => {
      // A copy of all of `io` would look for the repository, which an installed osctl does not have.
      const named = { out: io.out.bind(io), err: io.err.bind(io), signal: io.signal, program: "osctl" };
      await runLogin(named, process.env, await readLogin(named, file, flags));
    },
  );
}
