import { UpdatePortError } from "../errors.ts";
import type { Drainer, Workload } from "../ports.ts";
import { KubernetesApi, type Node, type Pod } from "./kubernetes-api.ts";

/** Annotation of a node that an update has cordoned. It is written and removed together with the cordon. */
const MARK = "keelson/cordoned-for-update";
const PATCHES_MAX = 5;

/** Options of {@link kubernetesDrainer}. */
export interface KubernetesDrainerOptions {
  readonly kubeconfig: string;
  readonly node: string;
  /** Id of this boot. Until kubelet reports it, `Ready` is that of the boot before. */
  readonly bootId: string;
}

/** The pods of one controller, of which `ready` were so before the drain. As text: `namespace/kind/name/uid/ready`. */
interface Claim {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  readonly ready: number;
}

/** Drains the machine as `kubectl drain` does. Pods that nothing would create elsewhere stay: static ones, those of DaemonSets, and those without a controller. */
export function kubernetesDrainer({ kubeconfig, node, bootId }: KubernetesDrainerOptions): Drainer {
  const leavers = async (api: KubernetesApi) => (await api.pods({ node })).filter(hasToLeave);
  const evict = async (api: KubernetesApi, pod: Pod, isDryRun: boolean): Promise<Workload> => ({
    name: `pod ${pod.metadata.namespace}/${pod.metadata.name}`,
    uid: pod.metadata.uid,
    blocker: pod.metadata.deletionTimestamp === undefined ? await api.evict(pod, isDryRun) : undefined,
  });
  return {
    name: "kubernetes",
    inspect: async (signal) => {
      using api = await KubernetesApi.open(kubeconfig, signal);
      if ((await api.node(node)) === undefined)
        throw new UpdatePortError(`Kubernetes has no node ${node}: see drain.node`);
      const pods = await leavers(api);
      const all = await podsOf(
        api,
        pods.map(({ metadata }) => metadata.namespace),
      );
      const workloads: Workload[] = [];
      for (const pod of pods) workloads.push({ ...(await evict(api, pod, true)), claim: claimOf(pod, all) });
      return workloads;
    },
    evict: async (signal, left) => {
      using api = await KubernetesApi.open(kubeconfig, signal);
      await setCordon(api, node, true);
      const workloads: Workload[] = [];
      // Only the pods of the first listing: one that tolerates the cordon would come back after each eviction.
      const pods = (await leavers(api)).filter((pod) => left?.some(({ uid }) => uid === pod.metadata.uid) ?? true);
      for (const pod of pods) workloads.push(await evict(api, pod, false));
      return workloads;
    },
    whyNotReady: async (signal) => {
      using api = await KubernetesApi.open(kubeconfig, signal);
      const found = await api.node(node);
      const isUp = found === undefined || (isReady(found) && found.status?.nodeInfo?.bootID === bootId);
      return isUp ? undefined : `node ${node} is not Ready yet`;
    },
    uncordon: async (signal) => {
      using api = await KubernetesApi.open(kubeconfig, signal);
      await setCordon(api, node, false);
    },
    missing: async (texts, signal) => {
      using api = await KubernetesApi.open(kubeconfig, signal);
      const claims = texts.map(parseClaim);
      const all = await podsOf(
        api,
        claims.map(({ namespace }) => namespace),
      );
      return claims.filter((claim) => !isBack(claim, all)).map(({ name }) => name);
    },
  };
}

/** A node that an administrator has cordoned gets no mark, and so stays cordoned. */
async function setCordon(api: KubernetesApi, name: string, isWanted: boolean): Promise<void> {
  for (let i = 0; i < PATCHES_MAX; i++) {
    const node = await api.node(name);
    if (node === undefined) return;
    const { resourceVersion, annotations } = node.metadata;
    if (isWanted ? node.spec?.unschedulable === true : annotations?.[MARK] === undefined) return;
    const metadata = { resourceVersion, annotations: { [MARK]: isWanted ? "true" : null } };
    if (await api.patchNode(name, { metadata, spec: { unschedulable: isWanted ? true : null } })) return;
  }
  throw new UpdatePortError(`others kept changing the node ${name}`);
}

async function podsOf(api: KubernetesApi, namespaces: readonly string[]): Promise<Pod[]> {
  const pods: Pod[][] = [];
  for (const namespace of new Set(namespaces)) pods.push(await api.pods({ namespace }));
  return pods.flat();
}

const controllerOf = (pod: Pod) => pod.metadata.ownerReferences?.find(({ controller }) => controller === true);
const hasEnded = ({ status }: Pod) => status?.phase === "Succeeded" || status?.phase === "Failed";
const isReady = ({ status }: Pod | Node) =>
  status?.conditions?.some((one) => one.type === "Ready" && one.status === "True") === true;

function hasToLeave(pod: Pod): boolean {
  const kind = controllerOf(pod)?.kind;
  return !hasEnded(pod) && kind !== undefined && kind !== "DaemonSet" && kind !== "Node";
}

/** Returns the pods of a controller that run or are about to. */
function podsOfController(uid: string, all: readonly Pod[]): Pod[] {
  return all.filter(
    (pod) => controllerOf(pod)?.uid === uid && !hasEnded(pod) && pod.metadata.deletionTimestamp === undefined,
  );
}

function claimOf(pod: Pod, all: readonly Pod[]): string | undefined {
  const owner = controllerOf(pod);
  if (owner === undefined || !isReady(pod)) return undefined;
  const ready = podsOfController(owner.uid, all).filter(isReady).length;
  return [pod.metadata.namespace, owner.kind, owner.name, owner.uid, ready].join("/");
}

function parseClaim(text: string): Claim {
  const [namespace = "", kind, name, uid = "", ready] = text.split("/");
  return { namespace, name: `${kind} ${namespace}/${name}`, uid, ready: Number(ready) };
}

/** A controller may have been scaled down or deleted meanwhile, so it is enough that all its pods are ready. */
function isBack({ uid, ready }: Claim, all: readonly Pod[]): boolean {
  const pods = podsOfController(uid, all);
  return pods.filter(isReady).length >= Math.min(ready, pods.length);
}
