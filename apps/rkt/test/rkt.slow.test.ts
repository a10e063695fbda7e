import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { run } from "@keelson/host/command";
import { makeBoxLayout, PodMachine, problem } from "@keelson/pods/testing";
import { eventually, freePort } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";

const ROOT = resolve(import.meta.dirname, "../../..");
const IMAGE = "localhost/box:1";
const machineRoot = resolve(ROOT, process.env["KEELSON_TEST_ROOTFS"] ?? "/");
const noRegistry = ["docker-registry", "skopeo"].find(
  (name) => !["usr/bin", "usr/local/bin"].some((folder) => existsSync(join(machineRoot, folder, name))),
);
if (noRegistry !== undefined) process.stderr.write(`skipping the pull from a registry: ${noRegistry} is missing\n`);

// The program as it is in the image, on a machine with real systemd, with an image that umoci made.
describe.skipIf(problem !== undefined)("rkt", () => {
  let machine: PodMachine;
  beforeAll(async () => {
    machine = await PodMachine.boot({});
    await machine.install("rkt");
    await makeBoxLayout(machine.directory, join(machine.directory, "rkt/layout"));
    await rkt(`fetch --name=${IMAGE} /var/lib/rkt/layout`, 0);
    // A second name, which comes first in the alphabet and which no pod may get instead of the requested one.
    await rkt(`fetch --pull-policy=never --name=localhost/a:1 ${IMAGE}`, 0);
  });
  afterAll(async () => {
    await machine?.[Symbol.asyncDispose]();
  });

  /** Runs rkt; `exitCode` is what has to come. */
  async function rkt(line: string, exitCode: number): Promise<string> {
    const result = await machine.shell(`rkt ${line}`);
    if (result.exitCode !== exitCode)
      throw new Error(`rkt ${line}: ${result.exitCode} instead of ${exitCode}: ${result.stdout}${result.stderr}`);
    return `${result.stdout}${result.stderr}`;
  }
  const lines = async (line: string) => (await rkt(line, 0)).split("\n").filter(Boolean);

  it("runs a pod in the foreground: its output, its exit status, its end in the status", async () => {
    expect(
      await rkt(
        `run --net=host --uuid-file-save=/run/uuid ${IMAGE} --name=web -- sh -c 'echo out; echo err >&2; exit 3'`,
        3,
      ),
    ).toBe("out\nerr\n");
    const status = await lines("status --uuid-file=/run/uuid");
    expect(status).toEqual(
      expect.arrayContaining(["state=exited", "exited=true", "app-web=3", "app-web-result=exit-code"]),
    );
    // A signal to rkt is the app's, at once.
    const trap = "trap 'echo bye; exit 5' TERM; echo up; while :; do sleep 0.05; done";
    const script = `rkt run --net=default ${IMAGE} -- sh -c "${trap}" >/run/out & until grep -q up /run/out; do sleep 0.05; done; kill -TERM $!; wait $!; echo $?; cat /run/out; ls /run/rkt/net`;
    expect(await machine.sh(script)).toBe("5\nup\nbye");
    expect(
      await machine.sh(
        "iptables -t nat -S POSTROUTING | grep -c 172; find /run/rkt/ipam -name '172*'; findmnt | grep -c rkt/mnt",
      ),
    ).toBe("0\n0");
  });

  it("accepts --interactive without a terminal, as in scripts of services", async () => {
    expect(await machine.sh(`echo in | rkt run --net=none --interactive ${IMAGE} -- cat`)).toBe("in");
  });

  it("does not run a pod that was stopped during its preparation", async () => {
    // The pod waits for the lock of its ports while it receives the signal.
    const script = `(flock 9; : >/run/held; until [ -e /run/release ]; do sleep 0.02; done) 9>/run/rkt/ports.lock &
      until [ -e /run/held ]; do sleep 0.02; done
      rkt run --port=80-tcp:8181 ${IMAGE} -- sh -c 'echo ran; sleep 1' & pid=$!
      until pgrep -f '[f]lock .*/ports.lock' >/dev/null; do sleep 0.02; done
      kill -TERM $pid; : >/run/release; wait $pid || echo stopped`;
    expect(await machine.sh(script)).toBe("stopped");
  });

  it("stops a pod of several apps when a signal ends its start", async () => {
    const app = `sh -c "trap 'exit 0' TERM; while :; do sleep 0.05; done"`;
    const health = "--health-cmd=false --health-start-period=1m --health-notify";
    const script = `rkt run ${IMAGE} --name=a -- ${app} --- ${IMAGE} --name=b ${health} -- ${app} & pid=$!
      until systemctl list-units --no-legend 'rkt-*-b.service' | grep -q activating; do sleep 0.05; done
      kill -TERM $pid; wait $pid || echo stopped; while systemctl list-units --no-legend 'rkt-*.service' | grep -q .; do sleep 0.05; done`;
    expect(await machine.sh(script)).toBe("stopped");
  });

  it("kills an app in the foreground that ignores its stop signal, and frees its network", async () => {
    const app = `${IMAGE} --stop-timeout=100ms -- sh -c "trap '' TERM; echo up; while :; do sleep 0.05; done"`;
    const script = `rkt run --net=default --uuid-file-save=/run/deaf ${app} >/run/deaf.out & until grep -q up /run/deaf.out; do sleep 0.05; done
      rkt stop --uuid-file=/run/deaf; wait $!; echo $?; ls /run/rkt/crun /run/rkt/net | grep -c $(cat /run/deaf); rkt rm --uuid-file=/run/deaf`;
    expect(await machine.sh(script)).toMatch(/^"(.{36})"\n137\n0\n"\1"$/);
  });

  it("stops its pod in ExecStop= of the service that runs it, as units for rkt 1.30 do", async () => {
    const app = `${IMAGE} --stop-signal=SIGRTMIN+3 -- sh -c "trap 'exit 0' 37; echo up; while :; do sleep 0.05; done"`;
    const run = `/usr/bin/rkt run --net=host --uuid-file-save=/run/old.uuid ${app}`;
    const unit = `[Service]\nExecStart=${run}\nExecStop=-/usr/bin/rkt stop --uuid-file=/run/old.uuid\n`;
    const script = `cat >/run/systemd/system/old.service <<'END'\n${unit}END
      up() { until [ "$(journalctl -o cat -u old | grep -c ^up)" = $1 ]; do sleep 0.05; done; }
      systemctl start old; up 1; systemctl restart old; echo $?; up 2; systemctl stop old; echo $?; systemctl show -P Result old`;
    expect(await machine.sh(script)).toBe("0\n0\nsuccess");
  });

  it("lists pods in rkt's columns, and as JSON", async () => {
    const [legend = "", ...rows] = (await rkt("list", 0)).split("\n");
    expect(legend.split(/\t+/)).toEqual(["UUID", "APP", "IMAGE NAME", "STATE", "CREATED", "STARTED", "NETWORKS"]);
    expect(rows[0]).toMatch(/^[0-9a-f]{8}\tweb\t.*localhost\/box:1\texited\t/);
    const [pod] = JSON.parse(await rkt("list --format=json", 0)) as [
      { name: string; state: string; app_names: string[] },
    ];
    expect(pod).toMatchObject({ state: "exited", app_names: ["web"] });
    expect(await rkt(`cat-manifest ${pod.name.slice(0, 13)}`, 0)).toContain('"version": 1');
    expect(await rkt("image list --no-legend", 0)).toContain("localhost/box:1");
    expect(await rkt(`image rm ${IMAGE}`, 254)).toMatch(/^image rm: .*(pod|use)/);
  });

  it("runs, logs, executes, stops and removes a detached pod", async () => {
    // The name must not look like the beginning of a uuid, which would stand for another pod at the end.
    const uuid = (
      await rkt(`run --detach --pod-name=store ${IMAGE} --name=app -- sh -c 'echo hello; exec sleep 1000'`, 0)
    ).trim();
    expect(uuid).toMatch(/^[0-9a-f-]{36}$/);
    await eventually(async () => (await rkt("logs --output=cat store", 0)).includes("hello"));
    expect(await rkt("exec store sh -c 'hostname; exit 7'", 7)).toContain(`rkt-${uuid}\n`);
    expect(await rkt("exec -it -u 7:8 -w /bin store sh -c 'id -u; id -g; pwd'", 0)).toBe("7\n8\n/bin\n");
    expect(await rkt("exec --user=web store id", 254)).toContain("it is not in the image's /etc/passwd");
    expect(
      await machine.sh(
        "rkt exec store sh -c 'exec sleep 777' & until pgrep -f '^sleep 777'; do sleep 0.05; done >/dev/null; systemd-cgls -u $(systemctl list-units --no-legend 'rkt-*.service' | cut -d' ' -f3) 2>/dev/null | grep -c 'sleep 777'; pkill -f '^sleep 777'",
      ),
    ).toBe("1");
    expect(await rkt(`run-prepared ${uuid}`, 254)).toContain("is not prepared: it is running");
    expect(await rkt("rm store", 254)).toContain("stop it first");
    expect(await rkt("status --wait-ready store", 0)).toContain("state=running");
    expect(await rkt("status --wait=10ms store", 254)).toContain("is running still");
    const waiting = machine.sh("rkt status --wait store");
    expect(await rkt("stop --force store", 0)).toContain(`"${uuid}"`);
    expect(await waiting).toContain("state=exited");
    expect(await lines("status store")).toContain("state=exited");
    expect(await rkt("exec store true", 254)).toContain("does not run");
    expect(await rkt("rm store", 0)).toBe(`"${uuid}"\n`);
    expect(await rkt("status store", 254)).toContain('there is no pod "store"');
  });

  it("gives an app its secrets, which are in no plan, argument, setting or log", async () => {
    await machine.sh(
      "printf 'hunter2\\n' | rkt secret create --driver=file db - && printf 'it is\\n\"x\"' | rkt secret create token -",
    );
    expect(await rkt("secret ls --noheading", 0)).toMatch(/\tdb\t+file\t[^]*\ttoken\t/);
    const script = `cat /run/secrets/db; stat -c %a:%u /etc/db.key; echo "$TOKEN"; touch /run/secrets/db || exec sleep 1000`;
    const secrets = "--secret=db --secret=db,target=/etc/db.key,mode=0400,uid=7 --secret=token,type=env,target=TOKEN";
    await machine.sh(`cat >/run/script <<'END'\n${script}\nEND`);
    await rkt(`run --detach --pod-name=secret ${IMAGE} --name=app ${secrets} -- sh -c "$(cat /run/script)"`, 0);
    await eventually(async () => (await rkt("logs --output=cat secret", 0)).includes("Read-only"));
    expect(await rkt("logs --output=cat secret", 0)).toContain('hunter2\n400:7\nit is\n"x"\n');
    // The brackets keep the command from finding itself.
    const places = "cat /proc/[0-9]*/cmdline; systemctl show 'rkt-*'; cat /var/lib/rkt/pods/run/*/plan.json";
    expect(
      await machine.sh(
        `(${places}; find /var/lib/rkt/pods -type f -exec cat {} +) | grep -a -c -e hunter[2] -e 'it[ ]is'`,
      ),
    ).toBe("0");
    await rkt("stop --force secret", 0);
    expect(await rkt("secret rm --all", 0)).toMatch(/^[0-9a-f]{25}\n[0-9a-f]{25}\n$/);
    expect(await rkt(`run --net=none ${IMAGE} --secret=db -- true`, 254)).toContain("there is no secret db");
    await rkt("rm secret", 0);
  });

  it("starts a service when its app is healthy, shows its health, and ends it when it is unhealthy", async () => {
    const health = "--health-cmd='test -e /ok' --health-interval=100ms --health-retries=2 --health-start-period=1m";
    const app = `${IMAGE} --name=app --stop-timeout=0 ${health} --health-on-failure=kill`;
    const started = machine.sh(`rkt run --detach --pod-name=healthy ${app} --health-notify -- sleep 1000; echo $?`);
    await eventually(async () => (await machine.sh("rkt status healthy")).includes("app-app-health=starting"));
    await eventually(async () => (await machine.shell("rkt exec healthy touch /ok")).exitCode === 0);
    expect(await started).toMatch(/\n0$/);
    expect(await lines("status healthy")).toEqual(expect.arrayContaining(["state=running", "app-app-health=healthy"]));
    expect(await machine.sh("systemctl show -P StatusText 'rkt-*-app.service'")).toBe("healthy");
    await rkt("stop healthy", 0);
    expect(await machine.sh("ls /run/rkt/health; pgrep -c rt-health")).toBe("0");

    const short = app.replace("--health-start-period=1m", "");
    await rkt(`run --detach --pod-name=ill ${short} -- sleep 1000`, 0);
    // The result is recorded before the network is released, and until then the pod cannot be removed.
    await eventually(async () => (await lines("status ill")).includes("state=exited"));
    expect(await lines("status ill")).toContain("app-app=137");
    await rkt("rm healthy ill", 0);
  });

  it("runs several apps in the foreground, and ends with the status of the one that failed", async () => {
    // The failure of b ends a.
    const a = `sh -c "trap 'exit 9' TERM; echo from a; touch /v/up; while :; do sleep 0.05; done"`;
    const b = "sh -c 'until [ -f /v/up ]; do sleep 0.05; done; echo from b; exit 6'";
    const mount = "--mount=volume=v,target=/v";
    const said = await rkt(
      `run --volume=v,kind=empty ${IMAGE} --name=a ${mount} -- ${a} --- ${IMAGE} --name=b ${mount} -- ${b}`,
      6,
    );
    // The journal keeps the order of the lines of one app.
    expect(said.trimEnd().split("\n").toSorted()).toEqual(["from a", "from b"]);
    await eventually(
      async () =>
        (await machine.sh(
          "ls /run/rkt/net; systemctl list-units --all --no-legend 'rkt-*' | grep -v -e rkt-gc -e rkt-units",
        )) === "",
    );
  });

  it("shows every line of several apps once, whole and in order, to the last", async () => {
    const count = 2000;
    const loop = (app: string) => `sh -c 'for i in $(seq ${count}); do echo ${app} $i; done; printf end'`;
    const said = await rkt(`run --net=none ${IMAGE} --name=a -- ${loop("a")} --- ${IMAGE} --name=b -- ${loop("b")}`, 0);
    const rows = said.trimEnd().split("\n");
    const numbers = Array.from({ length: count }, (_, i) => i + 1);
    for (const app of ["a", "b"])
      expect(rows.filter((row) => row.startsWith(`${app} `))).toEqual(numbers.map((n) => `${app} ${n}`));
    expect(rows.filter((row) => row === "end")).toHaveLength(2);
    expect(rows).toHaveLength(2 * count + 2);
  });

  it("stops all apps on a signal, shows their last words, and leaves nothing", async () => {
    const app = (name: string) =>
      `${IMAGE} --name=${name} -- sh -c "trap 'echo ${name} bye; exit 4' TERM; echo ${name} up; while :; do sleep 0.05; done"`;
    const script = `rkt run ${app("a")} --- ${app("b")} >/run/out & until [ "$(grep -c up /run/out)" = 2 ]; do sleep 0.05; done; kill -TERM $!; wait $!; echo $?; sort /run/out; ls /run/rkt/wait; while pgrep journalctl >/dev/null; do sleep 0.05; done`;
    expect(await machine.sh(script)).toBe("4\na bye\na up\nb bye\nb up");
    // Nobody reads any more: the pod goes on, as its apps would that write into no pipe.
    const deaf = `rkt run --net=none ${IMAGE} --name=c -- sh -c 'echo 1; sleep 0.5; echo 2; sleep 0.5; exit 3' --- ${IMAGE} --name=d -- true`;
    expect(await machine.sh(`(${deaf}; echo $? >/run/code) | head -1; cat /run/code`)).toBe("1\n3");
  });

  it("is a service's own process: nothing of Node stays, signals and exit status pass, earlier runs are forgotten", async () => {
    const trap = "trap 'exit 9' TERM; echo up; while :; do sleep 0.05; done";
    const ups = async () => await machine.sh("journalctl -o cat -u in | grep -c ^up");
    const unit = `[Service]\nExecStart=/usr/bin/rkt run --net=host --pod-name=in ${IMAGE} --memory=64Mi -- sh -c "${trap}"\nKillMode=mixed\n`;
    await machine.sh(`cat >/run/systemd/system/in.service <<'END'\n${unit}END\nsystemctl start in`);
    await eventually(async () => (await machine.sh("cat /proc/$(systemctl show -P MainPID in)/comm")) === "rt-exec");
    expect(
      await machine.sh(
        "systemctl show -P MemoryMax in; cat /sys/fs/cgroup/system.slice/in.service/cgroup.procs | while read p; do cat /proc/$p/comm; done | grep -c -i node",
      ),
    ).toBe("67108864\n0");
    const list = await lines("list --no-legend --full");
    const uuid = list.find((row) => row.includes("running"))?.slice(0, 36) ?? "none";
    await expect.poll(ups).toBe("1");
    await machine.sh("systemctl restart in");
    await expect.poll(ups).toBe("2");
    expect(await rkt(`status ${uuid}`, 254)).toContain("there is no pod");
    expect(await machine.sh("systemctl stop in; systemctl show -p ExecMainStatus -p Result in | sort")).toBe(
      "ExecMainStatus=9\nResult=exit-code",
    );
    const last = (await lines("list --no-legend --full")).at(-1)?.slice(0, 36) ?? "none";
    expect(await lines(`status ${last}`)).toEqual(expect.arrayContaining(["state=exited", "app-box=9"]));
  });

  it("ends with the service whose script runs it, and writes to the journal of that service", async () => {
    const pod = (name: string, flags: string) =>
      `rkt run --net=host ${IMAGE} --name=${name} ${flags} -- sh -c "trap 'exit 0' TERM; echo up; while :; do sleep 0.05; done"`;
    const script = `#!/bin/sh\n${pod("free", "")} &\n${pod("limited", "--memory=64Mi")}\necho end\n`;
    await machine.sh(
      `cat >/run/pods.sh <<'END'\n${script}END\nchmod +x /run/pods.sh; printf '[Service]\nExecStart=/run/pods.sh\n' >/run/systemd/system/script.service`,
    );
    const apps = async () => await machine.sh("pgrep -fxc 'sh -c trap .*echo up.*'");
    for (const end of ["systemctl stop script", "systemctl kill --signal=KILL --kill-who=main script"]) {
      await machine.sh("systemctl start script");
      await expect.poll(apps).toBe("2");
      await machine.sh(end);
      await expect.poll(apps).toBe("0");
    }
    expect(await machine.sh("journalctl -o cat -u script | grep -cx up")).toBe("2");
  });

  it("turns a .container file into a service that restarts without Node", async () => {
    const file = `[Unit]\\nDescription=Web\\n[Container]\\nImage=${IMAGE}\\nExec=sh -c "echo instance %%i; trap 'exit 0' TERM; while :; do sleep 0.05; done" --quiet\\nPublishPort=8080:80\\nVolume=data:/data\\n[Service]\\nRestart=always\\n`;
    await machine.sh(
      `printf '${file.replaceAll("'", "'\\''")}' >'/run/web@.container'; rkt generate '/run/web@.container' >'/run/systemd/system/web@.service'; systemctl daemon-reload; systemctl start web@1`,
    );
    const instances = async () => await machine.sh("journalctl -o cat -u web@1 | grep -c 'instance 1'");
    await expect.poll(instances).toBe("1");
    expect(await lines("status web@1")).toEqual(
      expect.arrayContaining(["state=running", expect.stringMatching(/^networks=default:ip4=172/)]),
    );
    const before = await machine.sh("readlink /var/lib/rkt/pods/named/web@1");
    // Without rkt there can be no Node.
    expect(
      await machine.sh(
        "mv /usr/bin/rkt /usr/bin/rkt.away; systemctl restart web@1; echo $?; mv /usr/bin/rkt.away /usr/bin/rkt; readlink /var/lib/rkt/pods/named/web@1",
      ),
    ).toBe(`0\n${before}`);
    await expect.poll(instances).toBe("2");
    expect(await rkt("exec web@1 sh -c 'echo kept >/data/x; cat /etc/hosts'", 0)).toContain("172.16.28.");
    await machine.sh("systemctl stop web@1");
    expect(await lines("status web@1")).toEqual(
      expect.arrayContaining(["state=exited", "app-web=0", "app-web-result=success"]),
    );
    expect(await machine.sh("cat /var/lib/rkt/volumes/data/x; ls /run/rkt/net")).toBe("kept");
  });

  it("restarts a service with the current image, environment file and network", async () => {
    const layout = join(machine.directory, "rkt/layout");
    const config = ["umoci", "config", "--image", `${layout}:box`, "--config.env"] as const;
    await run([...config, "VERSION=one"]);
    await rkt("fetch --name=localhost/again:1 /var/lib/rkt/layout", 0);
    const file = `[Container]\\nImage=localhost/again:1\\nEnvironmentFile=/run/again.env\\nVolume=/keep\\nExec=sh -c "echo $VERSION $A $(grep -c . /keep/x); echo x >>/keep/x; grep ' rkt-' /etc/hosts"\\n[Service]\\nType=oneshot\\nRemainAfterExit=yes\\n`;
    await machine.sh(
      `echo A=1 >/run/again.env; printf '${file.replaceAll("'", "'\\''")}' >/run/again.container; rkt generate /run/again.container >/run/systemd/system/again.service; systemctl daemon-reload`,
    );
    const start = async () =>
      await machine.sh(
        "systemctl restart again; journalctl --sync; journalctl -o cat _SYSTEMD_INVOCATION_ID=$(systemctl show -P InvocationID again) _TRANSPORT=stdout | cut -d. -f1-3",
      );
    expect(await start()).toContain("one 1");
    await run([...config, "VERSION=two"]);
    await rkt("fetch --name=localhost/again:1 /var/lib/rkt/layout", 0);
    // A volume without a name stays with the service.
    expect(await start()).toContain("two 1 1\n172.16.28");
    await machine.sh("echo A=2 >/run/again.env");
    expect(await start()).toContain("two 2 2\n172.16.28");
    await machine.sh(
      "mkdir -p /etc/rkt/net.d; sed 's/172.16.28/172.16.29/g; s/rkt0/rkt1/' /usr/lib/rkt/net.d/10-default.conflist >/etc/rkt/net.d/10-default.conflist",
    );
    expect(await start()).toContain("two 2 3\n172.16.29");
    await machine.sh(
      "systemctl stop again; rm /etc/rkt/net.d/10-default.conflist /run/systemd/system/again.service; systemctl daemon-reload",
    );
  });

  it("has a generator that renders .container files, and starts Node for changed ones only", async () => {
    const generator = join(ROOT, "image/rootfs/usr/lib/systemd/system-generators/rkt-generator");
    const generate = (path: string) =>
      machine.sh(
        `rm -rf /run/gen; mkdir /run/gen; PATH=${path} ${generator} /run/gen /run/gen /run/gen; cd /run/gen && find . | sort`,
      );
    const usual = "/usr/sbin:/usr/bin:/sbin:/bin";
    await machine.sh(
      `mkdir -p /etc/containers/systemd /run/nothing; for p in sh cat cp mkdir ln find sort xargs sha256sum; do ln -s $(command -v $p) /run/nothing/$p; done; printf '[Container]\\nImage=${IMAGE}\\n[Install]\\nWantedBy=multi-user.target\\n' >/etc/containers/systemd/tool.container; printf '[Container]\\nImage=x\\nBogus=1\\n' >/etc/containers/systemd/bad.container`,
    );
    expect(await generate(usual)).toBe(
      ".\n./multi-user.target.wants\n./multi-user.target.wants/rkt-units.service\n./multi-user.target.wants/tool.service\n./tool.service",
    );
    expect(await rkt("generate --keep", 254)).toContain("bad.container:3: Bogus= is not known");
    // Now with a PATH that has no rkt: what was kept is used.
    expect(await generate("/run/nothing")).toBe(
      ".\n./multi-user.target.wants\n./multi-user.target.wants/tool.service\n./tool.service",
    );
    await machine.sh("echo '# changed' >>/etc/containers/systemd/tool.container");
    expect(await generate("/run/nothing")).toBe(
      ".\n./multi-user.target.wants\n./multi-user.target.wants/rkt-units.service",
    );
    await machine.sh("rm /etc/containers/systemd/*.container");
    expect(await generate("/run/nothing")).toBe(".");
    await rkt("generate --keep", 0);
    expect(await machine.sh("ls /var/lib/rkt/units")).toBe("");
  });

  it("does its work in the sandboxes of the image's units", async () => {
    const units = join(ROOT, "image/rootfs/usr/lib/systemd/system");
    // The repository, Node included, may be in a place that the sandbox hides.
    const places = `[Service]\\nProtectHome=tmpfs\\nBindReadOnlyPaths=${ROOT}\\n`;
    const now =
      "ExecStart=\\nExecStart=/usr/bin/rkt gc --grace-period=0\\nExecStart=/usr/bin/rkt image gc --grace-period=72h --keep=a:1 --keep=b:1\\n";
    await machine.sh(
      `cd /run/systemd/system && for u in rkt-gc rkt-units; do cp ${units}/$u.service . && mkdir $u.service.d && printf '${places}' >$u.service.d/test.conf; done; printf '${now}' >>rkt-gc.service.d/test.conf; systemctl daemon-reload`,
    );
    const start = (unit: string) =>
      machine.sh(
        `systemctl start ${unit}; systemctl show -P Result ${unit}; journalctl -o cat -u ${unit} | grep -i -e denied -e permi`,
      );
    await machine.sh("printf '[Container]\\nImage=x\\n' >/etc/containers/systemd/kept.container");
    expect(await start("rkt-units")).toBe("success");
    expect(await machine.sh("rm /etc/containers/systemd/kept.container; ls /var/lib/rkt/units")).toBe(
      "errors\nfiles\nout",
    );

    // A pod whose end nobody saw: what its network holds is there still.
    const uuid = (await rkt(`run --detach --net=default ${IMAGE} -- sleep 1000`, 0)).trim();
    await machine.sh(
      `cp -r /run/rkt/net/${uuid} /run/kept; iptables-save >/run/rules; ls /run/rkt/ipam/default >/run/leases`,
    );
    await rkt(`stop --force ${uuid}`, 0);
    await machine.sh(
      `mkdir -p /run/rkt/net; cp -r /run/kept /run/rkt/net/${uuid}; iptables-restore </run/rules; for ip in $(grep ^172 /run/leases); do printf '${uuid}\\r\\neth0' >/run/rkt/ipam/default/$ip; done`,
    );
    const held = `iptables-save | grep -c ${uuid}; ls /run/rkt/net; find /run/rkt/ipam/default -name '172*' | wc -l`;
    expect(await machine.sh(held)).toMatch(new RegExp(`^[1-9][0-9]*\n${uuid}\n1$`));
    expect(await start("rkt-gc")).toBe("success");
    expect(await machine.sh(held)).toBe("0\n0");
    expect(await rkt(`status ${uuid}`, 254)).toContain("there is no pod");
    await machine.sh("cd /run/systemd/system && rm -r rkt-gc.service* rkt-units.service*; systemctl daemon-reload");
  });

  it.skipIf(noRegistry !== undefined)(
    "pulls from Debian's registry what skopeo pushed, and runs it at once",
    async () => {
      const config =
        "version: 0.1\nstorage: {filesystem: {rootdirectory: /run/registry}}\nhttp: {addr: 127.0.0.1:5000}\n";
      await machine.sh(
        `cat >/run/registry.yml <<'END'\n${config}END\nsystemd-run --quiet --unit=registry docker-registry serve /run/registry.yml`,
      );
      const push =
        "skopeo --insecure-policy copy --dest-tls-verify=false oci:/var/lib/rkt/layout:box docker://127.0.0.1:5000/team/box:1";
      await eventually(async () => (await machine.shell(push)).exitCode === 0, { timeoutMs: 30_000 });
      expect(await rkt("run --net=host docker://127.0.0.1:5000/team/box:1 -- sh -c 'echo pulled; exit 8'", 8)).toBe(
        "pulled\n",
      );
      expect(await rkt("image list", 0)).toContain("127.0.0.1:5000/team/box:1");
      const file =
        "[Container]\nImage=127.0.0.1:5000/team/box:1\nExec=sleep 1000\nNetwork=host\nPull=newer\nStopTimeout=0\n";
      await machine.sh(
        `cat >/run/fresh.container <<'END'\n${file}END\nrkt generate /run/fresh.container >/run/systemd/system/fresh.service`,
      );
      expect(await machine.sh("systemctl daemon-reload; systemctl start fresh; echo $?")).toBe("0");
      // What is here is run when the registry is gone.
      await machine.sh("systemctl stop registry");
      expect(
        await machine.sh(
          "systemctl restart fresh; echo $?; systemctl is-active fresh; journalctl --sync; journalctl -o cat -u fresh",
        ),
      ).toMatch(/^0\nactive\n[^]*warning: failed to update the image .*, using the stored one: /);
      await machine.sh("systemctl stop fresh; rm /run/systemd/system/fresh.service; systemctl daemon-reload");
      await rkt("run --net=host 127.0.0.1:5000/team/box:1 -- true", 0);
      expect(await rkt("run --pull-policy=update --net=host 127.0.0.1:5000/team/box:1 -- true", 254)).toMatch(/^rkt: /);
    },
  );

  it.skipIf(noRegistry !== undefined)(
    "updates a service with AutoUpdate=registry, and returns from an image that does not become healthy",
    async () => {
      const image = "127.0.0.1:5000/team/auto:1";
      const layout = join(machine.directory, "rkt/layout");
      await machine.sh("systemd-run --quiet --unit=registry docker-registry serve /run/registry.yml");
      const push = async (version: string) => {
        await run(["umoci", "config", "--image", `${layout}:box`, `--config.env=VERSION=${version}`]);
        const copy = `skopeo --insecure-policy copy --dest-tls-verify=false oci:/var/lib/rkt/layout:box docker://${image}`;
        await eventually(async () => (await machine.shell(copy)).exitCode === 0, { timeoutMs: 30_000 });
      };
      const update = async (flags = "", exitCode = 0) =>
        /\s(true|false|pending|failed|rolled back)$/m.exec(await rkt(`auto-update ${flags}`, exitCode))?.[1];
      await push("one");
      const file = `[Container]\nImage=${image}\nExec=sh -c "[ $$VERSION = bad ] || touch /ok; exec sleep 1000"\nNetwork=host\nAutoUpdate=registry
HealthCmd=test -e /ok\nHealthInterval=100ms\nHealthRetries=20\nHealthOnFailure=kill\nNotify=healthy\nStopTimeout=0\n`;
      await machine.sh(
        `cat >/run/auto.container <<'END'\n${file}END\nrkt generate /run/auto.container >/run/systemd/system/auto.service; systemctl daemon-reload; systemctl start auto`,
      );
      const version = async () => (await rkt("exec auto sh -c 'echo $VERSION'", 0)).trim();
      expect([await version(), await update()]).toEqual(["one", "false"]);
      await push("two");
      expect([await update("--dry-run"), await version()]).toEqual(["pending", "one"]);
      expect([await update(), await version()]).toEqual(["true", "two"]);
      await push("bad");
      expect([await update("", 254), await version()]).toEqual(["rolled back", "two"]);
      // It is not tried again.
      expect([await update(), await version()]).toEqual(["false", "two"]);
      await machine.sh("systemctl stop auto registry; rm /run/systemd/system/auto.service; systemctl daemon-reload");
    },
  );

  it("collects what has ended, and says why", async () => {
    const uuid = (await rkt(`prepare --quiet ${IMAGE}`, 0)).trim();
    const said = await rkt("gc --grace-period=0", 0);
    expect(said).toContain("(it has exited)");
    expect((await lines("list --no-legend --full")).map((row) => row.slice(0, 36))).toEqual(
      expect.arrayContaining([uuid]),
    );
    expect(await rkt("gc --grace-period=0 --expire-prepared=0", 0)).toContain(`Garbage collecting pod "${uuid}"`);
    await rkt("rm web@1", 0);
    expect(await rkt("list --no-legend", 0)).toBe("");
    expect(await machine.sh("find /var/lib/rkt/pods -mindepth 2")).toBe("");
    await rkt(`image rm ${IMAGE}`, 0);
    expect(await rkt("image list --no-legend", 0)).not.toContain(IMAGE);
  });

  it("leaves nothing of an image that cannot be had", async () => {
    expect(await rkt(`run 127.0.0.1:${await freePort()}/none:1`, 254)).toMatch(/^rkt: /);
    expect(await machine.sh("find /var/lib/rkt/pods -mindepth 2")).toBe("");
  });
});
