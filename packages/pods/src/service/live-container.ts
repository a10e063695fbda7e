// What crun has recorded about a running container.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import * as z from "zod";

const Status = z.object({ pid: z.int().positive() });
const Config = z.object({
  process: z.object({ env: z.array(z.string()).default([]), user: z.object({ uid: z.int(), gid: z.int() }) }),
});

export interface LiveContainer {
  readonly pid: number;
  readonly user: { readonly uid: number; readonly gid: number };
  /** This includes secrets. */
  readonly env: readonly string[];
}

export async function readLiveContainer(runDirectory: string, id: string): Promise<LiveContainer> {
  const read = async (name: string): Promise<unknown> =>
    JSON.parse(await readFile(join(runDirectory, "crun", id, name), "utf8"));
  return { ...Status.parse(await read("status")), ...Config.parse(await read("config.json")).process };
}

/** Returns the variables of a command on a terminal. As under Docker, `TERM` is xterm unless the container has another value. */
export async function addTerm(runDirectory: string, id: string, given: readonly string[] | undefined) {
  const env = given ?? (await readLiveContainer(runDirectory, id)).env;
  return env.some((one) => /^TERM=./.test(one)) ? given : [...env.filter((one) => one !== "TERM="), "TERM=xterm"];
}
