import { createReadStream } from "node:fs";
import type { AdminClient } from "@keelson/admin-client";
import { say, until, untilReady } from "../admin/common.ts";
import { copyOutput, prefixed } from "../admin/exec.ts";
import type { Io } from "../io.ts";

/** Replaces the data of a new cluster, whose only machine is `name`, with a snapshot. */
export async function restoreSnapshot(
  io: Io,
  client: AdminClient,
  name: string,
  snapshot: string,
  shownAs: string = snapshot,
): Promise<void> {
  await untilReady(io, client, name);
  const connection = client.server();
  const { startId } = await connection.call("status", {});
  await copyOutput(connection.stream("restore", {}, createReadStream(snapshot)), prefixed(io, name));
  await until(io, async () => {
    const status = await connection.call("status", {});
    return status.startId === startId ? `${name}: fleetd is stopping` : status.problem && `${name}: ${status.problem}`;
  });
  say(io, `${name} has the data of ${shownAs}`);
}
