import { create } from "@bufbuild/protobuf";
import type { EndRecord } from "@keelson/pods/sandbox";
import * as cri from "@keelson/proto/cri";
import { signalNumber } from "./container-plan.ts";
import type { ContainerEnd, ContainerRecord, SandboxRecord } from "./records.ts";

/** Converts a time to that of CRI. */
export const nanoseconds = (ms: number): bigint => BigInt(Math.round(ms)) * 1_000_000n;

/** Returns the end that `rt-stop` has recorded, in the words of Kubernetes. */
export function endOf({ result, exitCode = 255, endedAtMs }: EndRecord): ContainerEnd {
  const reason = result === "oom-kill" ? "OOMKilled" : exitCode === 0 ? "Completed" : "Error";
  return { exitCode, atMs: endedAtMs, reason, message: "" };
}

/** Returns the status of a sandbox. `ips` are its addresses. */
export function sandboxStatus(
  record: SandboxRecord,
  state: cri.PodSandboxState,
  ips: readonly string[],
): cri.PodSandboxStatus {
  const { metadata, labels, annotations, linux } = record.config;
  // As with containerd, the first address is of IPv4 if there is one.
  const [ip = "", ...others] = ips.toSorted((a, b) => Number(a.includes(":")) - Number(b.includes(":")));
  return create(cri.PodSandboxStatusSchema, {
    id: record.id,
    metadata,
    state,
    createdAt: nanoseconds(record.createdAtMs),
    network: { ip, additionalIps: others.map((each) => ({ ip: each })) },
    linux: { namespaces: { options: linux?.securityContext?.namespaceOptions } },
    labels,
    annotations,
    runtimeHandler: record.handler,
  });
}

/** What is known of a container besides its record. */
export interface ContainerFacts {
  readonly state: cri.ContainerState;
  readonly end: ContainerEnd | undefined;
  readonly logPath: string;
}

/** Returns the status of a container. */
export function containerStatus(record: ContainerRecord, { state, end, logPath }: ContainerFacts): cri.ContainerStatus {
  const { config, image, user } = record;
  const startedAtMs = state === cri.ContainerState.CONTAINER_CREATED ? 0 : (record.startedAtMs ?? 0);
  return create(cri.ContainerStatusSchema, {
    id: record.id,
    metadata: config.metadata,
    state,
    createdAt: nanoseconds(record.createdAtMs),
    startedAt: nanoseconds(startedAtMs),
    finishedAt: nanoseconds(end?.atMs ?? 0),
    exitCode: end?.exitCode ?? 0,
    reason: end?.reason ?? "",
    message: end?.message ?? "",
    image: { image: image.name, userSpecifiedImage: config.image?.userSpecifiedImage ?? "" },
    imageRef: image.digest,
    imageId: image.id,
    labels: config.labels,
    annotations: config.annotations,
    mounts: config.mounts,
    logPath,
    resources: { linux: config.linux?.resources },
    user: {
      linux: { uid: BigInt(user.uid), gid: BigInt(user.gid), supplementalGroups: user.additionalGids.map(BigInt) },
    },
    stopSignal:
      signalNumber(config.stopSignal) === undefined
        ? (Object.values(cri.Signal).find((signal) => signalNumber(signal) === record.stopSignal) ?? config.stopSignal)
        : config.stopSignal,
  });
}

/** Returns a list with one sandbox. Encoded lists can be joined. */
export function listedSandbox(status: cri.PodSandboxStatus): cri.ListPodSandboxResponse {
  const { id, metadata, state, createdAt, labels, annotations, runtimeHandler } = status;
  return create(cri.ListPodSandboxResponseSchema, {
    items: [{ id, metadata, state, createdAt, labels, annotations, runtimeHandler }],
  });
}

/** Returns a list with one container. */
export function listedContainer(status: cri.ContainerStatus, podSandboxId: string): cri.ListContainersResponse {
  const { id, metadata, image, imageRef, imageId, state, createdAt, labels, annotations } = status;
  return create(cri.ListContainersResponseSchema, {
    containers: [{ id, podSandboxId, metadata, image, imageRef, imageId, state, createdAt, labels, annotations }],
  });
}
