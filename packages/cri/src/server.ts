import { mkdir, readFile } from "node:fs/promises";
import { hostname } from "node:os";
import { dirname } from "node:path";
import { RpcError, RpcServer, Status, statusName } from "@keelson/grpc";
import { pathExists } from "@keelson/host/optional";
import { removeStaleSocket } from "@keelson/host/socket";
import { STORE_ROOT, thisPlatform } from "@keelson/images";
import { parseBoundingSet, systemctlManager } from "@keelson/pods/sandbox";
import { formatErrorChain, type Logger } from "@keelson/types";
import { cadvisorApi } from "./api/cadvisor.ts";
import { imageService } from "./api/image-service.ts";
import { runtimeService } from "./api/runtime-service.ts";
import { SCRIPTS, sandboxesDirectory } from "./core/layout.ts";
import { PAUSE_PROGRAM } from "./core/pause-config.ts";
import { ConfigError, NotFoundError, StateError, UnsupportedError } from "./errors.ts";
import type { Context } from "./service/context.ts";
import { Images } from "./service/images.ts";
import { libc } from "./service/libc.ts";
import { Pods } from "./service/pods.ts";
import { Stats } from "./service/stats.ts";
import { StreamServer } from "./streams/server.ts";

/** The socket of CRI-O. kubeadm and crictl look there, and cAdvisor only there. */
export const SOCKET = "/run/crio/crio.sock";
/** Where network plugins write their configuration. */
export const NETWORK_DIRECTORY = "/etc/cni/net.d";

/** Options of {@link startCriServer}. */
export interface CriServerOptions {
  /** Path of the socket. All who can open it are root on the machine. */
  readonly socket: string;
  readonly networkDirectory: string;
  /** Directory of images and pods, as rkt's `--dir`. Default /var/lib/rkt. */
  readonly root?: string;
  /** What `kubectl get nodes` shows. */
  readonly version: string;
  readonly logger: Logger;
}

const CHECK_MS = 2_000;
const TRIM_MS = 10_000;
const KEEP_IMAGES_MS = 3_600_000;
/** kubelet's limit. */
const MESSAGE_BYTES_MAX = 16 * 1024 * 1024;

/** Serves the Container Runtime Interface until the result is disposed. Pods run on without it. @throws StateError when the machine cannot run pods */
export async function startCriServer(options: CriServerOptions): Promise<AsyncDisposable> {
  const { socket, networkDirectory, root = STORE_ROOT, version, logger } = options;
  if (!/^\/[\w./-]+$/.test(root))
    throw new ConfigError(`${JSON.stringify(root)} must be an absolute path of letters, digits, _, . and -`);
  const context = await machineContext(logger);
  // Before the pods are read, since two servers would both write their logs.
  if ((await pathExists(socket)) && !(await removeStaleSocket(socket)))
    throw new StateError(`another runtime serves ${socket}`);
  await using parts = new AsyncDisposableStack();
  const images = await Images.open(root, logger);
  const pods = new Pods(context, { directory: sandboxesDirectory(root), networkDirectory, images });
  await pods.load();
  parts.use(repeat(CHECK_MS, () => pods.check(), logger));
  parts.use(repeat(KEEP_IMAGES_MS, () => images.keep(), logger));
  // glibc keeps what a burst of starts has freed: 12 MB after 50 pods.
  parts.use(repeat(TRIM_MS, async () => void libc().malloc_trim(0n), logger));
  const streams = parts.use(new StreamServer(logger));
  await streams.listen();
  const stats = new Stats(root);
  const server = new RpcServer({
    services: [runtimeService({ pods, stats, streams, networkDirectory, version }), imageService(images, stats)],
    http: cadvisorApi(pods, root),
    maxRequestBytes: MESSAGE_BYTES_MAX,
    logger,
    toRpcError: (error) => {
      const status = statusOf(error);
      if (status !== Status.NOT_FOUND) logger.warn("a call failed", { error });
      return new RpcError(status, formatErrorChain(error));
    },
    onCall: ({ desc }, status, ms) => logger.debug("call", { method: desc.name, status: statusName(status), ms }),
  });
  parts.use(server);
  await mkdir(dirname(socket), { recursive: true, mode: 0o700 });
  // The socket gets its mode when it is created.
  const umask = process.umask(0o077);
  await server.listen(`unix://${socket}`).finally(() => process.umask(umask));
  logger.info("crid ready", { socket, sandboxes: pods.sandboxes.size, containers: pods.containers.size });
  return parts.move();
}

async function machineContext(logger: Logger): Promise<Context> {
  if (process.getuid?.() !== 0) throw new StateError("crid must run as root");
  const services = systemctlManager();
  await services.check?.();
  const needed = { [PAUSE_PROGRAM]: "catatonit", [`${SCRIPTS}/sandbox`]: "keelson-rkt" };
  for (const [path, name] of Object.entries(needed))
    if (!(await pathExists(path))) throw new StateError(`${path} is missing: install the package ${name}`);
  libc();
  const capabilities = parseBoundingSet(await readFile("/proc/self/status", "utf8"));
  const machine = {
    get hostname() {
      return hostname();
    },
    architecture: thisPlatform().architecture,
    capabilities,
  };
  return { services, machine, logger };
}

function statusOf(error: unknown): Status {
  if (error instanceof NotFoundError) return Status.NOT_FOUND;
  if (error instanceof ConfigError) return Status.INVALID_ARGUMENT;
  if (error instanceof UnsupportedError) return Status.UNIMPLEMENTED;
  return error instanceof StateError ? Status.FAILED_PRECONDITION : Status.UNKNOWN;
}

/** Runs a task now and then again after each pause, until the result is disposed. */
function repeat(pauseMs: number, task: () => Promise<void>, logger: Logger): Disposable {
  let isDisposed = false;
  const next = () => {
    if (isDisposed) return;
    void task()
      .catch((error: unknown) => logger.warn("a periodic task failed", { error }))
      .finally(() => setTimeout(next, pauseMs).unref());
  };
  next();
  return {
    [Symbol.dispose]: () => {
      isDisposed = true;
    },
  };
}
