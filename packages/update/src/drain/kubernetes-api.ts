import { HttpClient, type HttpRequest, readBody } from "@keelson/host/http";
import { parseJsonObject } from "@keelson/types";
import { UpdatePortError } from "../errors.ts";
import { type KubernetesAccess, readKubeconfig } from "./kubeconfig.ts";

const CALL_MS = 15_000;
const BYTES_MAX = 64 * 1024 * 1024;
const PAGE_PODS = 250;

/** The fields of a Node that a drain reads. */
export interface Node {
  readonly metadata: { readonly resourceVersion: string; readonly annotations?: Readonly<Record<string, string>> };
  readonly spec?: { readonly unschedulable?: boolean };
  readonly status?: { readonly conditions?: readonly Condition[]; readonly nodeInfo?: { readonly bootID?: string } };
}

/** The fields of a Pod that a drain reads. */
export interface Pod {
  readonly metadata: {
    readonly namespace: string;
    readonly name: string;
    readonly uid: string;
    readonly deletionTimestamp?: string;
    readonly ownerReferences?: readonly Owner[];
  };
  readonly status?: { readonly phase?: string; readonly conditions?: readonly Condition[] };
}

interface Owner {
  readonly kind: string;
  readonly name: string;
  readonly uid: string;
  readonly controller?: boolean;
}

interface Condition {
  readonly type: string;
  readonly status: string;
}

/** An error of the API server. */
interface Status {
  readonly message?: string;
  readonly details?: { readonly causes?: readonly { readonly message?: string }[] };
}

/** The calls of a drain to an API server, on one connection. */
export class KubernetesApi implements Disposable {
  readonly #access: KubernetesAccess;
  readonly #http: HttpClient;
  readonly #signal: AbortSignal;

  private constructor(access: KubernetesAccess, signal: AbortSignal) {
    this.#access = access;
    this.#signal = signal;
    // The proxy of the machine is meant for the update server.
    this.#http = new HttpClient({ ...access.tls, env: {}, idleMs: CALL_MS });
  }

  /** Reads the file each time, so that renewed credentials need no restart. */
  static async open(kubeconfig: string, signal: AbortSignal): Promise<KubernetesApi> {
    return new KubernetesApi(await readKubeconfig(kubeconfig), signal);
  }

  /** Returns undefined if there is no such node. */
  async node(name: string): Promise<Node | undefined> {
    const answer = await this.#send("GET", `nodes/${encodeURIComponent(name)}`);
    return answer.status === 404 ? undefined : (accepted(answer) as Node);
  }

  /** Applies a JSON merge patch. Returns false if the node has changed since `resourceVersion` in it. */
  async patchNode(name: string, patch: object): Promise<boolean> {
    const answer = await this.#send("PATCH", `nodes/${encodeURIComponent(name)}`, patch);
    if (answer.status !== 409) accepted(answer);
    return answer.status !== 409;
  }

  async pods(where: { readonly node: string } | { readonly namespace: string }): Promise<Pod[]> {
    const query = new URLSearchParams({ limit: String(PAGE_PODS) });
    if ("node" in where) query.set("fieldSelector", `spec.nodeName=${where.node}`);
    const path = "node" in where ? "pods" : `namespaces/${encodeURIComponent(where.namespace)}/pods`;
    const pods: Pod[] = [];
    for (;;) {
      const answer = accepted(await this.#send("GET", `${path}?${query.toString()}`));
      const { items, metadata } = answer as { items: Pod[] | null; metadata: { continue?: string } };
      // A namespace may have thousands, whose specifications are not needed.
      for (const pod of items ?? []) pods.push({ metadata: pod.metadata, ...(pod.status && { status: pod.status }) });
      if ((metadata.continue ?? "") === "") return pods;
      query.set("continue", metadata.continue ?? "");
    }
  }

  /** Evicts a pod, and no later one of its name. Returns why the server refuses, with the name of the budget; a dry run only if it always will. */
  async evict({ metadata: { namespace, name, uid } }: Pod, isDryRun: boolean): Promise<string | undefined> {
    const deleteOptions = { preconditions: { uid }, ...(isDryRun ? { dryRun: ["All"] } : {}) };
    const eviction = { apiVersion: "policy/v1", kind: "Eviction", metadata: { namespace, name }, deleteOptions };
    const answer = await this.#send("POST", `namespaces/${namespace}/pods/${name}/eviction`, eviction);
    // 429 means "not now": an operator that manages its own budget, such as CloudNativePG, lets its pod go only after the cordon.
    if (answer.status === 429) return isDryRun ? undefined : messageOf(answer.json);
    // 500 is the answer for a pod that has several budgets.
    if (answer.status === 500) return messageOf(answer.json);
    if (answer.status !== 404 && answer.status !== 409) accepted(answer);
    return undefined;
  }

  [Symbol.dispose](): void {
    this.#http[Symbol.dispose]();
  }

  async #send(method: NonNullable<HttpRequest["method"]>, path: string, body?: object): Promise<Answer> {
    const { server, token, verifyTls } = this.#access;
    const headers = {
      "Content-Type": method === "PATCH" ? "application/merge-patch+json" : "application/json",
      ...(token === undefined ? {} : { Authorization: `Bearer ${token}` }),
    };
    const request = { url: new URL(`${server}/api/v1/${path}`), method, headers, verifyTls, signal: this.#signal };
    try {
      const response = await this.#http.send({ ...request, body: body && JSON.stringify(body) });
      return { status: response.status, json: parseJsonObject((await readBody(response, BYTES_MAX)).toString()) ?? {} };
    } catch (cause) {
      throw new UpdatePortError("Kubernetes does not answer", {}, { cause });
    }
  }
}

interface Answer {
  readonly status: number;
  readonly json: object;
}

function accepted({ status, json }: Answer): object {
  if (status >= 200 && status <= 299) return json;
  throw new UpdatePortError(`Kubernetes answers ${status}: ${messageOf(json)}`);
}

function messageOf({ message = "no reason given", details }: Status): string {
  return (details?.causes?.[0]?.message ?? message).slice(0, 500);
}
