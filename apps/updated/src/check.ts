import { SystemClock, SystemRandom } from "@keelson/log";
import { silentLogger } from "@keelson/types";
import { UpdateConfigError } from "@keelson/update";
import type { Config } from "./config.ts";
import { makeDeps } from "./wiring.ts";

/** Maximum length of a Unix socket's path in bytes. Source: unix(7). */
const SOCKET_PATH_MAX = 107;

/**
 * Checks what {@link loadConfig} does not: it creates everything that `updated` creates from its settings, which opens no file and no
 * connection.
 *
 * @throws UpdateConfigError
 */
export async function checkDeps(config: Config): Promise<void> {
  if (Buffer.byteLength(config.paths.socket) > SOCKET_PATH_MAX) {
    throw new UpdateConfigError(`paths.socket is longer than ${SOCKET_PATH_MAX} bytes`);
  }
  const [{ parseEndpoint }, { parsePublicKey }] = await Promise.all([
    import("@keelson/etcd-client"),
    import("@keelson/ostree"),
  ]);
  try {
    for (const key of config.trustedKeys) parsePublicKey(key);
    if (config.health.builtin.includes("kubelet")) new URL(config.health.kubeletUrl);
    if (config.health.builtin.includes("etcd")) parseEndpoint(config.health.etcdEndpoint);
    await using _ = await makeDeps(config, {
      clock: new SystemClock(),
      random: new SystemRandom(),
      logger: silentLogger,
    });
  } catch (cause) {
    throw new UpdateConfigError("updated cannot work with these settings", {}, { cause });
  }
}
