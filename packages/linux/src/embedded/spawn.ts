import { type ChildProcess, spawn } from "node:child_process";
import {
  closeSync,
  constants,
  mkdirSync,
  openSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
} from "node:fs";
import { homedir, userInfo } from "node:os";
import { delimiter, join } from "node:path";
import { findOnPath } from "@keelson/host/search-path";
import { type ExecCommand, expandVariables, parseEnvironmentFile, UnitSyntaxError } from "@keelson/unit";
import { EXIT_EXEC } from "../core/exit.ts";
import type { Output, ServiceConfig } from "../core/service-config.ts";

/** Exit status of a command whose working directory is missing. Source: systemd.exec(5), EXIT_CHDIR. */
const EXIT_CHDIR = 200;

/** A command that could not be started. Without a code, its environment could not be prepared. */
export interface SpawnFailure {
  readonly code?: number;
  readonly reason: string;
}

/** Parameters of a command in addition to the unit's settings. */
export interface SpawnContext {
  /** Prefix of PATH. */
  readonly binDirectory: string;
  /** Gets the credentials of the unit. */
  readonly credentialsDirectory: string;
  readonly hostEnvironment: Readonly<Record<string, string | undefined>>;
  /** Variables such as INVOCATION_ID, MAINPID and SERVICE_RESULT. */
  readonly variables: Readonly<Record<string, string>>;
}

/** Starts a command in its own session, with pipes to the journal. */
export function spawnCommand(
  config: ServiceConfig,
  command: ExecCommand,
  context: SpawnContext,
): ChildProcess | SpawnFailure {
  let environment: Map<string, string>;
  try {
    environment = buildEnvironment(config, context);
    if (config.credentials.length > 0) environment.set("CREDENTIALS_DIRECTORY", linkCredentials(config, context));
  } catch (error) {
    return { reason: error instanceof Error ? error.message : String(error) };
  }
  const cwd = config.workingDirectory;
  const hasCwd = cwd !== undefined && isDirectory(cwd.path);
  if (cwd !== undefined && !hasCwd && !cwd.optional)
    return { code: EXIT_CHDIR, reason: `the working directory ${cwd.path} does not exist or is not accessible` };
  const path = findOnPath(command.path, environment.get("PATH") ?? "");
  if (path === undefined)
    return { code: EXIT_EXEC, reason: `the program ${command.path} does not exist or is not executable` };

  const opened: number[] = [];
  try {
    const [stdout, stderr] = openOutputs(config, opened);
    const child = spawn(path, command.literal ? [...command.args] : expandVariables(command.args, environment), {
      argv0: command.argv0 ?? command.path,
      cwd: hasCwd ? cwd.path : "/",
      env: Object.fromEntries(environment),
      stdio: ["ignore", stdout, stderr],
      detached: true, // its own session: it can be killed as a whole, and gets no signals from the terminal
    });
    child.on("error", () => {}); // the missing pid reports it
    if (child.pid === undefined) return { code: EXIT_EXEC, reason: `the program ${path} could not be executed` };
    return child;
  } catch (error) {
    return { reason: error instanceof Error ? error.message : String(error) };
  } finally {
    for (const fd of opened) closeSync(fd);
  }
}

/** Merges the variables in ascending precedence: the manager's, PassEnvironment=, Environment=, EnvironmentFile=, and those of the invocation. */
function buildEnvironment(config: ServiceConfig, context: SpawnContext): Map<string, string> {
  const host = context.hostEnvironment;
  const environment = new Map<string, string>([
    ["PATH", `${context.binDirectory}${delimiter}${host["PATH"] ?? "/usr/local/bin:/usr/bin:/bin"}`],
    ["HOME", homedir()],
    ["LANG", host["LANG"] ?? "C.UTF-8"],
    ["SHELL", "/bin/sh"],
  ]);
  const user = userName();
  if (user !== undefined) environment.set("USER", user).set("LOGNAME", user);
  for (const name of config.passEnvironment) {
    const value = host[name];
    if (value !== undefined) environment.set(name, value);
  }
  for (const [name, value] of config.environment) environment.set(name, value);
  for (const file of config.environmentFiles) {
    for (const [name, value] of readEnvironmentFile(file.path, file.optional)) environment.set(name, value);
  }
  for (const entry of config.unsetEnvironment) {
    const equals = entry.indexOf("=");
    if (equals === -1) environment.delete(entry);
    else if (environment.get(entry.slice(0, equals)) === entry.slice(equals + 1))
      environment.delete(entry.slice(0, equals));
  }
  for (const [name, value] of Object.entries(context.variables)) environment.set(name, value);
  return environment;
}

/** Units run as the manager's user, so links to the files suffice. Returns their directory. */
function linkCredentials({ credentials }: ServiceConfig, { credentialsDirectory }: SpawnContext): string {
  mkdirSync(credentialsDirectory, { recursive: true, mode: 0o700 });
  for (const { id, path } of credentials) {
    const link = join(credentialsDirectory, id);
    rmSync(`${link}:new`, { force: true });
    symlinkSync(realpathSync(path), `${link}:new`);
    renameSync(`${link}:new`, link);
  }
  return credentialsDirectory;
}

function readEnvironmentFile(path: string, optional: boolean): (readonly [string, string])[] {
  let text: string;
  try {
    text = new TextDecoder("utf-8", { fatal: true }).decode(readFileSync(path));
  } catch (error) {
    if (optional) return [];
    throw new Error(`the environment file ${path} cannot be read: ${(error as Error).message}`, { cause: error });
  }
  try {
    return parseEnvironmentFile(text);
  } catch (error) {
    if (!(error instanceof UnitSyntaxError)) throw error;
    throw new Error(`the environment file ${path} is not valid: ${error.message}`, { cause: error });
  }
}

type Stdio = "pipe" | "ignore" | number;

function openOutputs(config: ServiceConfig, opened: number[]): [Stdio, Stdio] {
  const open = (output: Output): Stdio => {
    if (output.to === "journal") return "pipe";
    if (!("path" in output)) return "ignore";
    const flags = { file: constants.O_WRONLY | constants.O_CREAT, append: "a", truncate: "w" }[output.to];
    const fd = openSync(output.path, flags, 0o644);
    opened.push(fd);
    return fd;
  };
  const { standardOutput: out, standardError: err } = config;
  const stdout = open(out);
  const same = "path" in out && "path" in err && out.path === err.path;
  return [stdout, same ? stdout : open(err)];
}

function isDirectory(path: string): boolean {
  try {
    return statSync(path).isDirectory();
  } catch {
    return false;
  }
}

function userName(): string | undefined {
  try {
    return userInfo().username;
  } catch {
    return undefined; // a numeric user without an entry
  }
}
