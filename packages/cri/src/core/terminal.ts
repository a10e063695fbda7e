import { quote } from "@keelson/pods/sandbox";
import { parseJsonObject } from "@keelson/types";

/** Size of a terminal in characters. */
export interface TerminalSize {
  readonly width: number;
  readonly height: number;
}

/** Returns a command that runs another one on a terminal. crun needs one to give a container its own. */
export function withTerminal(command: readonly string[]): [string, ...string[]] {
  const line = `stty raw -echo; exec ${command.map(quote).join(" ")}`;
  return [
    "env",
    "SHELL=/bin/sh",
    "script",
    "--quiet",
    "--return",
    "--flush",
    "--echo=never",
    "--command",
    line,
    "/dev/null",
  ];
}

/** Parses a message of the stream `resize`, such as `{"Width":80,"Height":24}`. Returns undefined for anything else. */
export function parseSize(line: string): TerminalSize | undefined {
  const { Width: width, Height: height } = parseJsonObject(line) ?? {};
  const isSize = (value: unknown): value is number =>
    Number.isInteger(value) && Number(value) > 0 && Number(value) < 65_536;
  return isSize(width) && isSize(height) ? { width, height } : undefined;
}
