// Runs a command as a part of a service. Its words and variables may contain passwords, so they are passed in a file or on standard input.
import { readFile, readlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { run } from "@keelson/host/command";
import { listOptional, readOptional } from "@keelson/host/optional";
import { parseJsonObject } from "@keelson/types";
import * as z from "zod";
import { isWithin } from "../core/paths.ts";
import { readCgroup, showUnits } from "../worker/units.ts";

const CRUN_STATE = "/run/rkt/crun";
const CrunStatus = z.object({ pid: z.int(), bundle: z.string() });
const CrunConfig = z.object({
  process: z.looseObject({ env: z.array(z.string()), user: z.looseObject({ uid: z.int(), gid: z.int() }) }),
});

/** How to start a command in a running service. */
export interface Entry {
  /** A process that sees the files which the command will see. */
  readonly pid: number;
  readonly isContainer: boolean;
  readonly user: { readonly uid: number; readonly gid: number };
  readonly argv: readonly string[];
  readonly input: string;
}

/** Prepares a command in the container of a unit, or beside its main process. Returns undefined if the unit does not run. */
export async function prepareEntry(
  unit: string,
  words: readonly string[],
  variable: string,
  directory: string,
): Promise<Entry | undefined> {
  const [shown] = await showUnits([unit]);
  if (!shown?.mainPid || shown.cgroup === "") return undefined;
  for (const id of await listOptional(CRUN_STATE)) {
    const status = CrunStatus.safeParse(
      parseJsonObject((await readOptional(join(CRUN_STATE, id, "status"))) ?? ""),
    ).data;
    if (status === undefined || !isWithin(readCgroup(status.pid), shown.cgroup)) continue;
    const { process: app } = CrunConfig.parse(JSON.parse(await readFile(join(CRUN_STATE, id, "config.json"), "utf8")));
    const file = join(directory, "backup-command.json");
    const text = JSON.stringify({ ...app, terminal: false, args: words, env: [...app.env, variable] });
    // JavaScript rounds the number that stands for an unlimited resource.
    await writeFile(file, text.replaceAll(/("(?:soft|hard)"):18446744073709552000/g, "$1:18446744073709551615"), {
      mode: 0o600,
    });
    const argv = ["/usr/lib/rkt/rt-enter", "", status.bundle, `--process=${file}`, id];
    return { pid: status.pid, isContainer: true, user: app.user, argv, input: "" };
  }
  // The command of a container must never run on the machine, as it would while the container is starting.
  const { stdout } = await run(["systemctl", "show", "--value", "--property=ExecStart", "--", unit]);
  if (/\/rt-exec |\brkt (?:\S+ )*?run/.test(stdout)) return undefined;
  return await enterProcess(shown.mainPid, words, variable);
}

async function enterProcess(pid: number, words: readonly string[], variable: string): Promise<Entry> {
  const status = await readFile(`/proc/${pid}/status`, "utf8");
  const read = (name: string) => new RegExp(`^${name}:(.*)$`, "m").exec(status)?.[1]?.match(/\w+/g) ?? [];
  const [uid, gid, groups] = [Number(read("Uid")[0]), Number(read("Gid")[0]), read("Groups")];
  const variables = (await readFile(`/proc/${pid}/environ`, "utf8"))
    .split("\0")
    .filter((one) => /^[A-Za-z_]\w*=/.test(one));
  const quote = (list: readonly string[]) => list.map((word) => `'${word.replaceAll("'", "'\\''")}'`).join(" ");
  // The service controls its variables, so only a shell that already runs as its user reads them.
  const input = `unset HOME USER LOGNAME; export ${quote([...variables, variable])}
cd ${quote([await readlink(`/proc/${pid}/cwd`)])} && exec ${quote(words)} </dev/null\n`;
  const enter = ["nsenter", `--target=${pid}`, "--mount", "--net", "--uts", "--ipc", "--"];
  const become = [
    "setpriv",
    `--reuid=${uid}`,
    `--regid=${gid}`,
    groups.length === 0 ? "--clear-groups" : `--groups=${groups.join()}`,
  ];
  // A service with a user namespace could have mounted its own setpriv, so nsenter has to change the user, which drops further groups.
  const hasOwnUsers = (await readlink(`/proc/${pid}/ns/user`)) !== (await readlink("/proc/self/ns/user"));
  const argv = hasOwnUsers ? enter.toSpliced(1, 0, `--setuid=${uid}`, `--setgid=${gid}`) : [...enter, ...become];
  return { pid, isContainer: false, user: { uid, gid }, argv: [...argv, "sh"], input };
}
