// Finds the containers of Docker, Podman and containerd that write to a directory. It asks the kernel, so it needs no access to their sockets.
import { readdir, readFile, realpath } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { parseMountTable } from "@keelson/host/proc";
import { parseJsonObject } from "@keelson/types";
import { isWritableIn } from "./core/mounts.ts";

/** These engines name the control group of a container after its id. */
const findContainerId = (cgroups: string): string | undefined => cgroups.match(/\b[0-9a-f]{64}\b/g)?.at(-1);

/** A process can exit at any moment, and Docker may keep its files elsewhere. */
const readIfPossible = (path: string): Promise<string> => readFile(path, "utf8").catch(() => "");

/** Resolves the links in as much of a path as this process can see. fleetd's sandbox hides the contents of /home, for example. */
const resolveLinks = (path: string): Promise<string> =>
  realpath(path).catch(async () =>
    dirname(path) === path ? path : join(await resolveLinks(dirname(path)), basename(path)),
  );

/**
 * Returns the running containers of other engines that can write to a path of this machine. Each has its name if Docker's files reveal it, and
 * otherwise its short id. The engines' commands accept both.
 *
 * @param root the directory that contains the machine's /proc and /var
 */
export async function findForeignWriters(path: string, root = "/"): Promise<string[]> {
  const read = (pid: string, name: string) => readIfPossible(join(root, "proc", pid, name));
  const machine = parseMountTable(await read("1", "mountinfo"));
  // The machine itself may be a container.
  const ownId = findContainerId(await read("1", "cgroup"));
  const resolved = await resolveLinks(path);
  const [seen, writers] = [new Set<string>(), new Set<string>()];
  for (const pid of (await readdir(join(root, "proc"))).filter((name) => /^\d+$/.test(name))) {
    const cgroups = await read(pid, "cgroup");
    const id = findContainerId(cgroups);
    if (id === undefined || id === ownId || seen.has(cgroups)) continue;
    const mounts = parseMountTable(await read(pid, "mountinfo"));
    if (mounts.length > 0) seen.add(cgroups);
    if (isWritableIn(resolved, machine, mounts)) writers.add(id);
  }
  return await Promise.all([...writers].map((id) => nameContainer(id, root)));
}

async function nameContainer(id: string, root: string): Promise<string> {
  const config = await readIfPossible(join(root, "var/lib/docker/containers", id, "config.v2.json"));
  const name = parseJsonObject(config)?.["Name"];
  return typeof name === "string" ? basename(name) : id.slice(0, 12);
}
