// The terminals of containers. crun can copy their output itself, but drops what it has not read when the program exits.
export { hasTerminalCalls, type TerminalSize } from "./calls.ts";
export { ConsoleSocket, type Pty } from "./console-socket.ts";
export { lendTerminal } from "./lend.ts";
export { TerminalStream } from "./stream.ts";
