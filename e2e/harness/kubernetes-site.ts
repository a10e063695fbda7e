import { copyFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { run } from "@keelson/host/command";
import { tempDir } from "@keelson/testkit";
import { blockWith } from "./closed-site.ts";
import { fileEntry } from "./hypervisors.ts";
import type { Target } from "./instances.ts";
import { pushKubernetesImages } from "./kubernetes-images.ts";
import { webImage } from "./registry.ts";
import { ROOT } from "./tools.ts";
import { NAMES, UpdatingSite } from "./updating-site.ts";

/** Returns the block of docs/operating/kubernetes.md that contains a text. */
export const onPage = (text: string) => blockWith(text, "kubernetes.md");

const podsOf = (name: string) => `10.244.${name.slice(1)}.0/24`;

/** Lines for kubeadm's file: the test's registry, which has no CoreDNS, and patience for emulated CPUs. */
const additions = (registry: string) => `imageRepository: ${registry}
dns: { disabled: true }
encryptionAlgorithm: ECDSA-P256
scheduler: { extraArgs: [{ name: leader-elect, value: "false" }] }
controllerManager: { extraArgs: [{ name: leader-elect, value: "false" }, { name: node-monitor-grace-period, value: 5m }] }
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
timeouts: { controlPlaneComponentHealthCheck: 15m, kubernetesAPICall: 5m }
patches: { directory: /etc/kubernetes/patches }
`;

/** Files for emulated CPUs: the control plane may take long to answer, and kubelet measures less often. */
const PATIENCE =
  ["kube-apiserver", "kube-controller-manager", "kube-scheduler"]
    .map((name) => {
      const containers = [{ name, livenessProbe: null, startupProbe: null, env: [{ name: "GOGC", value: "400" }] }];
      return fileEntry(`/etc/kubernetes/patches/${name}.json`, JSON.stringify({ spec: { containers } }));
    })
    .join("") + fileEntry("/etc/default/kubelet", "KUBELET_EXTRA_ARGS=--housekeeping-interval=60s", "GOGC=400");

/** The cluster of docs/operating/kubernetes.md on VMs, with upstream's programs of a directory. */
export class KubernetesSite implements AsyncDisposable {
  readonly machines: UpdatingSite;
  readonly #bin: string;
  readonly #parts: AsyncDisposableStack;

  private constructor(parts: AsyncDisposableStack, machines: UpdatingSite, bin: string) {
    this.#parts = parts;
    this.machines = machines;
    this.#bin = bin;
  }

  /** Builds the extension, the disk and the images. */
  static async create(bin: string): Promise<KubernetesSite> {
    await using parts = new AsyncDisposableStack();
    const downloads = parts.use(await tempDir("downloads"));
    for (const name of ["kubelet", "kubeadm"]) await copyFile(join(bin, name), downloads.join(name));
    const [build = ""] = onPage("osctl extension build").split("\n");
    await run(["sh", "-euc", `${ROOT}bin/${build}`], { cwd: downloads.path, timeoutMs: 300_000 });
    const machines = parts.use(await UpdatingSite.create({ extensions: [downloads.join("kubernetes.raw")] }));
    const { site, vms } = machines;
    site.variables = {
      PATH: `${site.envOf()["PATH"]}:${bin}`,
      KUBECONFIG: site.work.join("prod/secrets/kubeconfig"),
      KUBECACHEDIR: site.work.join("kube-cache"),
    };
    // Clients in the machines' network reach each pod.
    for (const name of NAMES)
      await run(["ip", "-n", vms.lan.namespace, "route", "add", podsOf(name), "via", vms.addressOf(name)]);
    vms.argumentsOf = (name) => (name === "m1" ? ["-smp", "2", "-m", "2560"] : ["-m", "1280"]);
    await machines.registry.push("web:1", webImage("hello from a pod", 80));
    return new KubernetesSite(parts.move(), machines, bin);
  }

  /** Image of a web server. */
  get webImage(): string {
    return `${this.machines.registryName}/web:1`;
  }

  /** Writes the files of the machines, and pushes the images that kubeadm will pull. */
  async describe(): Promise<void> {
    const { site, registry, registryName, image } = this.machines;
    // Two cores cannot emulate three members of etcd under an API server.
    const create = `${onPage("osctl cluster create").trim()} --voters 1`;
    await this.machines.describe(create, (name) => PATIENCE + this.#networkOf(name));
    const version = (await site.sh("kubeadm version --output=short")).trim();
    const added = additions(registryName).replace(/^(?=.)/gm, " ".repeat(10));
    const butane = site.withOwnNetwork(onPage("kind: ClusterConfiguration")).replace(/v1\.\d+\.\d+/, version);
    await writeFile(site.work.join("prod/kubernetes.bu"), butane.replace(/(?<=:2379), .*(?=])/, "") + added);
    await site.sh(onPage("local: kubernetes.bu"));
    const listed = await site.sh(`kubeadm config images list --kubernetes-version ${version} --image-repository x`);
    const images = listed.match(/(?<=^x\/)(?:kube-|pause).*/gm) ?? [];
    await pushKubernetesImages(registry, images, { bin: this.#bin, rootfs: join(image, "rootfs") });
  }

  /** Follows the pods with a label. While the API server is away, the last list stays. */
  followPods(label: string): (() => readonly Target[]) & AsyncDisposable {
    const { site } = this.machines;
    const path = `/api/v1/namespaces/default/pods?labelSelector=${label}`;
    let [targets, isStopped] = [[] as Target[], false];
    const running = (async () => {
      for (; !isStopped; await delay(2_000)) {
        const { code, stdout } = await site.try(`kubectl get --request-timeout=20s --raw '${path}'`);
        if (code === 0) targets = (JSON.parse(stdout) as { items: Pod[] }).items.flatMap(targetOf);
      }
    })();
    const stop = async () => {
      isStopped = true;
      await running;
    };
    return Object.assign(() => targets, { [Symbol.asyncDispose]: stop });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#parts.disposeAsync();
  }

  /** Returns the files that take the place of a network plugin: a bridge on each machine, and routes to the others. */
  #networkOf(name: string): string {
    const ipam = { type: "host-local", ranges: [[{ subnet: podsOf(name) }]] };
    const plugins = [{ type: "bridge", bridge: "cni0", isDefaultGateway: true, hairpinMode: true, ipam }];
    const routes = NAMES.filter((other) => other !== name).flatMap((other) => [
      "[Route]",
      `Destination=${podsOf(other)}`,
      `Gateway=${this.machines.vms.addressOf(other)}`,
    ]);
    return (
      fileEntry("/etc/cni/net.d/10-pods.conflist", JSON.stringify({ cniVersion: "1.0.0", name: "pods", plugins })) +
      fileEntry("/etc/systemd/network/10-lan.network.d/pods.conf", ...routes)
    );
  }
}

interface Pod {
  readonly metadata: { readonly name: string };
  readonly spec: { readonly nodeName?: string };
  readonly status: { readonly podIP?: string };
}

function targetOf({ metadata, spec, status }: Pod): Target[] {
  if (status.podIP === undefined) return [];
  return [
    { instance: metadata.name.replace(/-.*-/, "-"), machine: spec.nodeName ?? "", url: `http://${status.podIP}/` },
  ];
}
