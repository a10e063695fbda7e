// Upstream's kubelet, control plane and kubectl on crid and our etcd. The machine has no memory controller, so limits are tested in e2e.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { eventually, scaled } from "@keelson/testkit";
import type { Workload } from "@keelson/update/drain";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { HOME, Kubernetes, NODE_IP, pod, programs } from "./harness/kubernetes.ts";
import { IMAGE, SOCKET, TestNode, whyNoNode } from "./harness/node.ts";
import { MANIFESTS } from "./harness/pods.ts";

const reason = whyNoNode ?? (programs.ok ? undefined : programs.reason);
if (reason !== undefined) process.stdout.write(`skipped: a kubelet on crid: ${reason}\n`);

const DOCS = join(import.meta.dirname, "../../../docs/guides");
const DRAIN = join(import.meta.dirname, "harness/drain-program.ts");
const STATUS = ".status.containerStatuses[0]";
const READY = `get node node --output=jsonpath='{.status.conditions[?(@.type=="Ready")].message}'`;

describe.skipIf(reason !== undefined)("a kubelet on crid", () => {
  let node: TestNode;
  let cluster: Kubernetes;

  beforeAll(async () => {
    node = await TestNode.boot();
    await node.startCrid();
    cluster = await Kubernetes.start(node);
  }, scaled(400_000));
  afterAll(async () => await node?.[Symbol.asyncDispose]());

  const inside = (name: string, script: string) => cluster.kubectl(`exec --stdin ${name} --container=c -- sh`, script);
  const killCrid = () => node.sh("systemctl kill --signal=KILL --kill-who=main crid");
  /** Runs kubectl on a terminal of 100 x 40 characters. `typing` prints the keys, and can wait for output in /run/screen. */
  const onTerminal = (words: string, typing: string) =>
    cluster.shell(`shown() { until grep -q "$1" /run/screen; do sleep 0.1; done; }; : >/run/screen
      { ${typing}; } | script -qefc 'tty >/run/tty; stty rows 40 cols 100; kubectl ${words}' /dev/null >/run/screen
      status=$?; cat /run/screen; exit $status`);

  it("is ready when a plugin has written the network, and runs static pods in the node's network before", async () => {
    await node.write(
      `${HOME}/manifests/static.json`,
      JSON.stringify(pod("static", "sleep 1000", {}, { hostNetwork: true })),
    );
    await cluster.until(READY, /has no CNI configuration/);
    await cluster.until("get pod static-node", /Running/);
    await node.addNetwork();
    await cluster.until(READY, /posting ready status/);
    expect(await cluster.kubectl("get node node --output=wide")).toMatch(/keelson:\/\/\d/);
    await cluster.apply(...MANIFESTS);
  });

  it("runs a Deployment whose pods reach each other, and updates it while crid is killed", async () => {
    await cluster.kubectl("rollout status deployment/web");
    const address = await cluster.field("--selector=app=web", "{.items[0].status.podIP}");
    const other = await cluster.field("--selector=app=web", "{.items[1].metadata.name}");
    expect(await inside(other, `wget -qO- http://${address}:8080/`)).toBe("hello from a pod");
    // The last test counts the restarts of these pods, and kubelet repeats a start that the kill interrupts.
    await cluster.wait("echo hooks confined");
    await cluster.kubectl("set env deployment/web VERSION=2");
    await killCrid();
    await cluster.kubectl("rollout status deployment/web");
    await cluster.until("exec deployment/web -- env", /^VERSION=2$/m);
  });

  it("runs commands with their streams and exit codes", async () => {
    await cluster.wait("echo");
    expect((await cluster.kubectl("logs echo")).split("\n").toSorted()).toEqual(["err", "out"]);
    const result = await cluster.shell("kubectl exec echo -- sh -c 'echo 1; echo 2 >/dev/stderr; exit 7'");
    expect(result).toMatchObject({ exitCode: 7, stdout: "1\n", stderr: expect.stringMatching(/^2\n/) });
    const copy =
      "head -c 20000000 /dev/urandom >/run/data; kubectl exec --stdin echo -- cat </run/data | cmp - /run/data";
    expect(await cluster.shell(copy)).toMatchObject({ exitCode: 0, stderr: "" });
  });

  it("gives commands a terminal that follows the size of the user's", async () => {
    const { stdout, exitCode } = await onTerminal(
      "exec -it echo -- sh",
      `shown '#'; echo 'tty; stty size'; shown '40 100'; stty -F $(cat /run/tty) rows 50 cols 120
      echo 'until stty size | grep "^50.120"; do sleep 0.1; done; exit 4'; shown 'code 4'`,
    );
    expect(stdout).toMatch(/\/dev\/pts\/\d+\r\n40 100\r\n.*50 120\r\n/s);
    expect(exitCode).toBe(4);
  });

  it("shows all output of short commands on a terminal, also of one that leaves a process behind", async () => {
    const lines = Array.from({ length: 9000 }, (_, i) => `${i + 1}\r\n`).join("");
    for (const command of ["seq 9000", "seq 9000", 'sh -c "trap : HUP; setsid sleep 1000 <&2 & seq 9000"']) {
      const { stdout } = await onTerminal(`exec -it echo -- ${command}; echo end`, "shown end");
      expect(stdout.replace(lines, "lines ")).toBe("lines end\r\n");
    }
  });

  it("attaches to containers: with open input, with input that ends, with a terminal", async () => {
    const talk =
      "{ echo hello; until grep -q got /run/heard; do sleep 0.1; done; } | kubectl attach --stdin echo >/run/heard; cat /run/heard";
    expect((await cluster.shell(`: >/run/heard; ${talk}`)).stdout).toBe("got hello\n");
    await cluster.wait("once shell");
    expect(await cluster.kubectl("attach --quiet --stdin once", "12345")).toBe("5");
    const keys = `shown 'command prompt'; echo 'until stty size | grep "^40.100"; do sleep 0.1; done; exit 5'; shown '40 100'`;
    expect((await onTerminal("attach -it shell", keys)).stdout).toContain("40 100\r\n");
    await cluster.wait("shell", `jsonpath={${STATUS}.state.terminated.exitCode}=5`);
  });

  it("forwards ports of kubectl and of the node, after probes and hooks", async () => {
    await cluster.wait("hooks");
    await inside("hooks", "test -e /tmp/started");
    const { stdout } = await cluster.shell(`kubectl port-forward hooks 18080:8080 18081:8081 >/run/forward 2>&1 &
      until grep -q 18081 /run/forward; do sleep 0.1; done
      for i in 1 2 3; do busybox wget -qO- http://127.0.0.1:18080/ & jobs="$jobs $!"; done; wait $jobs
      busybox wget -qO- http://127.0.0.1:18081/; wait; grep -o 'localhost:8081 in the pod: connection refused' /run/forward | uniq`);
    expect(stdout).toBe(`${"hello from a pod\n".repeat(3)}localhost:8081 in the pod: connection refused\n`);
    expect(await node.sh(`busybox wget -qO- http://${NODE_IP}:8090/`)).toBe("hello from a pod");
  });

  it("restarts a container whose probe fails, and tells why others have ended or wait", async () => {
    await cluster.wait("live");
    await inside("live", "touch /tmp/ill");
    await cluster.wait("fails typo", "jsonpath={.status.phase}=Failed");
    const end = `{${STATUS}.state.terminated['exitCode','reason','message']}`.replaceAll("'", `'"'"'`);
    expect(await cluster.field("fails", end)).toBe("3 Error bye");
    expect(await cluster.field("typo", end)).toMatch(/^128 StartError .*no-such-program.* not found/);
    await cluster.until("get pod no-image", /ImagePull/);
    await cluster.wait("live", `jsonpath={${STATUS}.restartCount}=1`);
  });

  it("gives a pod its volumes, init containers, user and restrictions, and pulls with its login", async () => {
    await cluster.wait("confined private");
    const facts = await inside(
      "confined",
      `cat /map/a /secret/b /shared/c; id; stat -c %g /shared; hostname; cat /proc/sys/net/ipv4/ip_local_port_range /proc/sys/kernel/shm_rmid_forced; touch /tmp/x 2>&1
      grep -E '^(CapBnd|NoNewPrivs|Seccomp):' /proc/self/status; grep nameserver /etc/resolv.conf`,
    );
    expect(facts.replaceAll("\t", " ").split("\n")).toEqual([
      "123",
      "uid=1000(app) gid=1000(app) groups=1000(app),2000(extra),3000,4000",
      "3000",
      "given",
      "20000 30000",
      "1",
      "touch: /tmp/x: Read-only file system",
      "CapBnd: 0000000000000000",
      "NoNewPrivs: 1",
      "Seccomp: 2",
      "nameserver 10.96.0.10",
    ]);
  });

  it("shares namespaces with the node, within a pod, and with a container for debugging", async () => {
    await cluster.wait("privileged shares");
    expect(
      await inside("privileged", "mkdir /node/m; mount -t tmpfs t /node/m; echo x >/node/m/f; cat /proc/1/comm"),
    ).toBe("systemd");
    expect(await node.sh(`cat ${HOME}/node/m/f; umount ${HOME}/node/m; ! findmnt /run/crid/layers/rootfs`)).toBe("x");
    expect(await inside("shares", "cat /proc/1/comm")).toBe("pause");
    await cluster.kubectl(`debug private --image=${IMAGE} --target=c --container=debug -- cat /proc/1/cmdline`);
    await cluster.until("logs private --container=debug", /^sleep\0*1000/);
  });

  it("rotates logs, and has statistics and metrics with the names of pods", async () => {
    await cluster.wait("chatty");
    await eventually(() => node.sh("ls /var/log/pods/default_chatty_*/c/0.log.*"), {
      what: "a rotated log",
      timeoutMs: 60_000,
    });
    await inside("chatty", "touch /tmp/go");
    await cluster.until("logs chatty", /after$/);
    const proxy = "get --raw /api/v1/nodes/node/proxy";
    await cluster.until(
      `${proxy}/metrics/cadvisor | grep chatty`,
      /^container_cpu_usage_seconds_total\{container="c",.*image="127.*pod="chatty"/m,
    );
    await cluster.until(
      `${proxy}/metrics/cadvisor | grep chatty`,
      /^container_network_receive_bytes_total\{.*interface="eth0".*pod="chatty"/m,
    );
    await cluster.until(`${proxy}/stats/summary`, /"imageFs": \{[^}]*"usedBytes": [1-9]/);
  });

  const drainer = async <T = Workload[]>(words: string, variables = "") =>
    JSON.parse(await node.sh(`${variables} ${process.execPath} ${DRAIN} ${HOME}/drain.kubeconfig ${words}`)) as T;
  const isCordoned = async () => (await cluster.kubectl("get node node")).includes("SchedulingDisabled");

  it("is drained for an update within a budget, with the account of the manual", async () => {
    await cluster.kubectl("apply --filename=-", await readFile(join(DOCS, "drain-account.yaml"), "utf8"));
    await cluster.until("get --namespace=kube-system secret keelson-updated --output=yaml", /^ {2}token: /m);
    const [, commands] =
      /```sh\nkubectl apply -f drain-account.yaml\n(.*?)```/s.exec(await readFile(join(DOCS, "updates.md"), "utf8")) ??
      [];
    expect(await cluster.shell(`set -e; cd ${HOME}; ${commands}`)).toMatchObject({ exitCode: 0 });
    await cluster.kubectl("create poddisruptionbudget web --selector=app=web --min-available=1");
    await cluster.until("get poddisruptionbudget web --output=jsonpath={.status.disruptionsAllowed}", /^1$/);
    const before = await drainer("inspect");
    expect(before.map(({ name, blocker }) => blocker ?? name.slice(0, 15))).toEqual(Array(2).fill("pod default/web"));
    expect(await isCordoned()).toBe(false);
    const blocker = expect.stringMatching(/^The disruption budget web needs 1 healthy pods and has 1/);
    await expect.poll(() => drainer("evict")).toEqual([{ name: expect.any(String), uid: expect.any(String), blocker }]);
    // Later rounds of a drain leave out pods that were not there at its cordon.
    expect(await drainer("evict uid-of-an-earlier-pod")).toEqual([]);
    expect(await isCordoned()).toBe(true);
    const missing = `missing ${before[0]?.claim}`;
    expect(await drainer(missing)).toEqual([expect.stringMatching(/^ReplicaSet default\/web-/)]);
    expect(await drainer("whyNotReady", "BOOT_ID=next")).toBe("node node is not Ready yet");
    expect(await drainer("whyNotReady")).toBeNull();
    await drainer("uncordon");
    await expect.poll(() => drainer(missing)).toEqual([]);
  });

  it("keeps an administrator's cordon over a drain, and asks a budget that allows nothing only after the cordon", async () => {
    await cluster.kubectl(`patch poddisruptionbudget web --type=merge --patch='{"spec":{"minAvailable":2}}'`);
    const blocked = expect.objectContaining({ blocker: expect.stringContaining("budget web needs 2 healthy pods") });
    await cluster.until("get poddisruptionbudget web --output=jsonpath={.status.desiredHealthy}", /^2$/);
    expect((await drainer("inspect")).map(({ blocker }) => blocker)).toEqual([undefined, undefined]);
    await cluster.kubectl("cordon node");
    expect(await drainer("evict")).toEqual([blocked, blocked]);
    await drainer("uncordon");
    expect(await isCordoned()).toBe(true);
  });

  it("passes the health check of an update", async () => {
    await expect.poll(() => drainer(`health ${SOCKET}`)).toEqual({ outcome: "passed", detail: "" });
  });

  it("has restarted nothing because of crid, and leaves nothing of deleted pods", async () => {
    expect(await cluster.field("echo hooks confined", `{.items[*]${STATUS}.restartCount}`)).toBe("0 0 0");
    await node.sh(`rm ${HOME}/manifests/static.json`);
    await cluster.kubectl("delete deployments,pods --all --wait=false");
    const running = `systemctl list-units --plain --no-legend 'crio-*'; ls /run/rkt/net /run/rkt/crun /var/lib/cni/networks/pods | grep '^10\\|[0-9a-f]\\{64\\}' || :
      ip -brief link show type veth; iptables -t nat -S | grep 10.244 || :; findmnt -rn -o TARGET | grep '/run/crid/.*/' || :`;
    await expect.poll(() => node.sh(running), { interval: 500, timeout: scaled(100_000) }).toBe("");
  });
});
