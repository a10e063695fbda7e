import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync } from "node:fs";
import { readlink } from "node:fs/promises";
import { run } from "@keelson/host/command";
import type { Pty, TerminalSize } from "@keelson/linux/terminal";
import { SCRIPTS } from "../core/layout.ts";
import { StateError } from "../errors.ts";
import { ENVIRONMENT } from "./context.ts";

/** Passes the terminal of the container in `directory` to processes in its sandbox, and closes it here. @throws StateError */
export async function handOverTerminal(directory: string, { master, slave }: Pty): Promise<void> {
  try {
    const child = spawn(`${SCRIPTS}/terminal`, [directory], {
      env: ENVIRONMENT,
      stdio: ["ignore", "ignore", "ignore", master, slave],
    });
    const [code] = (await once(child, "exit")) as [number | null];
    if (code !== 0) throw new StateError(`${SCRIPTS}/terminal failed with exit code ${code}`);
  } finally {
    closeSync(master);
    closeSync(slave);
  }
}

/** Changes the size of the terminal that is the input of a process. */
export async function resizeTerminal(pid: number | undefined, { width, height }: TerminalSize): Promise<void> {
  const path = `/proc/${pid}/fd/0`;
  if (!/^\/dev\/pts\/\d+$/.test(await readlink(path).catch(() => ""))) return;
  await run(["stty", `--file=${path}`, "rows", String(height), "columns", String(width)], {
    env: ENVIRONMENT,
    check: false,
  });
}
