import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { createServer, type Socket } from "node:net";
import { dirname, join } from "node:path";
import { listenOnSocket } from "@keelson/host/socket";
import {
  checkStore,
  findIncoming,
  readIncomingState,
  resetIncoming,
  sealIncoming,
  writeIncomingState,
} from "../files/layout.ts";
import { whileRoom } from "../files/room.ts";
import { syncFileSystems } from "../files/tools.ts";
import { type Receipt, RSYNC_SOCKET } from "../worker/job.ts";
import type { Work } from "../worker/work.ts";

/** Takes one step of a move on its target. */
export async function receiveStep({ volume, step }: Receipt, work: Work): Promise<void> {
  const state = await readIncomingState(volume, work);
  if (state === "installing" || (state !== undefined && step === "copy"))
    throw new Error("the copy is already complete");
  const directory = dirname(findIncoming(volume, work));
  await checkStore(directory);
  switch (step) {
    case "reset":
      await resetIncoming(volume, work);
      return;
    case "copy":
      return await whileRoom(directory, work.signal, (signal) => runDaemon(directory, { ...work, signal }));
    case "sync":
      return await syncFileSystems([directory], work.signal);
    case "seal":
      return await sealIncoming(volume, work);
    case "skip":
      return await writeIncomingState(volume, work, "absent");
  }
}

/** Runs an rsync daemon for one connection. It is confined to `directory` by a chroot, and lets nobody read. */
async function runDaemon(directory: string, { runtimeDirectory, signal, report }: Work): Promise<void> {
  const config = join(runtimeDirectory, "rsyncd.conf");
  const log = join(runtimeDirectory, "rsyncd.log");
  // The path is a variable, since the file has no way to quote it.
  const settings = [
    "path = %INCOMING%",
    "use chroot = yes",
    "uid = 0",
    "gid = 0",
    "numeric ids = yes",
    "munge symlinks = no",
    "read only = no",
    "write only = yes",
  ];
  await writeFile(config, [`log file = ${log}`, "reverse lookup = no", "[incoming]", ...settings, ""].join("\n"));
  await writeFile(log, "");
  using stack = new DisposableStack();
  const server = stack.adopt(createServer({ pauseOnConnect: true }), (one) => one.close());
  await listenOnSocket(server, join(runtimeDirectory, RSYNC_SOCKET));
  report({ activity: "receiving" });
  const [socket] = (await once(server, "connection", { signal })) as [Socket];
  // All of the daemon's processes inherit descriptor 3, so `close` means that none of them can write any more.
  // After an abort the job fails, and systemd kills them with the worker.
  const daemon = spawn("rsync", ["--server", "--daemon", `--config=${config}`, "."], {
    stdio: [socket, socket, "ignore", "pipe"],
    env: { ...process.env, INCOMING: directory },
    signal,
  });
  socket.destroy();
  await once(daemon, "close");
  // The sender gets rsync's other errors. After a failed write, the connection may close before the reason arrives.
  const [reason] = /No space left on device|Disk quota exceeded/.exec(await readFile(log, "utf8")) ?? [];
  if (reason !== undefined) throw new Error(reason);
}
