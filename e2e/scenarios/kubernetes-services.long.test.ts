// Upstream's kubeadm, kubelet, control plane, kube-proxy and CoreDNS on two machines as containers, with flannel if `KEELSON_FLANNEL` names it.
import { corednsProgram, kubernetesPrograms, scaled } from "@keelson/testkit";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { FLANNEL } from "../harness/flannel.ts";
import { whyNot } from "../harness/kinds.ts";
import { KubernetesContainers } from "../harness/kubernetes-containers.ts";
import { whyNoRegistry } from "../harness/registry.ts";

const lack = whyNot("container") ?? whyNoRegistry();
const programs = lack === undefined ? await kubernetesPrograms() : ({ ok: false, reason: lack } as const);
const coredns = programs.ok ? await corednsProgram() : programs;
if (!coredns.ok) process.stdout.write(`skipped: Services of Kubernetes: ${coredns.reason}\n`);
else if (FLANNEL === undefined) process.stdout.write("skipped: flannel: KEELSON_FLANNEL does not name its programs\n");

/** The checks of kubeadm are about the host's kernel here. The test on VMs passes them. */
const UNCHECKED = "--ignore-preflight-errors=all";

describe.skipIf(!coredns.ok)("Kubernetes on two machines", { timeout: scaled(900_000) }, () => {
  let cluster: KubernetesContainers;

  beforeAll(async () => {
    if (programs.ok && coredns.ok) cluster = await KubernetesContainers.create(programs.bin, coredns.bin);
  }, scaled(1_800_000));
  afterAll(async () => await cluster?.[Symbol.asyncDispose]());
  afterEach(async ({ task }) => {
    if (task.result?.state === "fail") process.stdout.write(await cluster.describe());
  });

  const ready = (what: string) => cluster.on("m1", `kubectl wait --for=condition=Ready --timeout=5m ${what}`);

  it("is set up by kubeadm, with kube-proxy and CoreDNS", async () => {
    await cluster.on("m1", `kubeadm init --config=/etc/kubernetes/kubeadm.yaml ${UNCHECKED}`);
    // The CoreDNS of conda-forge is older than this setting of its cache.
    const corefile = "kubectl --namespace=kube-system get configmap coredns --output=yaml";
    await cluster.on("m1", `${corefile} | sed -E '/^ +disable (success|denial)/d' | kubectl replace --filename=-`);
    await cluster.on("m1", "kubectl --namespace=kube-system delete pods --selector=k8s-app=kube-dns --wait=false");
    const join = await cluster.on("m1", "kubeadm token create --print-join-command");
    expect(await cluster.on("m2", `${join} ${UNCHECKED}`)).toContain("This node has joined the cluster");
    if (FLANNEL !== undefined) await cluster.installFlannel(FLANNEL);
    await ready("nodes m1 m2");
    for (const name of ["daemonset/kube-proxy", "deployment/coredns"])
      await cluster.on("m1", `kubectl --namespace=kube-system rollout status --timeout=5m ${name}`);
  });

  it("lets a pod reach a Service on the other node by its name, in both directions", async () => {
    for (const node of ["m1", "m2"] as const) {
      await cluster.addPod(`web-${node}`, node);
      await cluster.on("m1", `kubectl expose pod web-${node} --port=8080 --target-port=80 --name=on-${node}`);
    }
    await ready("pods web-m1 web-m2");
    for (const [from, name] of [
      ["m1", "on-m2"],
      ["m2", "on-m1.default.svc.cluster.local"],
    ]) {
      const page = `kubectl exec web-${from} -- busybox timeout 10 busybox wget -qO- http://${name}:8080/`;
      expect(await cluster.eventually(page)).toBe("hello from a pod");
    }
  });

  it.runIf(FLANNEL !== undefined)("carries the traffic between the nodes in flannel's vxlan", async () => {
    for (const node of ["m1", "m2"] as const) {
      expect(await cluster.on(node, "ip -details link show flannel.1")).toContain("vxlan");
      expect(Number(await cluster.on(node, "cat /sys/class/net/flannel.1/statistics/rx_packets"))).toBeGreaterThan(0);
    }
  });

  it("mounts an image as a volume", async () => {
    const volumes = [{ name: "image", image: { reference: cluster.webImage } }];
    const volumeMounts = [{ name: "image", mountPath: "/pages", subPath: "www" }];
    await cluster.addPod("reader", "m2", { volumeMounts }, { volumes });
    await ready("pod/reader");
    expect(await cluster.on("m1", "kubectl exec reader -- busybox cat /pages/index.html")).toBe("hello from a pod");
  });

  // kubelet takes this figure for limits of ephemeral-storage. It evicts only where the host gives it the controllers for CPU and memory.
  it("lets kubelet count the files that a container writes", async () => {
    const command = ["sh", "-c", "busybox head -c 40000000 /dev/urandom >/tmp/big; exec busybox sleep 10000"];
    await cluster.addPod("writer", "m2", { command });
    const metrics = "kubectl get --raw /api/v1/nodes/m2/proxy/metrics/cadvisor";
    const usage = `${metrics} | grep '^container_fs_usage_bytes{container="c",.*pod="writer"}' | cut -d ' ' -f 2`;
    await expect.poll(async () => Number(await cluster.on("m1", usage)), { interval: 5_000 }).toBeGreaterThan(40e6);
  });
});
