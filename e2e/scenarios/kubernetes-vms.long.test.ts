// docs/guides/kubernetes.md on two VMs, with upstream's kubeadm, kubelet, control plane and kube-proxy.
import { writeFile } from "node:fs/promises";
import { kubernetesPrograms, scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { whyNot } from "../harness/kinds.ts";
import { KubernetesSite, onPage } from "../harness/kubernetes-site.ts";
import { whyNoLan } from "../harness/lan.ts";
import type { MtlsSite } from "../harness/mtls-site.ts";
import { whyNoRegistry } from "../harness/registry.ts";

const lack = whyNot("qemu") ?? whyNoRegistry() ?? (await whyNoLan());
const programs = lack === undefined ? await kubernetesPrograms() : ({ ok: false, reason: lack } as const);
if (!programs.ok) process.stdout.write(`skipped: Kubernetes on VMs: ${programs.reason}\n`);

const STATUS = ".status.containerStatuses[0]";

/** A part of kubelet's `/stats/summary`. */
interface Summary {
  readonly pods: readonly {
    readonly podRef: { readonly name: string };
    readonly containers: readonly {
      readonly cpu?: { readonly usageCoreNanoSeconds?: number };
      readonly memory?: { readonly workingSetBytes?: number };
    }[];
  }[];
}

describe.skipIf(!programs.ok)("Kubernetes on VMs", { timeout: scaled(1_800_000) }, () => {
  let cluster: KubernetesSite;
  let site: MtlsSite;

  beforeAll(async () => {
    cluster = await KubernetesSite.create(programs.ok ? programs.bin : "");
    site = cluster.machines.site;
    await cluster.describe();
    await cluster.machines.boot();
  }, scaled(1_800_000));
  afterAll(async () => await cluster?.[Symbol.asyncDispose]());
  keepEvidenceOfFailures("kubernetes-vms", () => site);

  /** Waits until a field of a container's status has a value. */
  const until = (name: string, field: string, value: string) =>
    site.sh(`kubectl wait --timeout=10m --for='jsonpath={${STATUS}.${field}}=${value}' pod/${name}`);
  const get = async (object: string, path: string) =>
    (await site.sh(`kubectl get ${object} --output='jsonpath={${path}}'`)).trim();
  const fieldOf = (name: string, field: string) => get(`pod/${name}`, `${STATUS}.${field}`);

  async function addPod(name: string, script: string, limits: object): Promise<void> {
    const command = ["sh", "-c", script];
    const containers = [{ name: "c", image: cluster.webImage, command, resources: { limits } }];
    const spec = { nodeName: "m2", restartPolicy: "Never", terminationGracePeriodSeconds: 1, containers };
    await writeFile(
      site.work.join("pod.json"),
      JSON.stringify({ apiVersion: "v1", kind: "Pod", metadata: { name }, spec }),
    );
    await site.sh("kubectl create --validate=false --filename=pod.json");
  }

  it("is set up by kubeadm init and join, with all their checks", async () => {
    const script = onPage("kubeadm init").replace("m2,m3", "m2");
    expect(script).not.toContain("ignore-preflight");
    expect(await site.sh(script)).toMatch(/initialized successfully.*This node has joined the cluster/s);
    await site.sh("kubectl wait --for=condition=Ready --timeout=10m nodes m1 m2");
    await site.sh(onPage("osctl status"));
    expect(await site.sh("etcdctl get --prefix --keys-only /registry/minions/")).toContain("/registry/minions/m2");
  });

  it("runs a Deployment, which each machine serves", async () => {
    await site.sh("kubectl taint nodes m1 node-role.kubernetes.io/control-plane-");
    await site.sh(onPage("create deployment").replace("nginx", cluster.webImage));
    const port = await get("service/web", "..nodePort");
    for (const host of cluster.machines.names.map((name) => cluster.machines.vms.addressOf(name))) {
      const answers = await site.eventually(
        `for i in 1 2 3 4 5 6; do busybox wget -Y off -qO- http://${host}:${port}/; done`,
      );
      expect(answers).toBe("hello from a pod\n".repeat(6));
    }
  });

  it("ends a container at its memory limit, resizes another, and keeps it over a restart of kubelet", async () => {
    await addPod("greedy", "x=a; while :; do x=$x$x; done", { memory: "16Mi" });
    await addPod("small", "exec busybox sleep 10000", { memory: "32Mi", cpu: "200m" });
    await until("greedy", "state.terminated.exitCode", "137");
    expect(await fieldOf("greedy", "state.terminated.reason")).toBe("OOMKilled");
    await until("small", "ready", "true");
    const id = await fieldOf("small", "containerID");
    const resources = { limits: { memory: "64Mi", cpu: "300m" }, requests: { memory: "64Mi", cpu: "300m" } };
    const patch = JSON.stringify({ spec: { containers: [{ name: "c", resources }] } });
    await site.sh(`kubectl patch pod small --subresource=resize --patch='${patch}'`);
    await until("small", "resources.limits.cpu", "300m");
    await site.on("m2", "systemctl restart kubelet");
    const limits = "kubectl exec small -- busybox cat /sys/fs/cgroup/memory.max /sys/fs/cgroup/cpu.max";
    expect(await site.eventually(limits)).toBe(`${64 << 20}\n30000 100000\n`);
    const metrics = "kubectl get --raw /api/v1/nodes/m2/proxy/metrics/cadvisor";
    await site.eventually(`${metrics} | grep '^container_memory_working_set_bytes{container="c",.*pod="small"} [1-9]'`);
    const usage = async () => {
      const { pods } = JSON.parse(await site.sh("kubectl get --raw /api/v1/nodes/m2/proxy/stats/summary")) as Summary;
      const { cpu, memory } = pods.find(({ podRef }) => podRef.name === "small")?.containers[0] ?? {};
      return Math.min(cpu?.usageCoreNanoSeconds ?? 0, memory?.workingSetBytes ?? 0);
    };
    // kubelet shows a container after its second sample. With QUIET_KUBELET, samples are 1 to 2 minutes apart.
    await expect.poll(usage, { timeout: scaled(300_000), interval: 5_000 }).toBeGreaterThan(0);
    expect(await fieldOf("small", "containerID")).toBe(id);
  });
});
