import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { serviceAddress } from "@keelson/cluster";

interface Problem {
  readonly id: string;
  readonly status: string;
  readonly name: string;
  readonly type: string;
  readonly message: string;
}

/** Receives a cluster's notifications and heartbeats on the host's loopback. */
export class Webhook {
  /** One text for each call, such as `firing DiskPressure`. */
  readonly calls: string[] = [];
  /** The problems that have begun, in order. */
  readonly fired: Problem[] = [];
  /** The ids of the problems that have begun and not ended. */
  readonly open = new Set<string>();
  /** The machines need this to reach it. */
  readonly services = { webhook: 0 };
  pings = 0;

  /** Its address for the machines. */
  get url(): string {
    const { host, port } = serviceAddress(this.services, "webhook");
    return `http://${host}:${port}/s3cret`;
  }

  async listen(parts: AsyncDisposableStack): Promise<void> {
    const server = createServer((request, response) => {
      void text(request).then((body) => {
        if (body === "") this.pings++;
        else this.#note(JSON.parse(body).problems);
        response.end();
      });
    });
    await once(parts.use(server).listen(0, "127.0.0.1"), "listening");
    this.services.webhook = (server.address() as AddressInfo).port;
  }

  #note(problems: readonly Problem[]): void {
    if (problems.length > 0) this.calls.push(problems.map(({ status, type }) => `${status} ${type}`).join());
    this.fired.push(...problems.filter(({ status }) => status === "firing"));
    for (const { id, status, type, message } of problems) {
      this.open[status === "firing" ? "add" : "delete"](id);
      process.stdout.write(`  webhook: ${status} ${type}: ${message}\n`);
    }
  }
}
