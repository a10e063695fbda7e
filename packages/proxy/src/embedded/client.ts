import { requestText } from "@keelson/host/http";
import type { Outcomes } from "../core/outcomes.ts";
import type { Table } from "../core/table.ts";
import { type OutcomesBySlot, type Proxy, ProxyError, type ProxyStatus, type Traffic } from "../port.ts";

/** fleetd's side of an `EmbeddedProxyServer`. */
export class EmbeddedProxy implements Proxy {
  readonly #socketPath: string;

  constructor(socketPath: string) {
    this.#socketPath = socketPath;
  }

  async apply(table: Table): Promise<ProxyStatus> {
    return { peerPort: Number(await this.#call("/table", JSON.stringify(table))), takenPorts: [] };
  }

  async sessions(service: string, slot: number): Promise<number> {
    return Number(await this.#call(`/sessions/${service}/${slot}`));
  }

  async countOutcomes(): Promise<OutcomesBySlot> {
    const services = (await this.#call("/outcomes")) as [string, Outcomes[]][];
    return new Map(services.map(([name, slots]) => [name, new Map(slots.entries())]));
  }

  async traffic(): Promise<ReadonlyMap<string, Traffic>> {
    return new Map((await this.#call("/traffic")) as [string, Traffic][]);
  }

  /** Returns `%t` of the unit manager in whose process the proxy runs. */
  async runtimeDirectory(): Promise<string> {
    return String(await this.#call("/directory"));
  }

  async #call(path: string, body?: string): Promise<unknown> {
    try {
      const method = body === undefined ? "GET" : "PUT";
      return JSON.parse(
        (
          await requestText({
            url: { socketPath: this.#socketPath, path },
            method,
            body,
            timeoutMs: 20_000,
            bytesMax: 1 << 20,
          })
        ).body,
      );
    } catch (cause) {
      throw new ProxyError("the proxy of the unit manager does not answer", {}, { cause });
    }
  }
}
