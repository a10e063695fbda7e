import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { eventually, freePort, runProcess, startProcess, type TempDir, tempDir } from "@keelson/testkit";
import { QUIET_KUBELET } from "./kubernetes-site.ts";
import { must } from "./registry.ts";
import { ROOT } from "./tools.ts";

/** One certificate for all: it may do everything, and is valid for the API server. */
const CERTIFICATE = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 2 -keyout key -out crt
  -subj /O=system:masters/CN=admin -addext subjectAltName=IP:127.0.0.1,DNS:*.lan.example`;

/** Upstream's control plane on our etcd, on the host's loopback. Two cores cannot emulate it while three nodes reboot. */
export class ControlPlane implements AsyncDisposable {
  readonly port: number;
  readonly #directory: TempDir;
  readonly #parts: AsyncDisposableStack;

  private constructor(parts: AsyncDisposableStack, directory: TempDir, port: number) {
    this.#parts = parts;
    this.#directory = directory;
    this.port = port;
  }

  /** @param bin directory of upstream's programs */
  static async start(bin: string): Promise<ControlPlane> {
    await using parts = new AsyncDisposableStack();
    const directory = parts.use(await tempDir("control-plane"));
    const [port, clients, peers] = [await freePort(), await freePort(), await freePort()];
    const start = (program: string, flags: string) =>
      parts.use(startProcess(program, flags.split(/\s+/), { cwd: directory.path }));
    await must("openssl", CERTIFICATE.split(/\s+/), directory.path);
    await writeFile(directory.join("config"), await kubeconfigOf(directory, `127.0.0.1:${port}`));
    const [etcd, peer] = [clients, peers].map((one) => `http://127.0.0.1:${one}`);
    start(
      join(ROOT, "bin/etcd"),
      `--data-dir=etcd --listen-client-urls=${etcd} --advertise-client-urls=${etcd} --listen-peer-urls=${peer}`,
    );
    start(
      join(bin, "kube-apiserver"),
      `--etcd-servers=${etcd} --bind-address=127.0.0.1 --secure-port=${port} --advertise-address=127.0.0.1 --endpoint-reconciler-type=none
      --service-cluster-ip-range=10.96.0.0/16 --authorization-mode=RBAC --client-ca-file=crt --tls-cert-file=crt --tls-private-key-file=key
      --service-account-issuer=https://kubernetes.default.svc --service-account-key-file=crt --service-account-signing-key-file=key`,
    );
    const ask = ["--kubeconfig", directory.join("config"), "get", "--raw", "/readyz"];
    const isReady = async () => (await runProcess(join(bin, "kubectl"), ask)).code === 0;
    await eventually(isReady, { what: "the API server", timeoutMs: 120_000, pauseMs: 500 });
    const client = "--kubeconfig=config --leader-elect=false --secure-port=0";
    start(join(bin, "kube-controller-manager"), `${client} --service-account-private-key-file=key --root-ca-file=crt`);
    start(join(bin, "kube-scheduler"), client);
    return new ControlPlane(parts.move(), directory, port);
  }

  /** File with which programs on the host reach it. */
  get kubeconfig(): string {
    return this.#directory.join("config");
  }

  /** Returns a script that gives a machine the files of `kubeadm join`, and starts its kubelet. */
  async joinScript(server: string): Promise<string> {
    const config = {
      apiVersion: "kubelet.config.k8s.io/v1beta1",
      kind: "KubeletConfiguration",
      containerRuntimeEndpoint: "unix:///run/crio/crio.sock",
      cgroupDriver: "systemd",
    };
    return `set -e; mkdir -p /etc/default /etc/extensions /etc/kubernetes /var/lib/kubelet
      echo '${await kubeconfigOf(this.#directory, server)}' >/etc/kubernetes/kubelet.conf
      echo '${JSON.stringify(config)}' >/var/lib/kubelet/config.yaml
      echo '${QUIET_KUBELET.join("\n")}' >/etc/default/kubelet
      ln -s /usr/share/keelson/extensions/kubernetes.raw /etc/extensions/
      systemctl restart systemd-sysext; systemctl enable --now --no-block kubelet`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#parts.disposeAsync();
  }
}

async function kubeconfigOf(directory: TempDir, server: string): Promise<string> {
  const [crt, key] = await Promise.all(["crt", "key"].map((name) => readFile(directory.join(name), "base64")));
  return JSON.stringify({
    apiVersion: "v1",
    kind: "Config",
    clusters: [{ name: "c", cluster: { server: `https://${server}`, "certificate-authority-data": crt } }],
    users: [{ name: "u", user: { "client-certificate-data": crt, "client-key-data": key } }],
    contexts: [{ name: "x", context: { cluster: "c", user: "u" } }],
    "current-context": "x",
  });
}
