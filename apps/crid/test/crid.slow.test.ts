// What a kubelet does not show: kills, full disks, lost processes, refusals.
import { readFile } from "node:fs/promises";
import { CONTAINER_RUNNING, CriClient, images, runtime } from "@keelson/cri/testing";
import { Status } from "@keelson/grpc";
import { MountPropagation, NamespaceMode, PodSandboxState } from "@keelson/proto/cri";
import { eventually, Prng } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { IMAGE, PRIVATE, SOCKET, TestNode, whyNoNode } from "./harness/node.ts";

const UNTIL_GO = "until [ -e /dev/shm/go ]; do sleep 0.05; done";
const ADDRESSES = "ls /var/lib/cni/networks/pods | grep ^10 || :";

describe.skipIf(whyNoNode !== undefined)("crid", () => {
  let node: TestNode;
  let client: CriClient;

  beforeAll(async () => {
    node = await TestNode.boot();
    await node.addNetwork();
    await node.startCrid();
    client = new CriClient({
      channel: node.channel,
      image: IMAGE,
      readFile: (path) => readFile(node.path(path), "utf8"),
    });
    await client.call(images.pullImage, { image: { image: IMAGE } });
  });
  afterAll(async () => await node?.[Symbol.asyncDispose]());

  const go = (sandbox: string) => node.sh(`: >/run/crid/${sandbox}/shm/go`);
  const sandboxStatus = async (podSandboxId: string) =>
    (await client.call(runtime.podSandboxStatus, { podSandboxId })).status;
  const startCrid = async () => {
    await node.sh("systemctl start crid");
    await client.ready();
  };

  it("has each line in the log once, although it is killed while it writes them", async () => {
    const seed = Number(process.env["SEED"] ?? Date.now() % 1e6);
    process.stdout.write(`SEED=${seed}\n`);
    const random = new Prng(seed);
    const sandbox = await client.sandbox();
    const script =
      "i=0; until [ -e /dev/shm/go ]; do seq $((i + 1)) $((i + 1000)); i=$((i + 1000)); sleep 0.02; done; printf end >&2";
    const id = await client.run(sandbox, script);
    const { logPath } = await client.status(id);
    for (let kills = 0; kills < 4; kills++) {
      const more = `size=$(($(stat -c %s ${logPath}) + ${random.between(1, 500_000)})); until [ $(stat -c %s ${logPath}) -gt $size ]; do :; done`;
      await node.sh(`pid=$(systemctl show -P MainPID crid); ${more}; kill -KILL $pid`);
      await client.ready();
    }
    await go(sandbox);
    expect(await client.ended(id)).toMatchObject({ exitCode: 0, reason: "Completed" });
    const lines = await client.log(id);
    expect(lines.pop()).toBe("stderr F end");
    expect(lines.findIndex((line, i) => line !== `stdout F ${i + 1}`)).toBe(-1);
    expect(lines.length % 1000).toBe(0);
  });

  it("lets containers write and end while it is stopped, and frees the space of their output", async () => {
    const sandbox = await client.sandbox();
    const id = await client.run(sandbox, `${UNTIL_GO}; seq 300000; exit 6`);
    await node.sh("systemctl stop crid");
    await go(sandbox);
    await eventually(() => node.sh(`! systemctl is-active crio-${id}`), { what: "the end of the container" });
    await startCrid();
    expect(await client.ended(id)).toMatchObject({ exitCode: 6, reason: "Error" });
    expect(await client.log(id)).toHaveLength(300_000);
    expect(Number.parseInt(await node.sh(`du -k /var/lib/rkt/pods/cri/${sandbox}/apps/${id}/stdout`), 10)).toBeLessThan(
      300,
    );
  });

  it("makes a container wait that writes faster than its log, also while it is stopped, and kills it at once", async () => {
    const sandbox = await client.sandbox();
    const line = "x".repeat(2000);
    const id = await client.run(sandbox, `${UNTIL_GO}; yes ${line} >&2 & exec yes ${line}`, { logPath: "" });
    const directory = `/var/lib/rkt/pods/cri/${sandbox}/apps/${id}`;
    const mebibytes = async (flags: string) =>
      (await node.sh(`du -m ${flags} ${directory}/stdout ${directory}/stderr | cut -f1`)).split("\n").map(Number);
    await node.sh("systemctl stop crid");
    await go(sandbox);
    // Both copiers have stopped reading.
    const group = `/sys/fs/cgroup$(systemctl show -P ControlGroup crio-${sandbox})/cgroup.procs`;
    await expect.poll(() => node.sh(`ps -o args -p $(paste -sd, ${group}) | grep -cx 'sleep 1' || :`)).toBe("2");
    expect(Math.min(...(await mebibytes("")))).toBeGreaterThanOrEqual(28);
    expect(Math.max(...(await mebibytes("")))).toBeLessThanOrEqual(33);
    await startCrid();
    await expect.poll(async () => Math.min(...(await mebibytes("--apparent-size")))).toBeGreaterThan(100);
    expect(Math.max(...(await mebibytes("")))).toBeLessThanOrEqual(33);
    await client.call(runtime.stopContainer, { containerId: id });
    expect((await client.status(id)).exitCode).toBe(137);
  });

  it("logs all output of containers with a terminal that end at once", async () => {
    const sandbox = await client.sandbox();
    const lines = Array.from({ length: 9000 }, (_, i) => `stdout F ${i + 1}`);
    for (let round = 0; round < 5; round++) {
      const id = await client.run(sandbox, "seq 9000; tty; exit 6", { tty: true });
      expect(await client.ended(id)).toMatchObject({ exitCode: 6, reason: "Error" });
      expect((await client.log(id)).map((line) => line.trimEnd())).toEqual([...lines, "stdout F /dev/pts/0"]);
    }
    // Only the pause process remains.
    const processes = `cat /sys/fs/cgroup$(systemctl show -P ControlGroup crio-${sandbox})/cgroup.procs | wc -l`;
    await expect.poll(() => node.sh(processes)).toBe("1");
  });

  it("keeps the terminal of a container over its own restart, also while no process has it open", async () => {
    const sandbox = await client.sandbox();
    const script = `trap 'exit 1' HUP; echo before; exec </dev/null >/dev/null 2>&1; ${UNTIL_GO}; echo after >/dev/console`;
    const id = await client.run(sandbox, script, { tty: true });
    await node.sh("systemctl stop crid");
    await startCrid();
    await go(sandbox);
    expect((await client.ended(id)).exitCode).toBe(0);
    expect((await client.log(id)).map((line) => line.trimEnd())).toEqual(["stdout F before", "stdout F after"]);
  });

  it("ends a container whose terminal was lost by a kill during its start", async () => {
    const id = await client.run(await client.sandbox(), "sleep 1000", { tty: true });
    // What such a kill leaves: the socket at which crid waited for the terminal.
    await node.sh(`systemctl stop crid; : >/run/crid/${id}/terminal`);
    await startCrid();
    expect((await client.ended(id)).exitCode).toBe(137);
  });

  it("keeps a container alive on a full disk, and logs again afterwards", async () => {
    const sandbox = await client.sandbox({ logDirectory: "/run/small/logs" });
    const id = await client.create(sandbox, "seq 500000; : >/dev/shm/done; while :; do echo later; sleep 0.1; done");
    const spool = `/var/lib/rkt/pods/cri/${sandbox}/apps/${id}/stdout`;
    await node.sh(`mkdir /run/small; mount -t tmpfs -o size=1m t /run/small; : >/run/small/spool; mount --bind /run/small/spool ${spool}
      cat /dev/zero >/run/small/ballast || :`);
    await client.call(runtime.startContainer, { containerId: id });
    await eventually(() => node.sh(`ls /run/crid/${sandbox}/shm/done; rm /run/small/ballast`), { what: "all output" });
    await expect.poll(async () => (await client.log(id)).at(-1)).toBe("stdout F later");
    expect((await client.status(id)).state).toBe(CONTAINER_RUNNING);
    await client.call(runtime.stopContainer, { containerId: id });
    await node.sh(`umount ${spool}`);
  });

  it("stops a container with its signal, or kills it after its time, and kills a command after its own", async () => {
    const sandbox = await client.sandbox();
    const [polite, deaf] = [
      await client.run(sandbox, "trap 'exit 9' TERM; echo up; sleep 1000 & wait"),
      await client.run(sandbox, "sleep 1000"),
    ];
    await expect(client.exec(deaf, "sleep 999 & sleep 998", 1n)).rejects.toMatchObject({
      status: Status.DEADLINE_EXCEEDED,
    });
    await expect.poll(() => client.exec(deaf, "ps")).not.toMatch(/sleep 99/);
    await expect.poll(() => client.log(polite)).toEqual(["stdout F up"]);
    await client.call(runtime.stopContainer, { containerId: polite, timeout: 1000n });
    await client.call(runtime.stopContainer, { containerId: deaf, timeout: 1n });
    expect([await client.status(polite), await client.status(deaf)]).toMatchObject([
      { exitCode: 9 },
      { exitCode: 137 },
    ]);
  });

  it("gives a container copies of devices from anywhere on the node", async () => {
    await node.sh("mkdir -p /var/lib/kubelet/d; cd /var/lib/kubelet; mknod -m 660 d/zero c 1 5; ln -s d/zero link");
    const devices = [
      { hostPath: "/var/lib/kubelet/link", containerPath: "/disk", permissions: "rw" },
      { hostPath: "/var/lib/kubelet/d", containerPath: "/dev/all" },
    ];
    const script = "for each in /disk /dev/all/zero; do head -c 5 $each | wc -c; stat -c %a $each; chown 7 $each; done";
    const id = await client.run(await client.sandbox(), script, { devices });
    expect((await client.ended(id)).exitCode).toBe(0);
    expect(await client.log(id)).toEqual(["5", "660", "5", "660"].map((line) => `stdout F ${line}`));
    expect(await node.sh("stat -c %u /var/lib/kubelet/d/zero")).toBe("0");
  });

  it("mounts images and their subpaths read-only, and none of them on the node", async () => {
    const sandbox = await client.sandbox({ linux: { securityContext: { privileged: true } } });
    const image = (containerPath: string, imageSubPath = "") => ({
      containerPath,
      image: { image: IMAGE },
      imageSubPath,
    });
    const mounts = [image("/whole"), image("/pages", "www"), image("/page", "www/index.html")];
    const script =
      "cat /whole/www/index.html /pages/index.html /page; touch /whole/a /pages/a 2>&1 | grep -c Read-only; exec sleep 1000";
    const shared = { containerPath: "/mnt", hostPath: "/mnt", propagation: MountPropagation.PROPAGATION_BIDIRECTIONAL };
    for (const more of [[], [shared], [shared]]) {
      const id = await client.run(sandbox, script, { mounts: [...mounts, ...more] });
      await expect.poll(() => client.log(id)).toEqual([...Array(3).fill("stdout F hello from a pod"), "stdout F 2"]);
    }
    expect(await node.sh("grep -c /run/crid/images/ /proc/1/mountinfo || :")).toBe("0");
    await expect(client.run(sandbox, "true", { mounts: [image("/a", "absent")] })).rejects.toThrow("has no absent");
    await client.call(runtime.stopPodSandbox, { podSandboxId: sandbox });
  });

  it("has the files that a container writes where cAdvisor counts them", async () => {
    const sandbox = await client.sandbox();
    const id = await client.run(sandbox, "head -c 3000000 /dev/urandom >/big");
    await client.ended(id);
    expect(await node.sh(`find /var/lib/rkt/pods/cri/${sandbox}/apps/${id}/diff -size +1M -printf %f`)).toBe("big");
    const written = async () =>
      (await client.call(runtime.containerStats, { containerId: id })).stats?.writableLayer?.usedBytes?.value;
    await expect.poll(written).toBeGreaterThan(3_000_000n);
  });

  it("lets a program of another user have the capabilities of its file, also without privilege escalation", async () => {
    // cap_net_bind_service=ep, set with setxattr(2) of amd64 or arm64.
    const call = process.arch === "x64" ? 188 : 5;
    await node.sh(`mkdir /var/lib/rkt/capable; cd /var/lib/rkt/capable; cp /usr/bin/busybox grep
      perl -e 'syscall(${call}, my $p = "grep", my $n = "security.capability", my $v = pack("V5", 0x2000001, 1 << 10), 20, 0) == 0 or die'`);
    const capabilities = { dropCapabilities: ["ALL"], addCapabilities: ["NET_BIND_SERVICE"] };
    const id = await client.run(await client.sandbox(), "", {
      command: ["/capable/grep", "CapEff", "/proc/self/status"],
      mounts: [{ containerPath: "/capable", hostPath: "/var/lib/rkt/capable" }],
      linux: { securityContext: { runAsUser: { value: 101n }, noNewPrivs: true, capabilities } },
    });
    await client.ended(id);
    expect(await client.log(id)).toEqual(["stdout F CapEff:\t0000000000000400"]);
    const plain = await client.run(
      await client.sandbox(),
      "grep -E 'Cap(Eff|Prm)' /proc/self/status | grep -c '0000000000000000'",
      {
        linux: { securityContext: { runAsUser: { value: 101n }, noNewPrivs: true, capabilities } },
      },
    );
    await client.ended(plain);
    expect(await client.log(plain)).toEqual(["stdout F 2"]);
  });

  it("names the timeout of a network plugin, for which a sandbox waits nearly as long as kubelet", async () => {
    const sandbox = await client.sandbox();
    expect(await node.sh(`systemctl show -P Environment crio-${sandbox}`)).toBe("RKT_ADD_SECONDS=220");
    const script = `cp -a /var/lib/rkt/pods/cri/${sandbox} /run/slow; sed -i s/${sandbox}/slow/ /run/slow/start; cd /run/slow/net; echo yes >free
      mv 0-pods/00-bridge 0-pods/00-slow; mkdir -p /opt/cni/bin; printf '#!/bin/sh\\n[ $CNI_COMMAND = DEL ] || exec sleep 100' >/opt/cni/bin/slow
      chmod 755 /opt/cni/bin/slow; RKT_ADD_SECONDS=0.2 unshare --net /usr/lib/rkt/rt-net add /run/slow 2>&1 || :`;
    expect(await node.sh(script)).toContain("ADD of 00-slow failed: the plugin slow did not answer within 0.2 s");
  });

  it("ends what a container among the processes of the node leaves behind", async () => {
    const linux = { securityContext: { namespaceOptions: { pid: NamespaceMode.NODE } } };
    const id = await client.run(await client.sandbox({ linux }), "sleep 997 & exit 2", { linux });
    expect((await client.ended(id)).exitCode).toBe(2);
    expect(await node.sh("ps -e -o args")).not.toMatch(/^sleep 997/m);
  });

  it("notices a sandbox whose process was killed, and frees its address", async () => {
    const sandbox = await client.sandbox();
    const id = await client.run(sandbox, "sleep 1000", {
      annotations: { "io.kubernetes.pod.terminationGracePeriod": "0" },
    });
    const ip = (await sandboxStatus(sandbox))?.network?.ip;
    expect((await node.sh(ADDRESSES)).split("\n")).toContain(ip);
    await node.sh(`systemctl kill --signal=KILL --kill-who=main crio-${sandbox}`);
    await client.ended(id);
    expect((await sandboxStatus(sandbox))?.state).toBe(PodSandboxState.SANDBOX_NOTREADY);
    await client.call(runtime.stopPodSandbox, { podSandboxId: sandbox });
    expect((await node.sh(ADDRESSES)).split("\n")).not.toContain(ip);
  });

  it("shares the store with rkt, whose collection of garbage leaves its pods alone", async () => {
    await node.machine.install("rkt");
    const sandbox = await client.sandbox();
    const id = await client.create(sandbox, "cat /www/index.html");
    await node.sh("rkt gc --grace-period=0s; rkt image gc --grace-period=0s");
    expect((await client.call(images.listImages, {})).images).toEqual([]);
    await client.call(runtime.startContainer, { containerId: id });
    await client.ended(id);
    expect(await client.log(id)).toEqual(["stdout F hello from a pod"]);
    expect(await node.sh(`ls /run/rkt/net/${sandbox}; rkt fetch ${IMAGE} >/dev/null`)).toBe("0-pods");
    expect((await client.call(images.imageStatus, { image: { image: IMAGE } })).image?.repoTags).toEqual([IMAGE]);
  });

  it("uses the login of a pull for no other, and writes it to no log", async () => {
    const { image, ...auth } = PRIVATE;
    await client.call(images.pullImage, { image: { image }, auth });
    await expect(client.call(images.pullImage, { image: { image } })).rejects.toThrow(/login/);
    await expect(
      client.call(images.pullImage, { image: { image }, auth: { ...auth, password: "wrong-word" } }),
    ).rejects.toThrow(/login/);
    expect(await node.sh("journalctl --unit crid")).not.toMatch(/wrong-word|secret\b/);
  });

  it("refuses what it cannot do with the remedy, and leaves nothing of it", async () => {
    const sandbox = await client.sandbox();
    const files = () =>
      node.sh(`ls /var/lib/rkt/pods/cri; find /var/lib/rkt/pods/cri/${sandbox} -path "*/apps/*"; ${ADDRESSES}`);
    const before = await files();
    const onNode = { securityContext: { namespaceOptions: { network: NamespaceMode.NODE } } };
    await expect(client.sandbox({ linux: { cgroupParent: "/kubepods/pod1" } })).rejects.toThrow(
      "cgroupDriver to systemd",
    );
    await expect(client.sandbox({ linux: { ...onNode, sysctls: { "net.ipv4.ip_forward": "0" } } })).rejects.toThrow(
      "the whole node",
    );
    await expect(client.sandbox({ linux: { sysctls: { "net.no.such": "1" } } })).rejects.toThrow(/net.no.such/);
    await expect(client.create(sandbox, "true", { linux: { securityContext: { privileged: true } } })).rejects.toThrow(
      "privileged sandbox",
    );
    await expect(
      client.create(sandbox, "true", { linux: { securityContext: { runAsUsername: "ghost" } } }),
    ).rejects.toThrow("ghost");
    await expect(
      client.create(sandbox, "true", { mounts: [{ containerPath: "/data", image: { image: "absent:1" } }] }),
    ).rejects.toMatchObject({ status: Status.NOT_FOUND, message: expect.stringContaining("pull it first") });
    await expect(client.create(sandbox, "true", { devices: [{ hostPath: "/etc/passwd" }] })).rejects.toThrow(
      "not a device",
    );
    await node.write("/etc/cni/net.d/00-first.conf", '{"cniVersion":"1.0.0","name":"other","type":"absent"}');
    await expect(client.sandbox()).rejects.toThrow("plugin absent is not in");
    await node.sh("rm /etc/cni/net.d/00-first.conf");
    expect(await files()).toBe(before);
  });

  it("is closed to other users, and to a second crid", async () => {
    expect(await node.sh(`stat -c %a /run/crio ${SOCKET}`)).toBe("700\n700");
    expect(await node.machine.shell("crid")).toMatchObject({
      exitCode: 1,
      stderr: `crid: another runtime serves ${SOCKET}\n`,
    });
    const { url } = await client.call(runtime.portForward, { podSandboxId: await client.sandbox() });
    const upgrade = (to: string) =>
      node.sh(`printf 'POST ${new URL(to).pathname} HTTP/1.1\\r\\nHost: x\\r\\nConnection: Upgrade\\r\\nUpgrade: SPDY/3.1\\r\\nX-Stream-Protocol-Version: portforward.k8s.io\\r\\n\\r\\n\\377\\377\\0\\0\\0\\0\\0\\0' |
        busybox nc 127.0.0.1 ${new URL(to).port} | head -n 1`);
    expect(
      [await upgrade(`${url}x`), await upgrade(url), await upgrade(url)].map((line) => line.split(" ")[1]),
    ).toEqual(["404", "101", "404"]);
  });

  it("reports the pods of an earlier boot as ended, and frees their addresses", async () => {
    const id = await client.run(await client.sandbox(), "sleep 1000");
    // What a power cut leaves: the files on the disk, and nothing in /run.
    await node.sh(`systemctl stop crid; cp -a /var/lib/rkt/pods/cri /var/lib/rkt/disk; cp -a /var/lib/cni/networks /var/lib/rkt/addresses
      systemctl kill --signal=KILL 'crio-*' || :; systemctl stop 'crio-*' || :; umount -q /run/crid/layers /run/crid/images || :
      rm -rf /run/crid /run/rkt/net /var/lib/rkt/pods/cri /var/lib/cni/networks
      mv /var/lib/rkt/disk /var/lib/rkt/pods/cri; mv /var/lib/rkt/addresses /var/lib/cni/networks`);
    expect(await node.sh(ADDRESSES)).not.toBe("");
    await startCrid();
    expect(await client.status(id)).toMatchObject({ exitCode: 255, reason: "Unknown" });
    const { items } = await client.call(runtime.listPodSandbox, {});
    expect(new Set(items.map(({ state }) => state))).toEqual(new Set([PodSandboxState.SANDBOX_NOTREADY]));
    for (const { id: podSandboxId } of items) await client.call(runtime.removePodSandbox, { podSandboxId });
    expect(await node.sh(`ls /var/lib/rkt/pods/cri; ${ADDRESSES}`)).toBe("");
  });
});
