// Pods of a real kubelet on crid and on Debian's containerd, in turns, each on a machine of its own: node bench/pods.ts [rounds] [pods at rest]
import { setTimeout as delay } from "node:timers/promises";
import { eventually, type Figure, notMeasured, renderFigures, saveFigures, upstreamPackage } from "@keelson/testkit";
import { Kubernetes, pod, programs } from "../test/harness/kubernetes.ts";
import { IMAGE, REGISTRY, TestNode, whyNoNode } from "../test/harness/node.ts";

const [ROUNDS = 10, AT_REST = 50] = process.argv.slice(2).map(Number);
const PODS = 10;
const REST_MS = 30_000;

/** Prints the memory (PSS, in kB) of all processes that pods need, other than their programs. */
const MEMORY = `for p in /proc/[0-9]*; do
  case $(cat $p/comm):$(cat $p/cgroup) in sleep:*) ;; containerd-shim*|pause:*|*kubepods*) cat $p/smaps_rollup ;; esac
done 2>/dev/null | awk '/^Pss:/ { sum += $2 } END { print sum + 0 }'`;

/** Ends when a number of pods have been ready. */
const untilReady = (count: number) => `rm -f /run/pods; mkfifo /run/pods
  kubectl get pods --watch --no-headers >/run/pods &
  awk -W interactive '$2 == "1/1" && !seen[$1]++ && ++ready == ${count} { exit }' </run/pods; kill $!`;

interface Runtime {
  readonly unit: string;
  readonly node: TestNode;
  readonly cluster: Kubernetes;
}

async function startCrid(node: TestNode): Promise<Runtime> {
  await node.startCrid();
  return { unit: "crid", node, cluster: await Kubernetes.start(node) };
}

async function startContainerd(node: TestNode, directories: readonly string[]): Promise<Runtime> {
  // runc fails to set limits in a machine without controllers, so containerd leaves control groups out. crid still makes its services.
  const cri = 'plugins."io.containerd.grpc.v1.cri"';
  await node.write(
    "/run/containerd.toml",
    `version = 2\n[${cri}]\nsandbox_image = "${REGISTRY}/pause:1"\ndisable_apparmor = true\nrestrict_oom_score_adj = true\ndisable_hugetlb_controller = true\ndisable_cgroup = true
    [${cri}.cni]\nbin_dir = "/usr/lib/cni"
    [${cri}.containerd.runtimes.runc]\nruntime_type = "io.containerd.runc.v2"\n`,
  );
  await node.sh(`cd /var/lib/rkt; umoci init --layout pause; umoci new --image pause:1; umoci insert --image pause:1 /usr/bin/catatonit /pause
    umoci config --image pause:1 --config.entrypoint /pause --config.cmd=-P
    skopeo copy --quiet --dest-tls-verify=false oci:pause:1 docker://${REGISTRY}/pause:1
    for directory in ${directories.join(" ")}; do find $directory/usr/bin $directory/usr/sbin -type f -exec ln -sf {} /usr/bin \\; 2>/dev/null || :; done
    systemd-run --quiet --unit=containerd -p Type=notify -p Delegate=yes containerd --config /run/containerd.toml`);
  return { unit: "containerd", node, cluster: await Kubernetes.start(node, "/run/containerd/containerd.sock") };
}

/** Returns the time until new pods are ready, in ms. */
async function addPods({ cluster }: Runtime, prefix: string, count: number): Promise<number> {
  const started = performance.now();
  await cluster.apply(
    ...Array.from({ length: count }, (_, i) => pod(`${prefix}-${i}`, "exec sleep 10000", { image: IMAGE })),
  );
  // `kubectl wait` would add 0.1 s for each pod.
  await cluster.shell(untilReady(count));
  return performance.now() - started;
}

async function removePods({ cluster, node }: Runtime): Promise<void> {
  await cluster.kubectl("delete pods --all");
  await eventually(async () => (await node.sh(MEMORY)) === "0", { what: "the end of all pods", timeoutMs: 100_000 });
}

/** Returns the memory of a runtime in MB, and its share of a core in percent, with the programs that it starts. */
async function atRest({ node, unit }: Runtime): Promise<{ pss: number; rss: number; cpu: number }> {
  const used = async () =>
    Number(await node.sh(`awk '/^usage_usec/ { print $2 }' /sys/fs/cgroup/system.slice/${unit}.service/cpu.stat`));
  await delay(REST_MS);
  const before = await used();
  await delay(REST_MS);
  const cpu = ((await used()) - before) / REST_MS / 10;
  const sums = await node.sh(`cat /proc/$(systemctl show -P MainPID ${unit})/smaps_rollup`);
  const megabytes = (line: RegExp) => Number(line.exec(sums)?.[1]) / 1000;
  return { pss: megabytes(/^Pss: +(\d+)/m), rss: megabytes(/^Rss: +(\d+)/m), cpu };
}

async function measure(directories: readonly string[]): Promise<Figure[]> {
  await using ours = await TestNode.boot();
  await using theirs = await TestNode.boot();
  for (const node of [ours, theirs]) await node.addNetwork();
  const runtimes = [await startCrid(ours), await startContainerd(theirs, directories)];
  const times = runtimes.map((): number[] => []);
  const memory: number[] = [];
  // The first round pulls the images.
  for (let round = 0; round <= ROUNDS; round++) {
    for (const [i, runtime] of runtimes.entries()) {
      // kubelet looks at its pods once a second. The rounds begin at all points of that period.
      await delay((1_000 * round) / ROUNDS);
      const ms = await addPods(runtime, `round-${round}`, round === 0 ? 1 : PODS);
      if (round > 0) times[i]?.push(ms);
      memory[i] = Number(await runtime.node.sh(MEMORY)) / 1000 / PODS;
      await removePods(runtime);
    }
  }
  for (const runtime of runtimes) await addPods(runtime, "rest", AT_REST);
  const rest = await Promise.all(runtimes.map(atRest));
  const figure = (
    what: string,
    unit: string,
    [value = 0, other = 0]: readonly number[],
    atMost?: (other: number) => number,
  ): Figure => ({
    part: "cri",
    what,
    unit,
    value,
    ...(atMost === undefined ? {} : { atMost: atMost(other) }),
    upstream: { name: "containerd and runc", value: other },
  });
  const means = times.map((all) => all.reduce((sum, ms) => sum + ms) / all.length);
  const server = `the server with ${AT_REST} pods`;
  const ofServers = (key: "pss" | "rss" | "cpu") => rest.map((each) => each[key]);
  return [
    figure(`${PODS} pods, until all are ready`, "ms", means, (other) => other),
    figure("memory for each pod (PSS)", "MB", memory, (other) => other / 2),
    figure(`${server}: memory (PSS)`, "MB", ofServers("pss"), () => 100),
    // It counts the pages of Node's program that Linux has mapped ahead: 33 to 71 MB for an empty script.
    figure(`${server}: memory (RSS)`, "MB", ofServers("rss")),
    figure(`${server}: processor at rest`, "%", ofServers("cpu"), () => 1),
  ];
}

const packages = [
  await upstreamPackage("containerd", "bookworm", { hasLibraries: true }),
  await upstreamPackage("runc", "bookworm", { hasLibraries: true }),
];
const reason = whyNoNode ?? [programs, ...packages].flatMap((each) => (each.ok ? [] : [each.reason]))[0];
const figures =
  reason === undefined
    ? await measure(packages.flatMap((each) => (each.ok ? [each.dir] : [])))
    : [notMeasured("cri", "pods of a kubelet", "ms", reason)];
if (!saveFigures(figures)) console.log(renderFigures(figures));
