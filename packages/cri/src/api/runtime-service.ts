import { create } from "@bufbuild/protobuf";
import { type BoundService, Encoded, implement, RpcError, type ServiceHandlers, Status } from "@keelson/grpc";
import * as cri from "@keelson/proto/cri";
import { formatErrorChain, TIMER_MS_MAX } from "@keelson/types";
import { unitName } from "../core/layout.ts";
import { findById, select } from "../core/select.ts";
import { nanoseconds } from "../core/status.ts";
import { ConfigError } from "../errors.ts";
import { execSync } from "../service/exec.ts";
import { podNetwork } from "../service/networks.ts";
import { HANDLERS, type Pods } from "../service/pods.ts";
import type { Stats } from "../service/stats.ts";
import { attachSession, execSession } from "../streams/commands.ts";
import { portForwardSession } from "../streams/port-forward.ts";
import type { StreamServer } from "../streams/server.ts";

/** What the calls of RuntimeService work with. */
export interface RuntimeParts {
  readonly pods: Pods;
  readonly stats: Stats;
  readonly streams: StreamServer;
  readonly networkDirectory: string;
  readonly version: string;
}

type Handlers = ServiceHandlers<typeof cri.RuntimeService>;

/** An answer without fields. */
const DONE = Encoded.fromBytes(new Uint8Array());
const joined = (items: readonly { readonly listed: Uint8Array }[]) =>
  Encoded.fromBytes(Buffer.concat(items.map(({ listed }) => listed)));
const info = (isVerbose: boolean, facts: () => object): Record<string, string> =>
  isVerbose ? { info: JSON.stringify(facts()) } : {};

/** Returns CRI's RuntimeService. Stopping or removing what does not exist is no error. */
export function runtimeService(parts: RuntimeParts): BoundService {
  return implement(cri.RuntimeService, {
    ...nodeCalls(parts),
    ...sandboxCalls(parts),
    ...containerCalls(parts),
    ...streamCalls(parts),
    ...statsCalls(parts),
  });
}

function nodeCalls({ networkDirectory, version }: RuntimeParts): Handlers {
  return {
    // kubelet refuses any other `version`.
    version: () =>
      create(cri.VersionResponseSchema, {
        version: "0.1.0",
        runtimeName: "keelson",
        runtimeVersion: version,
        runtimeApiVersion: "v1",
      }),
    async status() {
      const problem = await podNetwork(networkDirectory).then(() => undefined, formatErrorChain);
      const network = problem === undefined ? { status: true } : { reason: "NetworkPluginNotReady", message: problem };
      return create(cri.StatusResponseSchema, {
        status: {
          conditions: [
            { type: "RuntimeReady", status: true },
            { type: "NetworkReady", ...network },
          ],
        },
        runtimeHandlers: HANDLERS.map((name) => ({
          name,
          features: { recursiveReadOnlyMounts: true, userNamespaces: true },
        })),
        features: { supplementalGroupsPolicy: true },
      });
    },
    runtimeConfig: () => create(cri.RuntimeConfigResponseSchema, { linux: { cgroupDriver: cri.CgroupDriver.SYSTEMD } }),
    // The range of the node's pods is in the CNI configuration.
    updateRuntimeConfig: () => DONE,
  };
}

function sandboxCalls({ pods }: RuntimeParts): Handlers {
  return {
    async runPodSandbox({ config, runtimeHandler }) {
      return create(cri.RunPodSandboxResponseSchema, {
        podSandboxId: (await pods.runSandbox(config, runtimeHandler)).id,
      });
    },
    async stopPodSandbox({ podSandboxId }) {
      const sandbox = findById(pods.sandboxes, podSandboxId);
      if (sandbox !== undefined) await pods.stopSandbox(sandbox);
      return DONE;
    },
    async removePodSandbox({ podSandboxId }) {
      const sandbox = findById(pods.sandboxes, podSandboxId);
      if (sandbox !== undefined) await pods.removeSandbox(sandbox);
      return DONE;
    },
    podSandboxStatus({ podSandboxId, verbose }) {
      const sandbox = pods.sandbox(podSandboxId);
      sandbox.check();
      const isReady = sandbox.state === cri.PodSandboxState.SANDBOX_READY;
      return create(cri.PodSandboxStatusResponseSchema, {
        status: sandbox.status,
        timestamp: nanoseconds(Date.now()),
        info: info(verbose, () => ({
          pid: isReady ? sandbox.pid() : 0,
          unit: unitName(sandbox.id),
          directory: sandbox.directory,
        })),
      });
    },
    listPodSandbox: ({ filter }) => joined(select(pods.sandboxes.values(), filter)),
  };
}

function containerCalls({ pods }: RuntimeParts): Handlers {
  return {
    async createContainer({ podSandboxId, config }) {
      const { id } = await pods.createContainer(pods.sandbox(podSandboxId), config);
      return create(cri.CreateContainerResponseSchema, { containerId: id });
    },
    async startContainer({ containerId }) {
      await pods.startContainer(pods.container(containerId));
      return DONE;
    },
    async stopContainer({ containerId, timeout }) {
      await findById(pods.containers, containerId)?.stop(1000 * Number(timeout));
      return DONE;
    },
    async removeContainer({ containerId }) {
      const container = findById(pods.containers, containerId);
      if (container !== undefined) await pods.removeContainer(container);
      return DONE;
    },
    listContainers: ({ filter }) => joined(select(pods.containers.values(), filter)),
    containerStatus({ containerId, verbose }) {
      const { status, id, pid = 0, directory, sandboxId } = pods.container(containerId);
      const facts = () => ({ pid, sandboxID: sandboxId, unit: unitName(id), directory });
      return create(cri.ContainerStatusResponseSchema, { status, info: info(verbose, facts) });
    },
    async updateContainerResources({ containerId, linux }) {
      const container = pods.container(containerId);
      if (linux !== undefined) await container.sandbox.inTurn(() => container.resize(linux));
      return DONE;
    },
    reopenContainerLog({ containerId }) {
      pods.container(containerId).reopenLog();
      return DONE;
    },
  };
}

function streamCalls({ pods, streams }: RuntimeParts): Handlers {
  const commandOf = (words: readonly string[]) => {
    if (words.length === 0) throw new ConfigError("the command is empty");
    return words;
  };
  return {
    async execSync({ containerId, cmd, timeout }, context) {
      const late = timeout > 0 ? [AbortSignal.timeout(Math.min(1000 * Number(timeout), TIMER_MS_MAX))] : [];
      try {
        const result = await execSync(
          pods.container(containerId),
          commandOf(cmd),
          AbortSignal.any([context.signal, ...late]),
        );
        return create(cri.ExecSyncResponseSchema, result);
      } catch (error) {
        // kubelet counts a probe as failed only with this status.
        throw late[0]?.aborted
          ? new RpcError(Status.DEADLINE_EXCEEDED, `the command did not end within ${timeout} s`)
          : error;
      }
    },
    exec(request) {
      const session = execSession(pods.container(request.containerId), commandOf(request.cmd), request);
      return create(cri.ExecResponseSchema, { url: streams.offer(session) });
    },
    attach: (request) =>
      create(cri.AttachResponseSchema, {
        url: streams.offer(attachSession(pods.container(request.containerId), request)),
      }),
    portForward: ({ podSandboxId }) =>
      create(cri.PortForwardResponseSchema, { url: streams.offer(portForwardSession(pods.sandbox(podSandboxId))) }),
  };
}

function statsCalls({ pods, stats }: RuntimeParts): Handlers {
  const ofSandbox = (id: string) => stats.sandbox(pods.sandbox(id), pods.containersOf(pods.sandbox(id)));
  return {
    containerStats: ({ containerId }) =>
      create(cri.ContainerStatsResponseSchema, { stats: stats.container(pods.container(containerId)) }),
    listContainerStats: ({ filter }) =>
      create(cri.ListContainerStatsResponseSchema, {
        stats: select(pods.containers.values(), filter).map((each) => stats.container(each)),
      }),
    podSandboxStats: ({ podSandboxId }) =>
      create(cri.PodSandboxStatsResponseSchema, { stats: ofSandbox(podSandboxId) }),
    listPodSandboxStats({ filter }) {
      for (const sandbox of pods.sandboxes.values()) sandbox.check();
      const ready = select(pods.sandboxes.values(), { ...filter, state: { state: cri.PodSandboxState.SANDBOX_READY } });
      return create(cri.ListPodSandboxStatsResponseSchema, { stats: ready.map(({ id }) => ofSandbox(id)) });
    },
  };
}
