import { requestText, type TextResponse } from "@keelson/host/http";
import type { HistoryEntry } from "../core/memory.ts";
import type { CveState } from "../core/signed.ts";
import type { StatusView } from "../core/status.ts";
import { AgentApiError } from "../errors.ts";

export type { HistoryEntry } from "../core/memory.ts";
export { updateProblem } from "../core/problem.ts";
export type { StatusView } from "../core/status.ts";
export { AgentApiError } from "../errors.ts";
export { describeMissingMounts } from "../health/mounts.ts";
export { describeDamagedFiles, FILES_REPORT } from "./damaged-files.ts";

/** Default path of the agent's socket. */
export const AGENT_SOCKET = "/run/keelson/updated.sock";

// The agent has one thread, and an emulated machine is slow while it verifies a deployment.
const TIMEOUT_MS = 30_000;
const BYTES_MAX = 4 * 1024 * 1024;

/** Client of the agent's API. Importing it does not load the agent. */
export class AgentClient {
  readonly #socketPath: string;

  constructor(socketPath: string = AGENT_SOCKET) {
    this.#socketPath = socketPath;
  }

  /** @throws AgentApiError */
  async status(): Promise<StatusView> {
    return (await this.#call("GET", "/v1/status")) as StatusView;
  }

  /** Returns the history of updates and rollbacks, oldest first. @throws AgentApiError */
  async history(): Promise<readonly (HistoryEntry & { readonly text: string })[]> {
    const { history } = (await this.#call("GET", "/v1/history")) as {
      history: readonly (HistoryEntry & { text: string })[];
    };
    return history;
  }

  /** Returns whether the booted version has the fix for a CVE id. @throws AgentApiError */
  async cve(id: string): Promise<CveState> {
    return (await this.#call("GET", `/v1/cve?id=${encodeURIComponent(id)}`)) as CveState;
  }

  /** Sends a command and resolves once the agent has accepted it, or with the reason why it `refused`. @throws AgentApiError */
  async command(command: "check" | "now" | "rollback"): Promise<{ readonly refused?: string }> {
    return await this.#send(command);
  }

  /** Allows a denied version on this machine again. Resolves as `command` does. @throws AgentApiError */
  async allow(version: string): Promise<{ readonly refused?: string }> {
    return await this.#send(`allow?version=${encodeURIComponent(version)}`);
  }

  async #send(command: string): Promise<{ readonly refused?: string }> {
    try {
      await this.#call("POST", `/v1/${command}`);
      return {};
    } catch (error) {
      if (error instanceof AgentApiError && error.details["status"] === 409) return { refused: error.message };
      throw error;
    }
  }

  async #call(method: "GET" | "POST", path: string): Promise<unknown> {
    const url = { socketPath: this.#socketPath, path };
    let answer: TextResponse;
    try {
      answer = await requestText({ url, method, timeoutMs: TIMEOUT_MS, bytesMax: BYTES_MAX });
    } catch (cause) {
      throw new AgentApiError(
        `updated does not answer on ${this.#socketPath}; is it running (systemctl status updated), and are you root?`,
        { socketPath: this.#socketPath },
        { cause },
      );
    }
    let body: unknown;
    try {
      body = JSON.parse(answer.body);
    } catch (cause) {
      throw new AgentApiError(`updated answered ${answer.status} with something that is not JSON`, {}, { cause });
    }
    if (answer.status < 300) return body;
    const value = (body as { value?: unknown } | null)?.value;
    throw new AgentApiError(typeof value === "string" ? value : `updated answered ${answer.status}`, {
      status: answer.status,
    });
  }
}
