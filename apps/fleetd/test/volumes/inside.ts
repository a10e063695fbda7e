// Runs in the test's machine in place of fleetd's agent, and carries out the assignments that are posted to its socket.
// It also plays the machine `m2`, which receives the volume PATH as PATH-moved.
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { json } from "node:stream/consumers";
import { formatErrorChain, silentLogger } from "@keelson/types";
import { openVolumeHost } from "@keelson/volumes";
import type { Assignment } from "@keelson/volumes/core";

const tls = { identityFile: "/var/lib/rkt/machine.pem", caFile: "/var/lib/rkt/ca.crt" };
const assignments = new Map<string, Assignment & { signal: AbortSignal }>();
const unused = () => Promise.reject(new Error("not used by these tests"));

function open(machineId: string) {
  return openVolumeHost(
    {
      machineId,
      logger: silentLogger,
      findAssignment: async (id) => assignments.get(id),
      findMachine: (name) => ({ name, apiUrl: "https://127.0.0.1:49153" }),
      readBackupKey: async () => "1".repeat(64),
      readLocation: unused,
      readClusterKeys: unused,
    },
    {
      stateDirectory: `/var/lib/rkt/${machineId}`,
      runtimeDirectory: `/run/fleet/${machineId}`,
      workerCommand: ["fleetd", "volume-worker"],
      tls,
    },
  );
}
const [first, second] = [await open("m1"), await open("m2")];

function watch(response: ServerResponse): AbortSignal {
  const gone = new AbortController();
  response.on("close", () => gone.abort());
  return gone.signal;
}

async function act(request: IncomingMessage, signal: AbortSignal): Promise<unknown> {
  const body = await json(request);
  if (request.url === "/scan") return await first.scan(body as string[], signal);
  if (request.url === "/clean")
    return await Promise.all([first, second].map((host) => host.clean(() => false, signal)));
  const assignment = body as Assignment;
  const moved = JSON.stringify(assignment, (key, value) => (key === "path" ? `${value}-moved` : value));
  assignments.set(assignment.id, { ...JSON.parse(moved), signal });
  return await (assignment.machineId === "m1"
    ? first.run(assignment, signal, () => {})
    : second.run(JSON.parse(moved), signal, () => {}));
}

const identity = readFileSync(tls.identityFile);
const peer = createTlsServer(
  { cert: identity, key: identity, ca: readFileSync(tls.caFile), requestCert: true },
  (raw, response) => {
    const request = {
      raw,
      response,
      method: raw.method ?? "",
      query: new URLSearchParams(),
      signal: watch(response),
      rights: () => undefined,
    };
    second
      .serve({ ...request, callerMachineId: "m1" }, raw.url?.replace("/fleet/v1/volume-data/", "") ?? "")
      .catch(() => response.writeHead(403).end());
  },
);
await once(peer.listen(49153, "127.0.0.1"), "listening");
createServer((request, response) => {
  act(request, watch(response)).then(
    (result) => response.end(JSON.stringify(result)),
    (error: unknown) => response.writeHead(500).end(formatErrorChain(error)),
  );
}).listen("/var/lib/rkt/agent.sock");
