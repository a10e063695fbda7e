import { once } from "node:events";
import { type Logger, silentLogger } from "@keelson/types";
import { EmbeddedUnitManager, type EmbeddedUnitManagerOptions } from "../embedded/manager.ts";
import { serveUnitManager } from "./serve.ts";

/** Options of {@link runUnitManager}. */
export interface RunUnitManagerOptions extends EmbeddedUnitManagerOptions {
  readonly socketPath: string;
  readonly logger?: Logger;
  /** Stops the manager, like SIGTERM. */
  readonly signal?: AbortSignal;
  /** Opens what else runs in this process, once the directory is locked. */
  readonly alongside?: () => Promise<Disposable>;
}

/**
 * Runs a unit manager in this process: opens the directory and serves the socket until SIGTERM or SIGINT, then stops all units and returns.
 */
export async function runUnitManager(options: RunUnitManagerOptions): Promise<void> {
  const log = options.logger ?? silentLogger;
  const stop = new AbortController();
  const onSignal = () => stop.abort();
  process.on("SIGTERM", onSignal).on("SIGINT", onSignal);
  try {
    const manager = await EmbeddedUnitManager.open(options);
    try {
      await using server = await serveUnitManager(manager, options.socketPath, { logger: log });
      using _ = await options.alongside?.();
      log.debug("unit manager ready", { socket: server.socketPath });
      const ended = options.signal === undefined ? stop.signal : AbortSignal.any([stop.signal, options.signal]);
      if (!ended.aborted) await once(ended, "abort");
    } finally {
      await manager[Symbol.asyncDispose]();
    }
  } finally {
    process.off("SIGTERM", onSignal).off("SIGINT", onSignal);
  }
}
