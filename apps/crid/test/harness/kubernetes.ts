import { join, resolve } from "node:path";
import type { RunResult } from "@keelson/host/command";
import { eventually, kubernetesPrograms } from "@keelson/testkit";
import { IMAGE, SOCKET, type TestNode } from "./node.ts";

const ROOT = resolve(import.meta.dirname, "../../../..");
export const NODE_IP = "10.99.0.1";
/** Files of the cluster, in the machine. */
export const HOME = "/var/lib/rkt/kube";

/** Upstream's kubelet, control plane and kubectl. */
export const programs = await kubernetesPrograms();

/** One certificate for all: it may do everything, and is valid for all servers. */
const FILES = `
mkdir -p ${HOME}/manifests; cd ${HOME}
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 2 -keyout key -out crt -subj /O=system:masters/CN=admin \\
  -addext subjectAltName=IP:127.0.0.1,IP:${NODE_IP} 2>/dev/null
cat >config <<END
apiVersion: v1
kind: Config
clusters: [{name: c, cluster: {server: "https://127.0.0.1:6443", certificate-authority: $PWD/crt}}]
users: [{name: u, user: {client-certificate: $PWD/crt, client-key: $PWD/key}}]
contexts: [{name: x, context: {cluster: c, user: u}}]
current-context: x
END
echo 'nameserver 127.0.0.1' >resolv.conf
# The kernel is that of the host, so kubelet gets files with the values that it wants. It ends without /dev/kmsg.
[ -e /dev/kmsg ] || ln -s /dev/null /dev/kmsg
for each in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
  file=$(mktemp -p /run); echo "\${each#*=}" >"$file"
  if [ -e "/proc/sys/\${each%=*}" ]; then mount --bind "$file" "/proc/sys/\${each%=*}"; fi
done
`;

/** Prints the last lines of the parts that have failed. */
const FAILURES = `for unit in $(systemctl list-units --failed --plain --no-legend 'kube*' 'etcd*' | cut -d' ' -f1); do journalctl --unit $unit --lines=12 --output=cat; done`;

const kubeletConfig = (socket: string) => ({
  apiVersion: "kubelet.config.k8s.io/v1beta1",
  kind: "KubeletConfiguration",
  address: NODE_IP,
  authentication: { anonymous: { enabled: false }, webhook: { enabled: false }, x509: { clientCAFile: `${HOME}/crt` } },
  authorization: { mode: "AlwaysAllow" },
  tlsCertFile: `${HOME}/crt`,
  tlsPrivateKeyFile: `${HOME}/key`,
  containerRuntimeEndpoint: `unix://${socket}`,
  cgroupDriver: "systemd",
  failSwapOn: false,
  staticPodPath: `${HOME}/manifests`,
  resolvConf: `${HOME}/resolv.conf`,
  clusterDNS: ["10.96.0.10"],
  clusterDomain: "cluster.local",
  containerLogMaxSize: "100Ki",
  containerLogMonitorInterval: "3s",
  evictionHard: { "memory.available": "50Mi", "nodefs.available": "1%", "imagefs.available": "1%" },
  imageGCHighThresholdPercent: 100,
  // Lowering it needs a capability that the machine lacks.
  oomScoreAdj: 0,
});

/** Fields of a manifest. */
export type Manifest = Readonly<Record<string, unknown>>;

/** Returns a pod whose container `c` runs a script. */
export function pod(name: string, script: string, container: Manifest = {}, spec: Manifest = {}): Manifest {
  const containers = [{ name: "c", image: IMAGE, command: ["sh", "-c", script], ...container }];
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name, labels: { app: name } },
    spec: { terminationGracePeriodSeconds: 1, containers, ...spec },
  };
}

/** A cluster of one node: upstream's control plane on our etcd, and upstream's kubelet. */
export class Kubernetes {
  readonly #node: TestNode;

  private constructor(node: TestNode) {
    this.#node = node;
  }

  /** Starts all parts as services of the machine, and waits until the node is registered. */
  static async start(node: TestNode, socket = SOCKET): Promise<Kubernetes> {
    if (!programs.ok) throw new Error(programs.reason);
    await node.sh(`${FILES} ln -sf ${programs.bin}/kubectl /usr/bin/kubectl`);
    await node.write(`${HOME}/kubelet.json`, JSON.stringify(kubeletConfig(socket)));
    const start = (name: string, flags: string, path = join(programs.bin, name)) =>
      node.sh(`systemd-run --quiet --unit=${name} --working-directory=${HOME} ${path} ${flags}`);
    await start("etcd", `${ROOT}/apps/etcd/src/main.ts --data-dir=etcd --log-level=warn`, process.execPath);
    await start(
      "kube-apiserver",
      `--etcd-servers=http://127.0.0.1:2379 --advertise-address=${NODE_IP} --service-cluster-ip-range=10.96.0.0/16 --allow-privileged --authorization-mode=RBAC \\
      --client-ca-file=crt --tls-cert-file=crt --tls-private-key-file=key --kubelet-certificate-authority=crt --kubelet-client-certificate=crt \\
      --kubelet-client-key=key --kubelet-preferred-address-types=InternalIP --service-account-issuer=https://kubernetes.default.svc \\
      --service-account-key-file=crt --service-account-signing-key-file=key`,
    );
    const cluster = new Kubernetes(node);
    await cluster.until("get --raw /readyz", /ok/);
    const client = "--kubeconfig=config --leader-elect=false --secure-port=0";
    await start("kube-controller-manager", `${client} --service-account-private-key-file=key --root-ca-file=crt`);
    await start("kube-scheduler", client);
    await start("kubelet", `--config=kubelet.json --kubeconfig=config --hostname-override=node --node-ip=${NODE_IP}`);
    await cluster.until("get node/node serviceaccount/default", /default/);
    return cluster;
  }

  /** Runs a script in which `kubectl` reaches the cluster. */
  async shell(script: string, input = ""): Promise<RunResult> {
    const argv = ["env", `KUBECONFIG=${HOME}/config`, `HOME=${HOME}`, "sh", "-c", script] as const;
    return await this.#node.machine.box.exec(argv, { input, check: false, timeoutMs: 110_000 });
  }

  /** Runs kubectl, which must succeed. */
  async kubectl(words: string, input = ""): Promise<string> {
    const { exitCode, stdout, stderr } = await this.shell(`kubectl ${words}`, input);
    if (exitCode !== 0) throw new Error(`kubectl ${words}: ${stderr}`);
    return stdout.trimEnd();
  }

  async apply(...items: readonly Manifest[]): Promise<void> {
    await this.kubectl(
      "create --validate=false --filename=-",
      JSON.stringify({ apiVersion: "v1", kind: "List", items }),
    );
  }

  /** Repeats a command until its output matches, or a part of the cluster has failed. */
  async until(words: string, wanted: RegExp): Promise<void> {
    const check = async () => {
      const text = await this.kubectl(words).catch((error: unknown) => new Error(String(error)));
      if (typeof text === "string" && wanted.test(text)) return "";
      const failures = await this.#node.sh(FAILURES);
      if (failures === "") throw new Error(String(text));
      return failures;
    };
    const failures = await eventually(check, { what: `kubectl ${words}: ${wanted}`, timeoutMs: 110_000, pauseMs: 250 });
    if (failures !== "") throw new Error(`a part of the cluster has failed:\n${failures}`);
  }

  /** Waits for a pod, or for all that a selector names. The error has their events. */
  async wait(what: string, condition = "condition=Ready"): Promise<void> {
    const { exitCode, stderr } = await this.shell(`kubectl wait --timeout=100s --for='${condition}' pod ${what}`);
    if (exitCode !== 0) throw new Error(`${stderr}\n${await this.kubectl(`describe pod ${what}`)}`);
  }

  /** Returns fields of a pod by a JSONPath template. */
  async field(name: string, template: string): Promise<string> {
    return await this.kubectl(`get pod ${name} --output=jsonpath='${template}'`);
  }
}
