import { Channel, type ChannelOptions, type ChannelTls } from "@keelson/grpc";
import { CoreError } from "@keelson/types";
import { checkNumber } from "./arguments.ts";
import type { ParsedEndpoint } from "./endpoint.ts";
import { EtcdError } from "./errors.ts";
import type { EtcdClientOptions } from "./types.ts";

const DEFAULT_ENDPOINT = "http://127.0.0.1:2379";
/** Far above what servers accept. A larger request would take seconds to be refused. */
const REQUEST_BYTES_MAX = 64 * 1024 * 1024;

const OPTIONS: Readonly<Record<keyof EtcdClientOptions, true>> = {
  endpoints: true,
  dialTimeoutMs: true,
  requestTimeoutMs: true,
  keepAliveMs: true,
  keepAliveTimeoutMs: true,
  syncIntervalMs: true,
  maxRequestBytes: true,
  maxResponseBytes: true,
  tls: true,
  credentials: true,
  logger: true,
  clock: true,
  random: true,
  connect: true,
  onEvent: true,
};

/** Returns the endpoints of a client's options. @throws {EtcdError} ERR_INVALID_ARGUMENT */
export function endpointsOf(options: EtcdClientOptions): readonly string[] {
  const { endpoints } = options;
  // Scripts that join URLs in a loop leave a comma at the end.
  if (typeof endpoints === "string") return endpoints.split(",").filter((part) => part.trim() !== "");
  if (endpoints !== undefined) return endpoints;
  // A misspelled name, or that of another client, must not lead to the etcd of this machine.
  const unknown = Object.keys(options).find((name) => !Object.hasOwn(OPTIONS, name));
  if (unknown === undefined) return [DEFAULT_ENDPOINT];
  throw new EtcdError(
    "ERR_INVALID_ARGUMENT",
    `unknown option ${unknown}: addresses are in endpoints, a user in credentials, certificates in tls`,
  );
}

/** Checks the options that are numbers, whose names end in their units. @throws {EtcdError} ERR_INVALID_ARGUMENT */
export function checkNumbers(options: EtcdClientOptions): void {
  for (const [name, value] of Object.entries(options)) if (/(Ms|Bytes)$/.test(name)) checkNumber(name, value);
}

/** Opens the connection to an endpoint. @throws {EtcdError} ERR_INVALID_ARGUMENT */
export function connect(endpoint: ParsedEndpoint, options: EtcdClientOptions): Channel {
  const channel: ChannelOptions = {
    keepAliveMs: options.keepAliveMs ?? 5_500,
    keepAliveTimeoutMs: options.keepAliveTimeoutMs ?? 2_500,
    maxReconnectBackoffMs: 1_000,
    maxSendBytes: options.maxRequestBytes ?? REQUEST_BYTES_MAX,
    maxReceiveBytes: options.maxResponseBytes,
    logger: options.logger,
    ...(endpoint.tls ? { tls: checkPem(options.tls ?? {}) } : {}),
  };
  try {
    return new Channel(endpoint.target, channel);
  } catch (cause) {
    if (!(cause instanceof CoreError) || cause.code !== "ERR_TLS_CONFIG") throw cause;
    throw new EtcdError("ERR_INVALID_ARGUMENT", cause.message, { cause: cause.cause });
  }
}

/** Rejects certificates and keys that are not PEM, such as the name of a file. */
function checkPem(tls: ChannelTls): ChannelTls {
  for (const name of ["ca", "cert", "key"] as const) {
    const pem = tls[name];
    if (pem === undefined || Buffer.from(pem).includes("-----BEGIN ")) continue;
    throw new EtcdError(
      "ERR_INVALID_ARGUMENT",
      `tls.${name} has no PEM data: it must be the content of a file, not its name`,
    );
  }
  return tls;
}
