import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import type { HttpHandler } from "@keelson/grpc";
import { PodSandboxState } from "@keelson/proto/cri";
import type { Container } from "../service/container.ts";
import type { Pods } from "../service/pods.ts";
import type { Sandbox } from "../service/sandbox.ts";

/**
 * Answers the two requests that kubelet's cAdvisor sends to CRI-O. It learns the pod of a control group in no other way, and without that, metrics
 * have no names of pods and containers.
 */
export function cadvisorApi(pods: Pods, root: string): HttpHandler {
  const json = (body: object) => ({
    status: 200,
    headers: { "content-type": "application/json" },
    body: JSON.stringify(body),
  });
  return async ({ method, path }) => {
    if (method !== "GET") return undefined;
    if (path === "/info") return json({ storage_driver: "overlay", storage_root: root, storage_image: "" });
    const id = /^\/containers\/(\w+)$/.exec(path)?.[1] ?? "";
    // It asks as soon as the control group exists, and only once.
    await pods.started(id);
    const [container, sandbox] = [pods.containers.get(id), pods.sandboxes.get(id)];
    if (container !== undefined) return json(await ofContainer(container));
    return sandbox === undefined ? undefined : json(await ofSandbox(sandbox));
  };
}

function nameOf(name: string, attempt: number, { config }: Sandbox): string {
  return ["k8s", name, config.metadata?.name, config.metadata?.namespace, config.metadata?.uid, attempt].join("_");
}

/** cAdvisor looks for the files that a container has written in `diff` below `root`. */
async function ofContainer(container: Container): Promise<object> {
  const { status, directory, sandbox, pid = 0 } = container;
  // Containers of earlier releases have none.
  await mkdir(join(directory, "diff")).catch(() => {});
  return {
    name: nameOf(status.metadata?.name ?? "", status.metadata?.attempt ?? 0, sandbox),
    pid,
    image: status.image?.image,
    labels: status.labels,
    annotations: status.annotations,
    log_path: status.logPath,
    root: directory,
    ip_address: sandbox.status.network?.ip,
  };
}

/** The traffic of a pod is that of the container called POD. */
async function ofSandbox(sandbox: Sandbox): Promise<object> {
  const { status, directory } = sandbox;
  await mkdir(join(directory, "diff")).catch(() => {});
  return {
    name: nameOf("POD", status.metadata?.attempt ?? 0, sandbox),
    pid: status.state === PodSandboxState.SANDBOX_READY ? sandbox.pid() : 0,
    image: "",
    labels: { ...status.labels, "io.kubernetes.container.name": "POD" },
    annotations: status.annotations,
    log_path: "",
    root: directory,
    ip_address: status.network?.ip,
  };
}
