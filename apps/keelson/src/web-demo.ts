import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { fileURLToPath } from "node:url";
import { type ClusterHost, waitFor } from "@keelson/cluster";
import { run } from "@keelson/host/command";
import { forward, rotated } from "@keelson/proxy/embedded";
import { ServicesClient } from "@keelson/services/client";
import { commandOf } from "./programs.ts";
import { fleetOf } from "./view.ts";

const READY_TIMEOUT_MS = 180_000;
const REFRESH_MS = 1_000;

export interface WebDemo extends Disposable {
  readonly url: string;
}

/** Deploys `examples/web`, and serves it at one URL, as a load balancer in front of the machines would. */
export async function startWebDemo(host: ClusterHost, signal: AbortSignal): Promise<WebDemo> {
  const file = fileURLToPath(new URL("../../../examples/web/demo.service", import.meta.url));
  const [first = { fleetUrl: "" }] = host.info().machines;
  const [node, main] = commandOf("fleetctl");
  await run([node, main, `--endpoint=${first.fleetUrl}`, "--request-timeout=60", "deploy", "--no-block", file], {
    signal,
    timeoutMs: READY_TIMEOUT_MS,
  });
  const isReady = async () => {
    const service = await new ServicesClient(fleetOf(first)).service("demo");
    return service !== undefined && service.ready === service.wanted;
  };
  await waitFor("the replicas of demo", isReady, { timeoutMs: READY_TIMEOUT_MS, signal, everyMs: 100 });

  /** The ports of the machines' proxies, which change with each power-on. */
  const ports = new Map<string, number>();
  const running = () => host.info().machines.filter(({ state }) => state === "running");
  const refresh = () =>
    Promise.allSettled(
      running().map(async (machine) => {
        const port = (await new ServicesClient(fleetOf(machine)).ingress()).machines.find(
          ({ name }) => name === machine.name,
        )?.port;
        if (port !== undefined) ports.set(machine.name, port);
      }),
    );
  await refresh();
  let turn = 0;
  const server = createServer({ keepAliveTimeout: 900_000 }, (request, response) => {
    const upstreams = running()
      .flatMap(({ name }) => ports.get(name) ?? [])
      .map((port) => ({ address: "127.0.0.1", port, headers: { host: "demo.localhost" } }));
    void forward(request, response, rotated(upstreams, turn++), true);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const timer = setInterval(() => void refresh(), REFRESH_MS);
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/`,
    [Symbol.dispose]() {
      clearInterval(timer);
      server.close().closeAllConnections();
    },
  };
}
