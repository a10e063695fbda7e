import { copyFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { run } from "@keelson/host/command";
import { scaled, type TempDir, tempDir } from "@keelson/testkit";
import { fileEntry } from "./hypervisors.ts";
import { pushKubernetesImages } from "./kubernetes-images.ts";
import { blockWith } from "./manual.ts";
import type { MtlsSite } from "./mtls-site.ts";
import { podNetworkFiles } from "./pod-network.ts";
import { webImage } from "./registry.ts";
import { ROOT } from "./tools.ts";
import { UpdatingSite } from "./updating-site.ts";

/** Returns the block of docs/guides/kubernetes.md that contains a text. */
export const onPage = (text: string) => blockWith(text, "guides/kubernetes");

/** Builds the extension as the page does, and returns its file. */
export async function buildKubernetesExtension(bin: string, downloads: TempDir): Promise<string> {
  for (const name of ["kubelet", "kubeadm"]) await copyFile(join(bin, name), downloads.join(name));
  const [build = ""] = onPage("osctl extension build").split("\n");
  await run(["sh", "-euc", `${ROOT}bin/${build}`], { cwd: downloads.path, timeoutMs: scaled(300_000) });
  return downloads.join("kubernetes.raw");
}

/** Puts upstream's programs on the operator's path. */
export function giveKubectl(site: MtlsSite, bin: string, kubeconfig: string): void {
  const PATH = `${bin}:${site.envOf()["PATH"]}`;
  site.variables = { PATH, KUBECONFIG: kubeconfig, KUBECACHEDIR: site.work.join("kube-cache") };
}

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

/** Lines of /etc/default/kubelet for emulated CPUs: it measures and collects garbage less often. */
export const QUIET_KUBELET = ["KUBELET_EXTRA_ARGS=--housekeeping-interval=60s", "GOGC=400"];

/** Files for emulated CPUs: the control plane may take long to answer. */
const PATIENCE =
  ["kube-apiserver", "kube-controller-manager", "kube-scheduler"]
    .map((name) => {
      const containers = [{ name, livenessProbe: null, startupProbe: null, env: [{ name: "GOGC", value: "400" }] }];
      return fileEntry(`/etc/kubernetes/patches/${name}.json`, JSON.stringify({ spec: { containers } }));
    })
    .join("") + fileEntry("/etc/default/kubelet", ...QUIET_KUBELET);

/** The cluster of docs/guides/kubernetes.md on VMs, with upstream's programs of a directory. */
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
    const extensions = [await buildKubernetesExtension(bin, parts.use(await tempDir("downloads")))];
    const machines = parts.use(await UpdatingSite.create({ extensions }));
    const { site, vms } = machines;
    giveKubectl(site, bin, site.work.join("prod/secrets/kubeconfig"));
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
    // Two cores cannot emulate a control plane, three nodes and three members of etcd. So m1 is the only server, and m2 a worker.
    this.machines.names = ["m1", "m2"];
    const create = onPage("osctl cluster create").replace(/--machines 3 (.*),.*/, "$1");
    await this.machines.describe(create, (name) => PATIENCE + podNetworkFiles(this.machines.vms, name));
    const version = (await site.sh("kubeadm version --output=short")).trim();
    const added = additions(registryName).replace(/^(?=.)/gm, " ".repeat(10));
    const butane = site.withOwnNetwork(onPage("kind: ClusterConfiguration")).replace(/v1\.\d+\.\d+/, version);
    await writeFile(site.work.join("prod/kubernetes.bu"), butane.replace(/(?<=:2379), .*(?=])/, "") + added);
    await site.sh(onPage("local: kubernetes.bu"));
    const listed = await site.sh(`kubeadm config images list --kubernetes-version ${version} --image-repository x`);
    const images = listed.match(/(?<=^x\/)(?:kube-|pause).*/gm) ?? [];
    await pushKubernetesImages(registry, images, { bins: [this.#bin], rootfs: join(image, "rootfs") });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#parts.disposeAsync();
  }
}
