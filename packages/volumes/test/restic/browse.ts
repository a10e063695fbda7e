import { once } from "node:events";
import { mkdtempDisposable } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { ALL_RIGHTS } from "@keelson/fleet";
import { FleetClient } from "@keelson/fleet/client";
import { AWAITING_CLIENT, type FileRequest, type SessionMessage, type Task, type Tasks } from "../../src/core/index.ts";
import { joinSession } from "../../src/session/client.ts";
import { relaySession } from "../../src/session/serve.ts";
import type { ResticLab } from "./lab.ts";

/** Runs `browse` or `browse-copy`, and yields what a client gets through fleetd's relay until the task ends. */
export async function* browse(
  lab: ResticLab,
  task: Tasks["browse"] | Tasks["browse-copy"],
  request: FileRequest,
): AsyncGenerator<SessionMessage> {
  await using runtime = await mkdtempDisposable(lab.dir.join("session-"));
  const [runtimeDirectory, ready] = [runtime.path, Promise.withResolvers<void>()];
  await using fleetd = createServer((raw, response) => {
    const gone = new AbortController();
    response.on("close", () => gone.abort());
    const call = {
      method: "POST",
      query: new URLSearchParams(),
      raw,
      response,
      signal: gone.signal,
      rights: ALL_RIGHTS,
    };
    void relaySession({ request: call, runtimeDirectory });
  });
  await once(fleetd.listen(0, "127.0.0.1"), "listening");
  const report = ({ activity }: { activity: string }) => activity === AWAITING_CLIENT && ready.resolve();
  const typed: Task = "copy" in task ? { type: "browse-copy", ...task } : { type: "browse", ...task };
  const running = lab.run("server", typed, { runtimeDirectory, report });
  await Promise.race([ready.promise, running]);
  const client = new FleetClient({ endpoint: `http://127.0.0.1:${(fleetd.address() as AddressInfo).port}` });
  try {
    yield* joinSession(client, { machineId: "server", assignment: "task" }, [request], new AbortController().signal);
  } finally {
    await running;
  }
}
