// Both ends of a command that runs on another machine, with pipes or with a terminal.
import { once } from "node:events";
import { PassThrough } from "node:stream";
import { parseJsonObject } from "@keelson/types";
import { run } from "./command.ts";
import type { OutputPart } from "./stream-command.ts";

/** A message from the client: input in base64, or the new size of its terminal. */
export interface SessionInput {
  readonly stdin?: string;
  readonly size?: readonly [rows: number, columns: number];
}

/** The client's terminal. Without `term`, which is its `$TERM`, the command gets pipes. */
export interface SessionTerminal extends Pick<SessionInput, "size"> {
  readonly term?: string;
}

/** A message to the client: output in base64, or at last the exit code. */
export interface SessionOutput {
  readonly stdout?: string;
  readonly stderr?: string;
  readonly exitCode?: number;
}

type Argv = readonly [string, ...string[]];

/** Runs a command with `start`, and yields its output. `lines` are the client's messages as JSON. */
export async function* serveSession(
  argv: Argv,
  { term, size }: SessionTerminal,
  lines: AsyncIterable<string>,
  start: (argv: Argv, input: AsyncIterable<Uint8Array>) => AsyncIterable<OutputPart>,
): AsyncGenerator<OutputPart> {
  // Input waits for the terminal's name, which its echo would precede.
  const terminal = Promise.withResolvers<string>();
  async function* input() {
    const device = term === undefined ? undefined : await terminal.promise;
    for await (const line of lines) {
      const next: SessionInput = parseJsonObject(line) ?? {};
      if (typeof next.stdin === "string") yield Buffer.from(next.stdin, "base64");
      else if (device !== undefined) await run(["stty", "-F", device, ...sizeWords(next.size)], { check: false });
    }
  }
  let head = term === undefined ? undefined : Buffer.alloc(0);
  for await (const part of start(term === undefined ? argv : onTerminal(argv, term, size), input())) {
    if ("exitCode" in part || head === undefined || part.isError) yield part;
    else {
      head = Buffer.concat([head, part.bytes]);
      const end = head.indexOf("\n") + 1;
      if (end === 0) continue;
      terminal.resolve(head.subarray(0, end).toString().trim());
      yield { bytes: head.subarray(end), isError: false };
      head = undefined;
    }
  }
}

/**
 * Connects local streams to the command that `start` requests. Returns its exit code, or undefined if the output ends without one.
 * By default, the command gets a terminal if standard input and output are terminals.
 */
export async function attachSession(
  { stdin, stdout, stderr }: Pick<NodeJS.Process, "stdin" | "stdout" | "stderr">,
  options: { readonly hasTerminal: boolean | undefined; readonly term: string | undefined },
  start: (terminal: SessionTerminal, input: AsyncIterable<SessionInput>) => AsyncIterable<SessionOutput>,
): Promise<number | undefined> {
  const { hasTerminal = stdin.isTTY && stdout.isTTY, term = "xterm" } = options;
  const input = new PassThrough({ objectMode: true });
  const size = () => (stdout.isTTY ? ([stdout.rows, stdout.columns] as const) : undefined);
  if (hasTerminal) stdout.on("resize", () => input.writable && input.write({ size: size() }));
  if (hasTerminal && stdin.isTTY) stdin.setRawMode(true);
  stdin
    .map((bytes: Buffer) => ({ stdin: bytes.toString("base64") }))
    .on("error", () => input.end())
    .pipe(input);
  try {
    for await (const output of start(hasTerminal ? { term, size: size() } : {}, input)) {
      if (output.exitCode !== undefined) return output.exitCode;
      const [stream, text = ""] = output.stderr === undefined ? [stdout, output.stdout] : [stderr, output.stderr];
      if (!stream.write(Buffer.from(text, "base64"))) await once(stream, "drain");
    }
    return undefined;
  } finally {
    if (stdin.isRaw) stdin.setRawMode(false);
    stdin.destroy();
  }
}

/** Returns a command that runs another one on a new terminal, and first prints the name of that. */
function onTerminal(argv: readonly string[], term: string, size: SessionInput["size"]): readonly [string, ...string[]] {
  const words = argv.map((word) => `'${word.replaceAll("'", "'\\''")}'`);
  return [
    "env",
    "SHELL=/bin/sh",
    `TERM=${term}`,
    "script",
    "--quiet",
    "--return",
    "--command",
    `stty ${sizeWords(size).join(" ")}; tty; exec ${words.join(" ")}`,
    "/dev/null",
  ];
}

const sizeWords = (size: SessionInput["size"]): string[] => [
  "rows",
  String(Number(size?.[0]) & 0xffff || 24),
  "columns",
  String(Number(size?.[1]) & 0xffff || 80),
];
