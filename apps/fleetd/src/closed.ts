import { existsSync } from "node:fs";
import { join } from "node:path";
import type { EtcdClient } from "@keelson/etcd-client";
import { ALL_RIGHTS, type ApiAccess, ApiError, ConfigError, readJson, sendJson } from "@keelson/fleet";
import type { ClosedMachine } from "@keelson/machine";
import { CoreError, type Logger } from "@keelson/types";
import type { Config } from "./config.ts";

const PORT = 49153;
const ADOPT_PATH = "/desk/v1/adopt";

/** Reports whether the machine has a token for a cluster with mTLS, or has joined one. */
export function hasAdminApi({ trust }: Config): boolean {
  return trust !== undefined && (existsSync(trust.joinFile) || existsSync(join(trust.directory, "state.json")));
}

/** Opens the machine's part of a closed cluster, if it has a token or has joined one. Loaded only then. @throws ConfigError */
export async function openClosed(config: Config, logger: Logger): Promise<ClosedMachine | undefined> {
  const { trust, machine, etcd } = config;
  if (trust === undefined || !hasAdminApi(config)) return undefined;
  const { ClosedMachine } = await import("@keelson/machine");
  const { servers: endpoints, requestTimeoutMs, credentials } = etcd;
  return await ClosedMachine.open({
    trustDirectory: trust.directory,
    joinFile: trust.joinFile,
    name: machine.name,
    machineId: machine.id,
    host: machine.publicIp,
    port: portOf(config),
    fleetSocket: URL.parse(config.listen.find((url) => url.startsWith("unix:")) ?? "")?.pathname ?? "",
    etcd: { endpoints, requestTimeoutMs, ...(credentials === undefined ? {} : { credentials }) },
    logger,
  }).catch((cause: unknown) => {
    throw cause instanceof CoreError && cause.code === "ERR_TOKEN"
      ? new ConfigError(trust.joinFile, {}, { cause })
      : cause;
  });
}

/** Returns the settings as they follow from the machine's place in a closed cluster. */
export function inClosedCluster(
  config: Config,
  { memory, standby }: Pick<ClosedMachine, "memory" | "standby">,
): Config {
  const { machine, listen } = config;
  const isOnNetwork = listen.some((url) => /^https?:/.test(url));
  const host = machine.publicIp.includes(":") ? `[${machine.publicIp}]` : machine.publicIp;
  // Until all machines have certificates, some of them cannot call an https address.
  const apiUrl =
    memory.door?.phase === "adopting" || host === "" ? {} : { apiUrl: `https://${host}:${portOf(config)}` };
  return {
    ...config,
    ...(standby === undefined ? {} : { standby }),
    listen: isOnNetwork ? listen : [...listen, `https://${host.startsWith("[") ? "[::]" : "0.0.0.0"}:${PORT}`],
    machine: { ...machine, name: memory.name, ...apiUrl },
    hasEngine: config.hasEngine && (memory.role === undefined ? memory.door !== undefined : memory.role === "voter"),
  };
}

/** Returns the access of an open cluster: every client may do everything, and so may also have the machine adopted, after which `restart` is called. */
export function adoptable(config: Config, etcd: EtcdClient, restart: (reason: string) => void): ApiAccess | undefined {
  const { trust, machine, apiTls } = config;
  if (trust === undefined) return undefined;
  return {
    rightsOf: () => ALL_RIGHTS,
    async serve({ registry }, { raw, response, method }, path) {
      if (path !== ADOPT_PATH || method !== "POST") return false;
      if (apiTls.tls !== undefined || config.etcd.tls !== undefined)
        throw new ApiError(409, `${machine.name} has certificates of its own`);
      const { adopt } = await import("@keelson/machine/adopt");
      const host = registry.view.machine(machine.id)?.record.publicIp ?? machine.publicIp;
      const request = await readJson(raw, (problem) => problem);
      const { isChanged: _, ...adoption } = await adopt(
        { trustDirectory: trust.directory, name: machine.name, host, etcd },
        request,
      );
      sendJson(response, 200, adoption);
      restart("the machine is adopted");
      return true;
    },
  };
}

function portOf({ listen }: Config): number {
  const url = listen.find((one) => /^https?:/.test(one));
  return Number(URL.parse(url ?? "")?.port || PORT);
}
