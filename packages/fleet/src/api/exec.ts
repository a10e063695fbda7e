import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { Readable } from "node:stream";
import { serveSession } from "@keelson/host/exec-session";
import { linesOf } from "@keelson/host/lines";
import { outputAsRoot, outputOf } from "@keelson/host/stream-command";
import { parseJsonObject } from "@keelson/types";
import { parseOptions, startCommands } from "@keelson/unit";
import { ApiError } from "../errors.ts";
import { aborted } from "../time.ts";
import type { ApiContext } from "./context.ts";
import type { ExecInput, ExecOutput } from "./entities.ts";
import { type ApiRequest, requireJson } from "./http.ts";
import { forward, ownerOf } from "./owner.ts";

/** Gives a command the variables and the directory of the process `$0`. They stay out of the process list. */
const LIKE_PROCESS = `while IFS= read -rd '' v; do export "$v" 2>/dev/null; done <"/proc/$0/environ"; cd -P "/proc/$0/cwd" && exec "$@"`;
/** Interval of empty lines, by which a connection to a client that has vanished fails. */
const HEARTBEAT_MS = 20_000;
const DETAIL_LENGTH_MAX = 4_096;

/** What a session runs, and the rest of the client's lines. */
interface Command {
  readonly argv: readonly [string, ...string[]];
  readonly lines: AsyncIterable<string>;
}

export const isWord = (word: unknown): boolean => typeof word === "string" && !word.includes("\0");

/** `POST /units/<n>/exec`: runs a command in the container of a unit, or beside its main process. */
export function execInUnit(context: ApiContext, request: ApiRequest, name: string): Promise<void> {
  return serveCommand(context, request, name, async ({ argv, user }, lines) => {
    if (!Array.isArray(argv) || argv.length === 0 || ![...argv, user ?? ""].every(isWord))
      throw new ApiError(400, "the first line needs argv, a list of texts");
    return { argv: [...(await enteringCommand(context, name, user)), ...argv], lines };
  });
}

/** Runs the command that `choose` finds for the first line, on the machine of a unit. Request and response are lines of JSON. */
export async function serveCommand(
  context: ApiContext,
  request: ApiRequest,
  name: string,
  choose: (first: ExecInput, lines: AsyncIterable<string>) => Promise<Command>,
): Promise<void> {
  const { raw, response, signal } = request;
  requireJson(raw);
  // The command may end before its input does.
  response.setHeader("Connection", "close");
  const machineId = ownerOf(context, request, name);
  const all = linesOf(raw.iterator({ destroyOnReturn: false }))[Symbol.asyncIterator]();
  const first: ExecInput = parseJsonObject(String((await all.next()).value)) ?? {};
  // The machine that the user has called knows who that is, so it logs the call even if it passes it on.
  request.audit?.(describeCall(first));
  if (machineId !== context.machineId) {
    // It fails only if the client is gone, and then the request's signal ends the call.
    const body = Readable.from(joinLines(first, all), { objectMode: false }).on("error", () => {});
    return await forward(context, request, machineId, body);
  }
  if (!isWord(first.term ?? "")) throw new ApiError(400, "term must be a text");
  const { argv, lines } = await choose(first, all);
  const output = serveSession(argv, first, lines, (command, input) =>
    context.manager.isSystem === true
      ? outputAsRoot(`command in ${name}`, command, { input, signal })
      : outputOf(command, { input, signal }),
  );
  const send = async (line: ExecOutput) =>
    response.write(`${JSON.stringify(line)}\n`) || (await once(response, "drain", { signal }));
  response.writeHead(200, { "Content-Type": "application/x-ndjson" }).flushHeaders();
  using _ = setInterval(() => response.write("{}\n"), HEARTBEAT_MS);
  try {
    for await (const part of output)
      await send("exitCode" in part ? part : { [part.isError ? "stderr" : "stdout"]: part.bytes.toString("base64") });
  } catch (error) {
    if (!signal.aborted) throw error;
  }
  // The client closes the connection. A close with unread input would be a reset, which may discard the last output.
  using _limit = setTimeout(() => response.end(), HEARTBEAT_MS);
  await aborted(signal);
}

/** Returns what the audit log says about a call. The arguments of a program may contain a password. */
function describeCall({ argv, files, ports }: ExecInput): Record<string, unknown> {
  const details = {
    program: argv?.[0],
    direction: files?.direction,
    path: files?.path,
    file: files?.name,
    ports: Array.isArray(ports) ? ports.filter(Number.isInteger).join() : undefined,
  };
  // Nothing has checked the request yet.
  const texts = Object.entries(details).filter((entry): entry is [string, string] => typeof entry[1] === "string");
  return Object.fromEntries(texts.map(([name, value]) => [name, value.slice(0, DETAIL_LENGTH_MAX)]));
}

async function* joinLines(first: ExecInput, rest: AsyncIterable<string>): AsyncGenerator<string> {
  yield `${JSON.stringify(first)}\n`;
  for await (const line of rest) yield `${line}\n`;
}

/** Returns the main process of a unit on this machine, and the name of its pod if it is a container. @throws ApiError */
export async function findRunning(
  { manager }: ApiContext,
  name: string,
): Promise<{ readonly mainPid: number; readonly pod: string | undefined }> {
  const { mainPid } = await manager.status(name);
  if (mainPid === undefined) throw new ApiError(409, `${name} is not running (see: fleetctl status ${name})`);
  const isContainer = startCommands(parseOptions((await manager.content(name)) ?? "")).some(
    ({ program }) => program === "rt-exec" || program === "rt-attach",
  );
  return { mainPid, pod: isContainer ? name.replace(/\.service$/, "") : undefined };
}

/** Returns the words that run a command as a part of a unit. @throws ApiError */
async function enteringCommand(
  context: ApiContext,
  name: string,
  user: string | undefined,
): Promise<[string, ...string[]]> {
  const { mainPid, pod } = await findRunning(context, name);
  if (pod !== undefined) return ["rkt", "exec", ...(user === undefined ? [] : [`--user=${user}`]), pod];
  if (user !== undefined) throw new ApiError(400, `${name} has no container, so a command runs as its user`);
  const like = ["bash", "--norc", "-c", LIKE_PROCESS, String(mainPid)] as const;
  if (context.manager.isSystem !== true) return [...like];
  const [, uid, gid] = /^Uid:\s+(\d+).*\nGid:\s+(\d+)/m.exec(await readFile(`/proc/${mainPid}/status`, "utf8")) ?? [];
  // As the unit's user first, since the unit controls its variables.
  return [
    "nsenter",
    `--target=${mainPid}`,
    "--mount",
    "--net",
    "--uts",
    "--ipc",
    `--setuid=${uid}`,
    `--setgid=${gid}`,
    "--",
    ...like,
  ];
}
