import { copyFile, mkdir } from "node:fs/promises";
import { join } from "node:path";
import { type Machine, serviceAddress } from "@keelson/cluster";
import { run } from "@keelson/host/command";
import { findProgram } from "@keelson/image-builder";
import { scaled, tempDir } from "@keelson/testkit";
import { ClusterFixture } from "./fixture.ts";
import { FLANNEL, flannelFiles, flannelManifest } from "./flannel.ts";
import { Containers, fileEntry, plainMachine } from "./hypervisors.ts";
import { pushKubernetesImages } from "./kubernetes-images.ts";
import { TestRegistry, webImage } from "./registry.ts";

const NAMES = ["m1", "m2"] as const;
type Name = (typeof NAMES)[number];

const FLANNEL_IMAGE = "flannel-all:1";
const COMMAND_MS = 600_000;
const numberOf = (name: Name) => NAMES.indexOf(name) + 1;
/** Returns the address of a machine on the network between the machines. */
const addressOf = (name: Name) => `10.77.0.${10 + numberOf(name)}`;
const podsOf = (name: Name) => `10.244.${numberOf(name)}.0/24`;

/** Adapts a machine to kubelet. Its kernel is that of the host, so kubelet gets files with the settings that it wants. */
const AS_NODE = `
for program in /var/lib/rkt/bin/*; do ln -s $program /usr/bin/; done
mkdir -p /var/lib/rkt/kubelet /var/lib/kubelet; mount --bind /var/lib/rkt/kubelet /var/lib/kubelet
mount --make-rshared /
[ -e /dev/kmsg ] || ln -s /dev/null /dev/kmsg
for each in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
  file=$(mktemp -p /run); echo "\${each#*=}" >"$file"
  if [ -e "/proc/sys/\${each%=*}" ]; then mount --bind "$file" "/proc/sys/\${each%=*}"; fi
done
ip route add default via 10.77.0.1
systemctl start crid`;

/** Returns kubeadm's file. kube-proxy leaves the size of the host's connection table alone. */
const kubeadmConfig = (registry: string, version: string) => `apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: ${version}
imageRepository: ${registry}
encryptionAlgorithm: ECDSA-P256
networking: { podSubnet: 10.244.0.0/16 }
etcd: { external: { endpoints: ["http://127.0.0.1:2379"] } }
apiServer: { extraArgs: [{ name: feature-gates, value: ImageVolume=true }] }
scheduler: { extraArgs: [{ name: leader-elect, value: "false" }] }
controllerManager: { extraArgs: [{ name: leader-elect, value: "false" }] }
---
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
featureGates: { ImageVolume: true }
# The host may keep its controllers in cgroup v1. kubelet would then not start a second time.
cgroupsPerQOS: false
enforceNodeAllocatable: [none]
failSwapOn: false
oomScoreAdj: 0
resolvConf: /etc/kubernetes/resolv.conf
evictionHard: { memory.available: 50Mi, nodefs.available: 1%, imagefs.available: 1% }
imageGCHighThresholdPercent: 100
---
apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
oomScoreAdj: 0
conntrack: { maxPerCore: 0 }`;

/** Returns what a network plugin would write: a bridge for the pods of a machine. It stands in for flannel. */
function networkFile(name: Name): string {
  const ipam = { type: "host-local", ranges: [[{ subnet: podsOf(name) }]] };
  const plugins = [{ type: "bridge", bridge: "cni0", isDefaultGateway: true, hairpinMode: true, ipam }];
  return fileEntry("/etc/cni/net.d/10-pods.conflist", JSON.stringify({ cniVersion: "1.0.0", name: "pods", plugins }));
}

async function runOn(machine: Machine, script: string): Promise<string> {
  const { exitCode, stdout, stderr } = await machine.exec(`set -e; ${script}`, { timeoutMs: scaled(COMMAND_MS) });
  if (exitCode !== 0) throw new Error(`${script}\nexit code ${exitCode}\n${stdout}${stderr}`);
  return stdout.trimEnd();
}

/** Two machines as containers with the image's root file system and upstream's kubeadm and kubelet, and a registry with the images of kubeadm. */
export class KubernetesContainers extends ClusterFixture {
  /** Image of a web server, with busybox. */
  readonly webImage: string;
  readonly #registry: string;

  private constructor(parts: AsyncDisposableStack, machines: ReadonlyMap<Name, Machine>, registry: string) {
    super({ parts, commandMs: COMMAND_MS });
    for (const [name, machine] of machines) this.byName.set(name, machine);
    this.#registry = registry;
    this.webImage = `${registry}/web:1`;
  }

  /** Boots the machines. `bin` has the programs of Kubernetes, `dnsBin` that of CoreDNS. */
  static async create(bin: string, dnsBin: string): Promise<KubernetesContainers> {
    await using parts = new AsyncDisposableStack();
    const work = parts.use(await tempDir("kubernetes"));
    const registry = parts.use(await TestRegistry.start());
    const services = { registry: registry.port };
    const containers = parts.use(await Containers.create(NAMES, services));
    const address = `${serviceAddress(services, "registry").host}:${registry.port}`;
    const kubeadm = async (...words: string[]) => (await run([join(bin, "kubeadm"), ...words])).stdout.trim();
    const version = await kubeadm("version", "--output=short");
    const listed = await kubeadm("config", "images", "list", `--kubernetes-version=${version}`, "--image-repository=x");
    const images = listed.match(/(?<=^x\/)(?:kube-|pause|coredns).*/gm) ?? [];
    const sources = { bins: [bin, dnsBin], rootfs: containers.rootfs };
    await pushKubernetesImages(registry, images, sources);
    if (FLANNEL !== undefined) {
      const files = { [FLANNEL_IMAGE]: flannelFiles(FLANNEL, findProgram("busybox") ?? "busybox") };
      await pushKubernetesImages(registry, [FLANNEL_IMAGE], { ...sources, files });
    }
    await registry.push("web:1", webImage("hello from a pod", 80));
    const files =
      fileEntry("/etc/containers/registries.conf", "[[registry]]", `location = "${address}"`, "insecure = true") +
      fileEntry("/etc/kubernetes/resolv.conf", "nameserver 10.77.0.1") +
      fileEntry("/etc/kubernetes/kubeadm.yaml", ...kubeadmConfig(address, version).split("\n"));
    const machines = new Map<Name, Machine>();
    for (const name of NAMES) {
      await mkdir(work.join(name, "rkt/bin"), { recursive: true });
      for (const program of ["kubelet", "kubeadm", "kubectl"])
        await copyFile(join(bin, program), work.join(name, "rkt/bin", program));
      const config = plainMachine(name, [name], containers) + files + (FLANNEL === undefined ? networkFile(name) : "");
      const machine = await containers.prepare(name, work.join(name), config);
      parts.defer(() => machine.kill());
      await machine.restart();
      const other = name === "m1" ? "m2" : "m1";
      await runOn(machine, AS_NODE);
      if (FLANNEL === undefined) await runOn(machine, `ip route add ${podsOf(other)} via ${addressOf(other)}`);
      machines.set(name, machine);
    }
    return new KubernetesContainers(parts.move(), machines, address);
  }

  /** Runs a script that must succeed. On m1, kubectl is the administrator's. */
  override async on(name: Name, script: string): Promise<string> {
    return await runOn(this.machine(name), `export KUBECONFIG=/etc/kubernetes/admin.conf HOME=/run\n${script}`);
  }

  /** Applies the manifest of a release of flannel. */
  async installFlannel(release: string): Promise<void> {
    const manifest = await flannelManifest(release, `${this.#registry}/${FLANNEL_IMAGE}`);
    await this.on("m1", `kubectl apply --filename=- <<'END'\n${manifest}\nEND`);
  }

  /** Repeats a script on m1 until it succeeds. */
  async eventually(script: string): Promise<string> {
    return await this.eventuallyOn("m1", script, COMMAND_MS / 2);
  }

  /** Creates a pod with one container of the web image on a node. */
  async addPod(name: string, node: Name, container: object = {}, spec: object = {}): Promise<void> {
    const containers = [{ name: "c", image: this.webImage, ...container }];
    const whole = { nodeName: node, terminationGracePeriodSeconds: 1, containers, ...spec };
    const pod = { apiVersion: "v1", kind: "Pod", metadata: { name, labels: { app: name } }, spec: whole };
    await this.on("m1", `kubectl create --validate=false --filename=- <<'END'\n${JSON.stringify(pod)}\nEND`);
  }

  /** Returns the pods, the last events, and what kubelet and crid have logged last. */
  async describe(): Promise<string> {
    const logs = "journalctl --unit=kubelet --unit=crid --lines=15 --output=cat | cut -c 1-400";
    const state = "kubectl get pods --all-namespaces --output=wide || :; kubectl events --all-namespaces | tail -n 20";
    const dns = "kubectl logs --namespace=kube-system --selector='k8s-app in (kube-dns,kube-proxy)' --tail=8 || :";
    return `${await this.on("m1", `${state}; ${dns}; ${logs}`)}\n${await this.on("m2", logs)}\n`;
  }
}
