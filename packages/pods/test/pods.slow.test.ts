import { run } from "@keelson/host/command";
import { eventually, scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { PodPlan, PodStatus } from "../src/index.ts";
import { PodMachine, problem } from "./harness/machine.ts";

describe.skipIf(problem !== undefined)("pods under real systemd", () => {
  let machine: PodMachine;
  beforeAll(async () => {
    machine = await PodMachine.boot({
      busybox: {},
      web: {
        run: { user: "web", env: ["PATH=/bin", "FROM=image"], cmd: ["/bin/serve"], volumes: ["/var/data"] },
        files: { "bin/serve": SERVE },
      },
      db: { run: { user: "web", volumes: ["/db"] }, files: { "db/seed": "seed\n", "home/x": "x" }, owner: "1000:1001" },
    });
    // As on a machine with Docker or ufw.
    await machine.sh("iptables -P FORWARD DROP; ip6tables -P FORWARD DROP");
    // What a first pod leaves for all: the slice, the bridge, the chains that portmap keeps.
    const first = await machine.ok<{ uuid: string }>("run", "--port=80:8079", "busybox", "--", "true");
    await eventually(async () => (await machine.ok<PodStatus>("status", first.uuid)).state === "exited");
  });
  afterAll(async () => {
    await machine?.[Symbol.asyncDispose]();
  });

  const start = async (...argv: string[]) => (await machine.ok<{ uuid: string }>("run", ...argv)).uuid;
  const status = async (uuid: string) => await machine.ok<PodStatus>("status", uuid);
  const ended = async (uuid: string) =>
    await eventually(
      async () => {
        const pod = await status(uuid);
        return pod.state === "exited" ? pod.apps[0] : undefined;
      },
      { timeoutMs: 30_000, what: `the end of pod ${uuid}` },
    );
  const journal = async (uuid: string) =>
    await machine.sh(
      `journalctl --sync; journalctl -o cat --no-pager -u 'rkt-${uuid.replaceAll("-", "")}-*' _TRANSPORT=stdout`,
    );

  it("runs an app with its user, capabilities, seccomp filter, hidden paths and read-only root, and reports its exit code", async () => {
    const script =
      "id -u; id -g; id -G; grep -E '^(CapBnd|CapEff|NoNewPrivs|Seccomp|SigIgn):' /proc/self/status; cat /proc/kallsyms | wc -c; touch /x; echo 1 >/proc/sys/kernel/panic; touch /tmp/x && echo tmp; cat /sys/fs/cgroup/cgroup.procs >/dev/null && echo cgroup; unshare -r true; exit 3";
    const uuid = await start(
      "--net=none",
      "web",
      "--readonly-rootfs",
      "--memory=64Mi",
      "--cpu=500m",
      "--tasks-max=50",
      "--exec=/bin/sh",
      "--",
      "-c",
      `(${script}) 2>&1`,
    );
    expect(await ended(uuid)).toMatchObject({ exitCode: 3, result: "exit-code", isRunning: false });
    const said = await journal(uuid);
    expect(said.split("\n")).toEqual(
      expect.arrayContaining([
        "1000",
        "1001",
        "1001 1002",
        "CapBnd:\t00000000800405fb",
        "CapEff:\t0000000000000000",
        "NoNewPrivs:\t1",
        "Seccomp:\t2",
        "SigIgn:\t0000000000000000",
        "0",
        "tmp",
        "cgroup",
      ]),
    );
    expect(said).toContain("touch: /x: Read-only file system");
    expect(said).toMatch(/can't create \/proc\/sys\/kernel\/panic: (Read-only file system|Permission denied)/);
  });

  it("has all capabilities that the machine has, with --insecure-options=all", async () => {
    const uuid = await start(
      "--net=none",
      "--insecure-options=all",
      "busybox",
      "--",
      "grep",
      "CapEff",
      "/proc/self/status",
    );
    expect(await ended(uuid)).toMatchObject({ exitCode: 0 });
    expect(await journal(uuid)).toBe((await machine.sh("grep CapBnd /proc/1/status")).replace("CapBnd", "CapEff"));
  });

  it("ends on SIGTERM, is killed when it does not, and shows both", async () => {
    const polite = await start(
      "--net=host",
      "busybox",
      "--name=polite",
      "--",
      "sh",
      "-c",
      "trap 'echo bye; exit 0' TERM; echo up; while :; do sleep 0.1; done",
    );
    const deaf = await start(
      "--net=host",
      "busybox",
      "--name=deaf",
      "--stop-timeout=300ms",
      "--",
      "sh",
      "-c",
      "trap '' TERM; echo up; while :; do sleep 0.1; done",
    );
    const plain = await start(
      "--net=host",
      "busybox",
      "--name=plain",
      "--restart=always",
      "--",
      "sh",
      "-c",
      "kill -9 $$; sleep 100",
    );
    for (const uuid of [polite, deaf]) await eventually(async () => (await journal(uuid)).includes("up"));
    expect((await status(polite)).apps[0]).toMatchObject({ isRunning: true, pid: expect.any(Number) });
    await machine.ok("stop", polite);
    await machine.ok("stop", deaf);
    expect(await ended(polite)).toMatchObject({ exitCode: 0, result: "success" });
    expect(await journal(polite)).toContain("bye");
    expect(await ended(deaf)).toMatchObject({ signal: "KILL", result: "timeout" });
    await machine.ok("stop", plain, "--force");
    expect(await machine.ok("stop", plain)).toBe("was not running");
  });

  it("restarts as told, and counts", async () => {
    const uuid = await start(
      "--net=host",
      "busybox",
      "--restart=on-failure",
      "--restart-delay=10ms",
      "--",
      "sh",
      "-c",
      "n=$(cat /n 2>/dev/null || echo 0); echo $((n + 1)) >/n; [ $n -lt 3 ] && exit 7; sleep 1000",
    );
    const app = await eventually(async () => (await status(uuid)).apps.find(({ restarts }) => restarts === 3));
    expect(app).toMatchObject({ isRunning: true, exitCode: 7 });
    await machine.ok("stop", uuid, "--force");
  });

  it("joins a network: others reach its port, it has names and an address, and nothing is left of it", async () => {
    const before = await traces(machine);
    const uuid = await start(
      "--port=80-tcp:8080",
      "--hosts-entry=10.0.0.9=db",
      "web",
      "--user=0",
      "--caps-retain=net_bind_service",
    );
    const pod = await status(uuid);
    const ip = pod.networks[0]?.ips[0];
    expect(pod.networks).toEqual([{ name: "default", ips: [expect.stringMatching(/^172\.16\.28\.\d+$/)] }]);
    // From another network: a namespace with a wire to the machine's.
    const seen = await withNeighbour(
      machine,
      async (from) => await eventually(async () => (await from(8080)) || undefined),
    );
    expect(seen).toContain("hello from the pod");
    // Nothing listens for a moment after each answer.
    const inside = ["nsenter", `--net=/proc/${machine.box.pid}/ns/net`] as const;
    expect(await eventually(async () => (await ask(inside, String(ip), 80)) || undefined)).toContain(
      "hello from the pod",
    );
    const hosts = await machine.sh(`cat /var/lib/rkt/pods/run/${uuid}/etc/hosts`);
    expect(hosts).toContain("10.0.0.9 db\n");
    expect(hosts).toContain(`${ip} rkt-${uuid}`);
    await machine.ok("stop", uuid, "--force");
    await eventually(async () => (await status(uuid)).networks.length === 0);
    expect(await traces(machine)).toEqual(before);
  });

  it.each([
    ["80:8090", "net.createServer().listen(8090)"],
    ["53-udp:127.0.0.1:8090", "dgram.createSocket('udp4').bind(8090)"],
  ])("does not take over the port of a program of the machine (--port=%s)", async (port, program) => {
    await machine.sh(`systemd-run --unit=listener ${process.execPath} -e "${program}"`);
    await eventually(async () => (await machine.sh("cat /proc/net/tcp* /proc/net/udp*")).includes(":1F9A "));
    const { error } = await machine.do("run", `--port=${port}`, "busybox", "--", "true");
    expect(error).toMatch(
      /^port .*8090\/(tcp|udp) is in use by a program of this machine: stop it or choose another port$/,
    );
    await machine.sh("systemctl stop listener");
    await ended(await start(`--port=${port}`, "busybox", "--", "true"));
  });

  it("gives a pod the smallest MTU of the machine's networks", async () => {
    await machine.sh(
      "ip link add narrow mtu 1450 up type veth peer far; ip link set far up; ip address add 192.0.2.1/30 dev narrow",
    );
    const uuid = await start("busybox", "--", "cat", "/sys/class/net/eth0/mtu");
    await ended(uuid);
    await machine.sh("ip link delete narrow");
    expect((await journal(uuid)).split("\n")).toContain("1450");
  });

  it("makes the machine forget the previous owner of a pod's address", async () => {
    const address = "172.16.28.200";
    // A bridge that loses its last pod forgets all of its neighbours anyway.
    const other = await start("busybox", "--", "sleep", "1000");
    const bridge = /dev (\S+)/.exec(await machine.sh(`ip route get ${address}`))?.[1];
    await machine.sh(`ip neighbour replace ${address} dev ${bridge} lladdr 02:00:00:00:00:01 nud reachable`);
    const uuid = await start(`--net=default:IP=${address}`, "busybox", "--", "sleep", "1000");
    const neighbours = await machine.sh(`ip neighbour show ${address}`);
    for (const pod of [uuid, other]) {
      await machine.ok("stop", pod, "--force");
      await ended(pod);
    }
    expect(neighbours).not.toContain("02:00:00:00:00:01");
  });

  it("frees what a network holds when its namespace is gone before anybody could", async () => {
    const uuid = await start("--port=80:8081", "busybox", "--", "sleep", "1000");
    const rules = `iptables -t nat -S | grep -c ${uuid}`;
    expect(Number(await machine.sh(rules))).toBeGreaterThan(2);
    // As after a crash of PID 1: the record is there, the namespace is not.
    await machine.sh(
      `cp -r /run/rkt/net/${uuid} /run/kept; iptables-save >/run/rules; ls /run/rkt/ipam/default >/run/leases`,
    );
    await machine.ok("stop", uuid, "--force");
    await machine.sh(
      `mkdir -p /run/rkt/net; cp -r /run/kept /run/rkt/net/${uuid}; iptables-restore </run/rules; for ip in $(grep ^172 /run/leases); do printf '${uuid}\\r\\neth0' >/run/rkt/ipam/default/$ip; done`,
    );
    expect(Number(await machine.sh(rules))).toBeGreaterThan(2);
    await machine.ok("rm", uuid);
    expect(
      await machine.sh(`${rules}; ls -d /run/rkt/net/${uuid}; cat /run/rkt/ipam/default/172* | grep ${uuid}`),
    ).toBe("0");
  });

  it("shares one network between the apps of a pod, which end together", async () => {
    const volume = ["--stop-timeout=100ms", "--mount=volume=v,target=/v", "--", "sh", "-c"];
    const server = "echo hi | nc -l -p 9; touch /v/asked; sleep 1000";
    const client =
      "until nc 127.0.0.1 9; do [ -f /v/asked ] || sleep 0.1; done & until [ -f /v/go ]; do sleep 0.1; done; hostname; exit 4";
    const uuid = await start(
      "--hostname=pair",
      "--volume=v,kind=empty",
      "busybox",
      "--name=server",
      ...volume,
      server,
      "---",
      "busybox",
      "--name=client",
      ...volume,
      client,
    );
    // The plugins find everything as they made it. (Debian's portmap 1.1 looks for IPv6 rules that nobody made.)
    const { pid } = await eventually(async () => (await status(uuid)).apps.find((app) => app.pid !== undefined));
    expect(
      await machine.shell(`nsenter -t ${pid} -n /usr/lib/rkt/rt-net check /var/lib/rkt/pods/run/${uuid}`),
    ).toMatchObject({ exitCode: 0, stderr: "" });
    await eventually(async () => (await journal(uuid)).includes("hi"));
    await machine.sh(`touch /var/lib/rkt/pods/run/${uuid}/volumes/v/go`);
    await ended(uuid);
    const pod = await eventually(async () => {
      const now = await status(uuid);
      return now.apps.every(({ isRunning }) => !isRunning) ? now : undefined;
    });
    expect(pod.apps.find(({ name }) => name === "client")).toMatchObject({ exitCode: 4 });
    expect(await journal(uuid)).toContain("hi\npair");
    await eventually(
      async () =>
        (await machine.sh(
          `systemctl list-units --all --no-legend 'rkt-${uuid.replaceAll("-", "")}*'; ls -d /run/rkt/net/${uuid}`,
        )) === "",
    );
  });

  it("mounts volumes, and a writable root that ends with the pod", async () => {
    await machine.sh("mkdir -p /srv/shared && echo from-host >/srv/shared/file");
    const uuid = await start(
      "--net=host",
      "--volume=shared,kind=host,source=/srv/shared,readOnly=true",
      "--volume=own,kind=empty,mode=1777",
      "web",
      "--mount=volume=shared,target=/shared",
      "--mount=volume=own,target=/own",
      "--exec=/bin/sh",
      "--",
      "-c",
      "cat /shared/file; touch /shared/x || echo refused; touch /own/x && ls -ld /own | cut -c1-10; ls -d /var/data; env | grep FROM",
    );
    await ended(uuid);
    expect((await journal(uuid)).split("\n")).toEqual(
      expect.arrayContaining(["from-host", "refused", "drwxrwxrwt", "/var/data", "FROM=image"]),
    );
    await machine.ok("rm", uuid);
    expect(await machine.sh(`find /var/lib/rkt -name '*${uuid}*'`)).toBe("");
  });

  it("has its hosts file also with a read-only volume on /etc", async () => {
    await machine.sh("mkdir -p /srv/settings && echo mine >/srv/settings/conf");
    const volume = [
      "--volume=e,kind=host,source=/srv/settings,readOnly=true",
      "busybox",
      "--mount=volume=e,target=/etc",
    ];
    const uuid = await start(
      "--net=host",
      "--hosts-entry=10.0.0.9=db",
      ...volume,
      "--",
      "cat",
      "/etc/conf",
      "/etc/hosts",
    );
    expect(await ended(uuid)).toMatchObject({ exitCode: 0 });
    expect(await journal(uuid)).toMatch(/^mine\n[^]*^10\.0\.0\.9 db$/m);
  });

  it("fills new volumes with the image's content, which the image's user can change", async () => {
    const app = ["--exec=/bin/sh", "--", "-c", "cat /db/seed; touch /db/new /home/new && stat -c %u /db /home"];
    const named = ["--volume=home,kind=host,source=/var/lib/rkt/volumes/home"];
    const uuid = await start("--net=none", ...named, "db", "--mount=volume=home,target=/home", ...app);
    expect(await ended(uuid)).toMatchObject({ exitCode: 0 });
    expect(await journal(uuid)).toBe("seed\n1000\n1000");
    expect(await machine.sh("ls /var/lib/rkt/volumes/home")).toBe("new\nx");
  });

  it("copies a resolv.conf whose last line has no line end", async () => {
    await machine.sh(
      "printf 'search example\nnameserver 10.0.0.53' >/run/conf; mount --bind /run/conf /etc/resolv.conf",
    );
    const uuid = await start("--net=host", "busybox", "--", "cat", "/etc/resolv.conf");
    await ended(uuid);
    await machine.sh("umount /etc/resolv.conf");
    expect(await journal(uuid)).toBe("search example\nnameserver 10.0.0.53");
  });

  it("mounts a tmpfs with its options", async () => {
    const uuid = await start(
      "--net=none",
      "--volume=t,kind=tmpfs,size=1m,noexec",
      "web",
      "--mount=volume=t,target=/t",
      "--exec=/bin/sh",
      "--",
      "-c",
      "touch /t/x && grep ' /t ' /proc/mounts",
    );
    expect(await ended(uuid)).toMatchObject({ exitCode: 0 });
    expect(await journal(uuid)).toMatch(/^tmpfs \/t tmpfs rw,nosuid,nodev,noexec,.*size=1024k/);
  });

  it.each(["none", "default"])("lets a user other than root bind port 80 and send pings (--net=%s)", async (net) => {
    const script = `nc -l -p 80 & until grep -q ':0050 ' /proc/net/tcp*; do kill -0 $! || exit 9; sleep 0.05; done
      kill $! && cat /proc/sys/net/ipv4/ping_group_range`;
    const uuid = await start(
      `--net=${net}`,
      "--sysctl=net.core.somaxconn=77",
      "web",
      "--exec=/bin/sh",
      "--",
      "-c",
      script,
    );
    expect(await ended(uuid)).toMatchObject({ exitCode: 0 });
    expect(await journal(uuid)).toBe("0\t2147483647");
  });

  it("leaves the owner of the machine's /dev/null and of a service's output file, also with UMask=0077", async () => {
    const { uuid } = await machine.ok<{ uuid: string }>("prepare", "--net=host", "web", "--exec=/bin/id");
    await machine.sh(`mv /var/lib/rkt/pods/prepared/${uuid} /var/lib/rkt/pods/run/${uuid}`);
    const command = `/usr/lib/rkt/rt-exec /var/lib/rkt/pods/run/${uuid} web`;
    const owner = await machine.sh("stat -c %u /dev/null");
    await machine.sh(
      `systemd-run --wait -p PrivateMounts=yes -p UMask=0077 -p StandardOutput=file:/run/out ${command}`,
    );
    expect(await machine.sh("stat -c %u /dev/null /run/out; cut -c1-8 /run/out")).toBe(`${owner}\n0\nuid=1000`);
  });

  it("has its limits as properties of its unit", async () => {
    const uuid = await start(
      "--net=host",
      "busybox",
      "--memory=64Mi",
      "--cpu=500m",
      "--cpu-shares=512",
      "--tasks-max=20",
      "--oom-score-adj=500",
      "--rlimit=nofile=100:200",
      "--rlimit=core=-1",
      "--",
      "sleep",
      "1000",
    );
    const service = Object.values((await status(uuid)).run?.services ?? {})[0];
    expect(
      (
        await machine.sh(
          `systemctl show ${service} -p MemoryMax -p CPUQuotaPerSecUSec -p CPUWeight -p TasksMax -p MemorySwapMax -p OOMPolicy -p DevicePolicy -p Slice`,
        )
      )
        .split("\n")
        .toSorted(),
    ).toEqual([
      "CPUQuotaPerSecUSec=500ms",
      "CPUWeight=20",
      "DevicePolicy=closed",
      "MemoryMax=67108864",
      "MemorySwapMax=0",
      "OOMPolicy=stop",
      "Slice=rkt.slice",
      "TasksMax=20",
    ]);
    // The service is active before crun has started the app.
    await eventually(async () => {
      const script = `app=$(pgrep --cgroup /rkt.slice/${service} -x sleep); cat /proc/$app/oom_score_adj; grep -E 'core file|open files' /proc/$app/limits | tr -s ' '`;
      expect(await machine.sh(script)).toBe(
        "500\nMax core file size unlimited unlimited bytes \nMax open files 100 200 files",
      );
      return true;
    });
    await machine.ok("stop", uuid, "--force");
  });

  it("reports that an app exceeded its memory limit", async (context) => {
    const controllers = await machine.sh("cat /sys/fs/cgroup/cgroup.controllers");
    if (!controllers.split(" ").includes("memory")) {
      process.stderr.write(
        "not shown here, since the host keeps the memory controller in cgroup v1: OOM (shown in a VM by e2e)\n",
      );
      context.skip();
    }
    const uuid = await start(
      "--net=host",
      "busybox",
      "--memory=16Mi",
      "--",
      "sh",
      "-c",
      "x=x; while :; do x=$x$x; done",
    );
    expect(await ended(uuid)).toMatchObject({ result: "oom-kill" });
  });

  it("leaves mounts and cgroups as they were after 300 crashes", { timeout: scaled(600_000) }, async () => {
    const crash = ["--net=host", "busybox", "--restart=always", "--restart-delay=0", "--", "false"];
    const crashesOf = async (uuid: string) =>
      Number(await machine.sh(`systemctl show -P NRestarts 'rkt-${uuid.replaceAll("-", "")}-busybox.service'`));
    const before = await traces(machine);
    const started = performance.now();
    // Three at once, a hundred times each.
    const uuids = [await start(...crash), await start(...crash), await start(...crash)];
    for (const uuid of uuids) await eventually(async () => (await crashesOf(uuid)) >= 100, { timeoutMs: 500_000 });
    const counts = await Promise.all(uuids.map(crashesOf));
    const tookMs = performance.now() - started;
    for (const uuid of uuids) await machine.ok("stop", uuid);
    const total = counts.reduce((sum, count) => sum + count, 0);
    process.stderr.write(
      `${total} crashes and restarts of 3 pods in ${Math.round(tookMs)} ms: ${Math.round(tookMs / total)} ms each\n`,
    );
    expect(total).toBeGreaterThanOrEqual(300);
    expect(await traces(machine)).toEqual(before);
    // The last crash, or the SIGTERM of the stop when that met a start.
    expect([1, 143]).toContain((await ended(uuids[0] ?? "")).exitCode);
  });

  it("prepares a unit's pod once, and again when its arguments change", async () => {
    const argv = ["--unit=db", "--net=host", "busybox", "--name=app", "--", "sleep", "1000"];
    for (const name of ["../x", "", "a/b", "a b"])
      expect((await machine.do("prepare", `--unit=${name}`, "--net=host", "busybox")).error).toContain("is not a name");
    const stranger = await machine.ok<{ uuid: string }>("prepare", "--net=host", "--pod-name=db", "busybox");
    expect((await machine.do("prepare", ...argv)).error).toContain(`the name db belongs to pod ${stranger.uuid}`);
    await machine.ok("rm", "db");
    const first = await machine.ok<{ uuid: string; plan: PodPlan }>("prepare", ...argv);
    const unit =
      "[Service]\nType=exec\nPrivateMounts=yes\nKillMode=mixed\nTimeoutStopSec=1\nExecStart=/usr/lib/rkt/rt-exec /var/lib/rkt/pods/named/%N app\nExecStopPost=-/usr/lib/rkt/rt-stop /var/lib/rkt/pods/named/%N app\n";
    await machine.sh(
      `printf '${unit.replaceAll("\n", "\\n").replaceAll("%", "%%")}' >/run/systemd/system/db.service; systemctl daemon-reload; systemctl start db`,
    );
    expect(await status("db")).toMatchObject({ uuid: first.uuid, state: "running", apps: [{ isRunning: true }] });
    const second = await machine.ok<{ uuid: string }>("prepare", ...argv.with(-1, "2000"));
    expect(await machine.sh("readlink /var/lib/rkt/pods/named/db")).toBe(`../run/${second.uuid}`);
    expect((await status(first.uuid)).state).toBe("exited garbage");
    await machine.sh("systemctl restart db");
    await eventually(async () =>
      (await machine.sh("pgrep --cgroup /system.slice/db.service -a")).includes("sleep 2000"),
    );
    await machine.ok("gc", "0");
    expect((await machine.ok<PodStatus[]>("list")).map(({ uuid }) => uuid)).toContain(second.uuid);
    await machine.sh("systemctl stop db; rm /run/systemd/system/db.service; systemctl daemon-reload");
    await machine.ok("gc", "0");
    expect(await machine.do("status", second.uuid)).toMatchObject({ code: "ERR_RUNTIME_POD" });
  });

  it("is whole or garbage after a SIGKILL at any step of its preparation", async () => {
    const argv = ["--net=host", "--pod-name=killed", "busybox"];
    const { uuid, steps } = await machine.ok<{ uuid: string; steps: number }>("prepare", ...argv);
    await machine.ok("rm", uuid);
    expect(steps).toBeGreaterThan(15);
    const kept = new Set((await machine.ok<PodStatus[]>("list")).map((pod) => pod.uuid));
    const states: string[] = [];
    for (const step of [
      "embryo",
      "embryo-locked",
      "prepare",
      "directory apps/busybox",
      "file plan.json",
      "file apps/busybox/start",
      "synced",
      "named",
      "done",
    ]) {
      expect((await machine.once("prepare", `--kill=${step}`, ...argv)).error).toContain("exit 137");
      const left = (await machine.ok<PodStatus[]>("list")).filter((pod) => !kept.has(pod.uuid));
      states.push(...left.map(({ state }) => state));
      for (const pod of left) if (pod.state === "prepared") await machine.ok("rm", pod.uuid);
      // Embryos wait a minute, since their maker may be about to go on.
      await machine.sh(
        "for e in /var/lib/rkt/pods/embryo/*; do [ -d $e ] && mv $e /var/lib/rkt/pods/garbage/; done; true",
      );
      await machine.ok("gc", "0");
      const rest =
        "cd /var/lib/rkt/pods && ls embryo prepare garbage | grep -v :; readlink /var/lib/rkt/pods/named/killed";
      expect(`${step}: ${await machine.sh(rest)}`).toBe(`${step}: `);
    }
    expect(new Set(states)).toEqual(new Set(["embryo", "aborted prepare", "prepared"]));
    expect((await machine.ok<PodStatus[]>("list")).every((pod) => kept.has(pod.uuid))).toBe(true);
  });

  it("refuses what cannot be, and changes nothing", async () => {
    const before = await machine.sh("find /var/lib/rkt/pods | sort");
    for (const [argv, message] of [
      [["--volume=a,kind=host,source=/nonexistent", "busybox"], "the source of a is not there"],
      [["--set-env-file=/nonexistent", "busybox"], "cannot be read"],
      [["nosuch"], "no image nosuch"],
      [["--pull-policy=never", "nosuch"], "is not here"],
      [["--net=lost", "busybox"], "there is no network lost"],
      [["busybox", "--user=nobody"], "not in the image's /etc/passwd"],
      [["busybox", "busybox"], "two apps would be called"],
    ] as const) {
      expect((await machine.do("prepare", ...argv)).error).toContain(message);
    }
    expect(await machine.sh("find /var/lib/rkt/pods | sort")).toBe(before);
    // What only the start can find out: the pod has exited then, and says why.
    expect(await ended(await start("--net=host", "busybox", "--exec=/nonexistent"))).toMatchObject({
      result: "exit-code",
    });
  });

  it("lists a pod whose files are damaged as a row like the others", async () => {
    const { uuid } = await machine.ok<{ uuid: string }>("prepare", "--net=host", "busybox");
    await machine.sh(`echo '{' >/var/lib/rkt/pods/prepared/${uuid}/plan.json; mkdir -p /var/lib/rkt/pods/run/junk`);
    const pods = await machine.ok<PodStatus[]>("list");
    expect(pods.find((pod) => pod.uuid === uuid)).toMatchObject({
      state: "prepared",
      problem: expect.stringContaining("not JSON"),
      apps: [],
    });
    expect(pods.length).toBeGreaterThan(1);
    await machine.ok("rm", uuid);
  });
});

const SERVE = `#!/bin/sh
printf 'HTTP/1.0 200 OK\\r\\n\\r\\nhello from the pod\\n' >/tmp/answer
while :; do nc -l -p 80 </tmp/answer >/dev/null; done
`;

/** What pods could leave on a machine. */
async function traces(machine: PodMachine): Promise<Record<string, string>> {
  const [mounts, cgroups, rules, nets, links] = await Promise.all([
    machine.sh("findmnt -rn -o TARGET | sort"),
    machine.sh("find /sys/fs/cgroup -type d | grep -vE '/(init.scope|system.slice/(dbus|systemd-).*)$' | sort"),
    machine.sh("(iptables -S; iptables -t nat -S) | grep -v DNAT-MARK | grep -E '172|uuid|-j CNI-[0-9a-f]' || :"),
    machine.sh("ls /run/rkt/net 2>/dev/null; ls /run/rkt/ipam/default 2>/dev/null | grep ^172 || :"),
    // All containers share the empty mount points in /run/rkt/mnt.
    machine.sh(
      "ls /sys/class/net | grep -v rkt0; ls /run/rkt/crun; find /run/rkt/mnt -mindepth 1 | grep -vE '/mnt/([0-9]+|rootfs)$'",
    ),
  ]);
  return { mounts, cgroups, rules, nets, links };
}

/** Runs `use` with a network namespace that is wired to the machine's: 10.99.0.2 there, 10.99.0.1 here. */
async function withNeighbour<T>(
  machine: PodMachine,
  use: (ask: (port: number) => Promise<string>) => Promise<T>,
): Promise<T> {
  const name = `kr-${process.pid}`;
  const inside = (...argv: string[]) => run(["nsenter", `--net=/proc/${machine.box.pid}/ns/net`, ...argv]);
  await run(["ip", "netns", "add", name]);
  try {
    await inside("ip", "link", "add", "kr0", "type", "veth", "peer", "name", "kr1", "netns", name);
    await inside("ip", "address", "add", "10.99.0.1/24", "dev", "kr0");
    await inside("ip", "link", "set", "kr0", "up");
    await run(["ip", "-n", name, "address", "add", "10.99.0.2/24", "dev", "kr1"]);
    await run(["ip", "-n", name, "link", "set", "kr1", "up"]);
    return await use(async (port) => await ask(["ip", "netns", "exec", name], "10.99.0.1", port));
  } finally {
    await run(["ip", "netns", "del", name]);
    await run(["nsenter", `--net=/proc/${machine.box.pid}/ns/net`, "ip", "link", "del", "kr0"], { check: false });
  }
}

/** A request over plain TCP from another network namespace; empty when nobody answers. */
async function ask(enter: readonly [string, ...string[]], host: string, port: number): Promise<string> {
  const script = `exec 3<>/dev/tcp/${host}/${port} && printf 'GET / HTTP/1.0\\r\\n\\r\\n' >&3 && cat <&3`;
  return (await run([...enter, "timeout", "2", "bash", "-c", script], { check: false })).stdout;
}
