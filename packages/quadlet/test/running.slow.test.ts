import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { makeBoxLayout, PodMachine, problem } from "@keelson/pods/testing";
import { convertQuadletFiles, readQuadletFiles } from "@keelson/quadlet";
import { eventually, scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";

const IMAGE = "localhost/box:1";

// `rkt generate` and its services, as they are in the image, on a machine with real systemd.
describe.skipIf(problem !== undefined)("services of .container files", () => {
  let machine: PodMachine;
  beforeAll(async () => {
    machine = await PodMachine.boot({});
    await machine.install("rkt");
    await makeBoxLayout(machine.directory, join(machine.directory, "rkt/layout"));
    await machine.sh(`rkt fetch --name=${IMAGE} /var/lib/rkt/layout`);
  }, scaled(600_000));
  afterAll(async () => {
    await machine?.[Symbol.asyncDispose]();
  });

  /** Starts the service of a file with these lines of [Container]. */
  async function start(name: string, lines: string): Promise<void> {
    const file = `[Container]\nImage=${IMAGE}\n${lines}\n`;
    const script = `cat >/run/${name}.container <<'END'\n${file}END
      rkt generate /run/${name}.container >/run/systemd/system/${name}.service && systemctl daemon-reload && systemctl start ${name}`;
    const { exitCode, stderr } = await machine.shell(script);
    if (exitCode !== 0)
      throw new Error(`${stderr}${await machine.sh(`journalctl --sync; journalctl --no-pager -o cat -u ${name}`)}`);
  }

  /** Writes Quadlet files, and generates their services. A `.container` file gets the image, and its program runs until it is killed. */
  async function install(files: Readonly<Record<string, string>>): Promise<void> {
    const head = `[Container]\nImage=${IMAGE}\nStopSignal=KILL\nExec=sleep 1000\n`;
    const writes = Object.entries(files).map(
      ([name, text]) => `cat >${name} <<'END'\n${name.endsWith(".container") ? head : ""}${text}\nEND\n`,
    );
    const script = `set -e; mkdir -p /etc/containers/systemd; cd /etc/containers/systemd\n${writes.join("")}
      rkt generate --output=/run/systemd/system; rm ${Object.keys(files).join(" ")}; systemctl daemon-reload`;
    expect(await machine.shell(script)).toMatchObject({ exitCode: 0, stderr: "" });
  }

  it("are accepted by systemd-analyze verify, with each Restart= and Type=", async () => {
    const policies = "no always on-success on-failure on-abnormal".split(" ").map((value) => `Restart=${value}`);
    const types = "simple exec notify oneshot forking".split(" ").map((value) => `Type=${value}`);
    const heads = {
      container: `[Container]\nImage=${IMAGE}`,
      pod: "[Pod]",
      network: "[Network]",
      volume: "[Volume]",
      image: `[Image]\nImage=${IMAGE}`,
    };
    const variants = [...policies, ...types, "Type=oneshot\nRestart=always"].flatMap((lines, i) =>
      Object.entries(heads).map(([type, head]) => ({ path: `/v${i}.${type}`, text: `${head}\n[Service]\n${lines}\n` })),
    );
    const made = convertQuadletFiles(variants);
    expect(made.errors.map(({ message }) => message)).toEqual([
      expect.stringContaining("Type= forking does not fit"),
      expect.stringContaining("write Restart=on-failure"),
    ]);
    const files = await readQuadletFiles([join(import.meta.dirname, "files")], {
      isRecursive: true,
      onError: () => {},
    });
    await mkdir(join(machine.directory, "rkt/verify"));
    for (const { name, text } of [...made.services, ...convertQuadletFiles(files).services])
      await writeFile(join(machine.directory, "rkt/verify", name), text);
    const { exitCode, stdout, stderr } = await machine.shell(
      "cd /var/lib/rkt/verify; systemd-analyze verify --man=no ./*.service",
    );
    expect({ exitCode, output: stdout + stderr }).toEqual({ exitCode: 0, output: "" });
  });

  it("wait for the disks of their paths, also behind a link or a variable", async () => {
    const disks = ["plain", "linked", "variable", "settings", "bound"];
    await machine.sh(`mkdir -p /run/disk/db; echo old >/run/disk/db/data; echo A=old >/run/disk/env; ln -s /srv/linked /srv/link; ln -s bound /srv/other
      for name in ${disks.join(" ")}; do
        mkdir -p /srv/$name/db; printf '[Mount]\\nWhat=/run/disk\\nWhere=/srv/%s\\nOptions=bind\\n' $name >/run/systemd/system/srv-$name.mount
      done`);
    await install({
      "disks.container": `Network=none\nVolume=/srv/plain/db:/a\nMount=type=bind,source=/srv/link/db,target=/b\nEnvironmentFile=/srv/settings/env`,
      "bound.volume": "[Volume]\nDevice=/srv/other/db",
      "variable.container":
        "Network=none\nVolume=bound.volume:/d\nVolume=${DISK}/db:/c\n[Service]\nEnvironment=DISK=/srv/variable",
    });
    const read = "rkt exec disks sh -c 'cat /a/data /b/data; echo $A'; rkt exec variable cat /c/data /d/data";
    expect(
      await machine.sh(`systemctl start disks variable; ${read}; systemctl stop disks variable bound-volume`),
    ).toBe("old\nold\nold\nold\nold");
  });

  it("have subnets of their own in networks whose names lead to the same one", async () => {
    const server = (name: string) => `Exec=sh -c 'echo ${name} >/index.html; exec httpd -f -h /'`;
    for (const [i, name] of ["web", "frontend"].entries()) {
      const container = `Network=${name}.network\nPublishPort=809${i}:80\n${server(name)}`;
      await install({ [`${name}.network`]: "[Network]", [`${name}.container`]: container });
      await machine.sh(`systemctl start ${name}`);
    }
    const pages = "for port in 8090 8091; do busybox wget -qO- http://127.0.0.1:$port/; done";
    await expect.poll(() => machine.sh(pages)).toBe("web\nfrontend");
    await machine.sh("systemctl stop web frontend");
  });

  it("run health checks, reloads and rkt exec as their app, also by ContainerName=", async () => {
    const show = "echo $(pwd) $(id -u) $(id -G) $(ulimit -n) $TOKEN $(grep -E 'CapEff|NoNew' /proc/self/status)";
    await machine.sh(
      `mkdir -m 777 /srv/app; cd /srv/app; cat >show <<'END'\n${show}\nEND\nprintf hidden | rkt secret create token -`,
    );
    await install({
      "shop.container": `ContainerName=db\nNetwork=none\nVolume=/srv/app:/app\nWorkingDir=/app\nUser=1000\nGroup=1001\nGroupAdd=7
Ulimit=nofile=99\nAddCapability=CHOWN\nNoNewPrivileges=true\nSecret=token,type=env,target=TOKEN\nExec=sh -c 'sh show >app; exec sleep 1000'
HealthStartupCmd=sh show >startup\nHealthStartupInterval=100ms\nHealthCmd=sh show >>health\nHealthInterval=100ms\nReloadCmd=sh -c 'sh show >reload'`,
    });
    const wanted = "/app 1000 1001 7 99 hidden CapEff: 0000000000000001 NoNewPrivs: 1";
    expect(await machine.sh("systemctl start shop; rkt exec db sh show; systemctl reload shop")).toBe(wanted);
    await expect
      .poll(() => machine.sh("cd /srv/app; head -qn 1 app startup health reload"))
      .toBe(Array(4).fill(wanted).join("\n"));
    expect(
      await machine.sh(
        "rkt enter -w / db sh -c 'echo $(id -u) $(pwd)'; rkt stop db >/dev/null; ls /run/rkt | grep ^exec",
      ),
    ).toBe("0 /");
  });

  it("have the names of the pod or the container whose network they join", async () => {
    await install({
      "back.network": "[Network]\nSubnet=10.77.0.0/24\nDNS=127.0.0.53",
      "store.pod": "[Pod]\nPodName=store\nNetwork=back.network\n[Service]\nRestart=always",
      "app.container": "Pod=store.pod\nAddHost=machine:host-gateway",
      "queue.container": "Pod=store.pod\nContainerName=redis\nStartWithPod=false",
      "sql.container": "Network=back.network\nContainerName=postgres\nIP=10.77.0.9\nAddHost=far:10.1.1.1",
      "side.container": "Network=sql.container",
    });
    const lookUp = (unit: string, names: string) =>
      machine.sh(
        `rkt exec ${unit} sh -c 'for name in ${names}; do ping -c 1 -w 1 $name 2>&1 | sed -n "s/^PING.*(\\(.*\\)).*/\\1/p; s/.*bad address.*/none/p"; done' | xargs`,
      );
    await machine.sh("systemctl start app; systemctl start queue side");
    expect(await machine.sh("rkt exec app sh -c 'hostname; cat /etc/resolv.conf'")).toBe(
      "store\nnameserver 127.0.0.53",
    );
    await expect
      .poll(() => lookUp("app", "store redis postgres machine host.containers.internal"))
      .toBe("10.77.0.2 127.0.0.1 10.77.0.9 10.77.0.1 10.77.0.1");
    expect(await lookUp("side", "$(hostname) postgres store redis far")).toBe(
      "127.0.0.1 10.77.0.9 10.77.0.2 none 10.1.1.1",
    );
    await machine.sh("systemctl stop queue sql");
    expect(await lookUp("app", "redis postgres")).toBe("none none");
    expect(await machine.sh("systemctl stop store-pod; ls /run/rkt/names")).toBe("");
  });

  it("share the loopback of a pod without a network, and the machine's of a container that has it", async () => {
    await install({
      "closed.pod": "[Pod]\nNetwork=none",
      "left.container": "Pod=closed.pod",
      "right.container": "Pod=closed.pod",
      "open.container": "Network=host",
      "guest.container": "Network=open.container",
    });
    const namespaces =
      "systemctl start left right guest; for unit in left right guest; do rkt exec $unit readlink /proc/self/ns/net; done";
    const [left, right, guest, own] = (await machine.sh(`${namespaces}; readlink /proc/1/ns/net`)).split("\n");
    expect([right, guest, left === own]).toEqual([left, own, false]);
    expect(
      await machine.shell("rkt exec left grep -c '^127.0.0.1 systemd-closed systemd-right' /etc/hosts"),
    ).toMatchObject({ stdout: "1\n" });
    await machine.sh("systemctl stop closed-pod open");
  });

  it("have the time zone of the machine or another one, without zone files in the image", async () => {
    await machine.sh("ln -sf /usr/share/zoneinfo/Asia/Tokyo /etc/localtime");
    await install({
      "local.container": "Network=none\nTimezone=local\nReadOnly=true",
      "named.container": "Network=none\nTimezone=Asia/Kolkata",
    });
    const zones =
      "systemctl restart local named; for unit in local named; do rkt exec $unit sh -c 'env -i date +%z; readlink /etc/localtime'; done | xargs";
    expect(await machine.sh(zones)).toBe("+0900 /usr/share/zoneinfo/Asia/Tokyo +0530 /usr/share/zoneinfo/Asia/Kolkata");
    expect(await machine.sh(`ln -sf /usr/share/zoneinfo/Asia/Dubai /etc/localtime; ${zones}`)).toMatch(/^\+0400 /);
    await machine.sh("systemctl stop local named");
  });

  it("receive later mounts with rslave and pass theirs on with rshared, but not those of their layers", async () => {
    await machine.sh("mount --make-rshared /; mkdir -p /srv/media/nas /srv/media/cloud");
    await install({
      "player.container": "Network=none\nVolume=/srv/media:/media:rslave\nVolume=/srv/media:/private",
      "remote.container":
        "Mount=type=bind,source=/srv/media,target=/media,bind-propagation=rshared\nAddCapability=SYS_ADMIN\nAppArmor=unconfined",
    });
    const before = (await machine.sh("findmnt -rno TARGET")).split("\n");
    const script = `systemctl start player remote; rkt exec player true; mount -t tmpfs t /srv/media/nas; touch /srv/media/nas/film
      rkt exec remote sh -c 'mount -t tmpfs t /media/cloud; touch /media/cloud/song'; rkt exec player find /media /private -type f | sort`;
    expect(await machine.sh(script)).toBe("/media/cloud/song\n/media/nas/film");
    const added = (await machine.sh("findmnt -rno TARGET")).split("\n").filter((path) => !before.includes(path));
    expect(added).toEqual(["/srv/media/nas", "/srv/media/cloud"]);
    await machine.sh("systemctl stop player remote; umount /srv/media/*");
  });

  it("get their ports and their masquerading back after the firewall was flushed", async () => {
    await install({ "site.container": "PublishPort=8095:80\nExec=sh -c 'echo site >/index.html; exec httpd -f -h /'" });
    const page = () => machine.sh("timeout 10 busybox wget -qO- http://127.0.0.1:8095/");
    const rules = "iptables-save | grep -F $(basename $(readlink /var/lib/rkt/pods/named/site))";
    await machine.sh("systemctl start site");
    await expect.poll(page).toBe("site");
    const untouched = await machine.sh(`${rules} | sort`);
    expect(await machine.sh(`rkt network reload && ${rules} | sort`)).toBe(untouched);
    await machine.sh(
      "for table in nat filter; do iptables -t $table -F; iptables -t $table -X; done; iptables -P FORWARD DROP",
    );
    expect(await machine.sh(rules)).toBe("");
    expect(await machine.shell("rkt network reload")).toMatchObject({ exitCode: 0, stderr: "" });
    expect(await page()).toBe("site");
    expect(await machine.sh(rules)).toMatch(/FORWARD -s .*! -d 172.16.28.0\/24 .*MASQUERADE/s);
    // A saved firewall has the old address of this container, and a container of a project that has ended.
    await machine.sh(`iptables-save -t nat | sed 's/--to-destination [0-9.]*/--to-destination 172.16.28.250/' | iptables-restore
      iptables -t nat -N CNI-DN-old; iptables -t nat -A CNI-DN-old -p tcp -j DNAT --to-destination 172.16.28.251
      iptables -t nat -I CNI-HOSTPORT-DNAT -p tcp -m comment --comment 'dnat name: "fleet.shop" id: "old"' -j CNI-DN-old
      rkt network reload`);
    expect(await page()).toBe("site");
    expect(await machine.sh(`systemctl stop site; iptables -P FORWARD ACCEPT; ${rules}; ls /run/rkt/net`)).toBe("");
  });

  it(
    "keep the volumes of a user namespace over a restart, with health checks and rkt exec inside",
    async () => {
      await start(
        "users",
        `UserNS=auto
StopSignal=KILL
Volume=users-data:/data
Exec=sh -c 'echo started >>/data/log; exec sleep 1000'
HealthCmd=test -f /data/log
HealthInterval=1s
Notify=healthy`,
      );
      const ids = async () => await machine.sh("rkt exec users cat /proc/self/uid_map");
      const before = await ids();
      expect(before).toMatch(/^ +0 +\d{6,10} +65536$/);
      expect(await machine.sh("rkt exec users ip -o -4 address | cut -d' ' -f2")).toBe("lo\neth0");
      await machine.sh("systemctl restart users");
      // The health check finds the file of the first start, also before the app has written to it again.
      await expect.poll(async () => await machine.sh("rkt exec users cat /data/log")).toBe("started\nstarted");
      expect(await ids()).toBe(before);
      const [, first = ""] = before.trim().split(/ +/);
      expect(await machine.sh("ps -o uid= -p $(pgrep -f 'sleep 1000')")).toContain(first);
      expect(await machine.sh("stat -c %u /var/lib/rkt/volumes/users-data/log; systemctl stop users; echo $?")).toBe(
        "0\n0",
      );
    },
    scaled(120_000),
  );

  it(
    "have the limits, devices and variables of PodmanArgs= and Environment=",
    async () => {
      await start(
        "arguments",
        `Environment=SCAN=@every 1h
StopSignal=KILL
PodmanArgs=--interactive --tty --cpu-shares=512 --memory=64m --memory-swap=96m
PodmanArgs="--device-cgroup-rule=c 10:200 rwm" --hostname=front_end
Exec=sh -c 'echo "$$SCAN $$(hostname)"; exec sleep 1000'`,
      );
      const settings = await machine.sh("systemctl show arguments -p CPUWeight,MemoryMax,MemorySwapMax,DeviceAllow");
      expect(settings.split("\n")).toEqual(
        expect.arrayContaining(["CPUWeight=20", `MemoryMax=${64 * 2 ** 20}`, `MemorySwapMax=${32 * 2 ** 20}`]),
      );
      expect(settings).toContain("/dev/char/10:200 rwm");
      await eventually(async () => (await machine.sh("journalctl -o cat -u arguments")).includes("@every front_end"));
      await machine.sh("systemctl stop arguments");
    },
    scaled(120_000),
  );

  it(
    "have a volume, a network and a pod for each instance of a template",
    async () => {
      const app = "sh -c 'cat /data/* 2>/dev/null; echo %i >/data/%i; ip -4 -o addr show eth0; exec sleep 1000'";
      const files = {
        "data@.volume": "[Volume]",
        "net@.network": "[Network]",
        "group@.pod": "[Pod]\nNetwork=net@.network",
        "shop@.container": `[Container]\nImage=${IMAGE}\nPod=group@.pod\nVolume=data@.volume:/data\nStopSignal=KILL\nExec=${app}`,
      };
      for (const [name, text] of Object.entries(files))
        await machine.sh(
          `mkdir -p /etc/containers/systemd; cat >/etc/containers/systemd/${name} <<'END'\n${text}\nEND`,
        );
      await machine.sh("rkt generate --output=/run/systemd/system; systemctl daemon-reload");
      // The release before had one volume for all. Only the instance that has used it gets a copy.
      const [shared, pod] = ["/var/lib/rkt/volumes/systemd-data@", "/var/lib/rkt/pods/named/shop@north"];
      await machine.sh(`mkdir -p ${shared} /run/old /var/lib/rkt/pods/named; echo old >${shared}/old; ln -s /run/old ${pod}
      echo "--volume=v0,kind=host,source=${shared}" >/run/old/arguments`);
      await machine.sh("systemctl start group-pod@north group-pod@south");
      const log = async (name: string) =>
        (await machine.sh(`journalctl --sync; journalctl -o cat -u shop@${name}`)).split("\n");
      const addressOf = (lines: readonly string[]) => lines.map((line) => / inet (\S+) /.exec(line)?.[1]).find(Boolean);
      for (const name of ["north", "south"]) await expect.poll(async () => addressOf(await log(name))).toBeDefined();
      const [north, south] = [await log("north"), await log("south")];
      expect(north).toContain("old");
      expect(south).not.toContain("old");
      expect(addressOf(north)).not.toBe(addressOf(south));
      expect(await machine.sh("cd /var/lib/rkt/volumes; ls systemd-data-north systemd-data-south")).toBe(
        "systemd-data-north:\nnorth\nold\n\nsystemd-data-south:\nsouth",
      );
      await machine.sh("systemctl stop group-pod@north group-pod@south; rm /etc/containers/systemd/*@.*");
    },
    scaled(120_000),
  );

  it(
    "run again with the container whose network they share, and after a program that ends by SIGTERM",
    async () => {
      const loop = `sh -c 'trap "exit 143" TERM; while :; do sleep 0.05; done'`;
      const restart = "[Service]\nRestart=on-failure";
      await machine.sh(`mkdir -p /etc/containers/systemd; cd /etc/containers/systemd
      printf '%s\n' '[Container]' Image=${IMAGE} ContainerName=tunnel "Exec=${loop.replaceAll('"', '\\"')}" ${restart.replace("\n", " ")} >vpn.container
      printf '%s\n' '[Container]' Image=${IMAGE} Network=container:tunnel 'Exec=sleep 1000' StopSignal=KILL >inner.container
      rkt generate --output=/run/systemd/system; systemctl daemon-reload; systemctl start inner`);
      const show = (unit: string, key: string) => machine.sh(`systemctl show -P ${key} ${unit}`);
      const addresses = async () =>
        await machine.sh(`nsenter -n -t ${await show("inner", "MainPID")} ip -4 -o addr show eth0`);
      const before = await addresses();
      await machine.sh("rkt exec vpn kill 1");
      await expect.poll(() => show("vpn", "NRestarts")).toBe("1");
      await expect.poll(async () => await machine.sh("systemctl is-active vpn inner; true")).toBe("active\nactive");
      await expect.poll(async () => await addresses().catch(() => before)).not.toBe(before);
      expect(await machine.sh("systemctl stop vpn; systemctl is-active vpn; rm /etc/containers/systemd/*")).toBe(
        "inactive",
      );
    },
    scaled(120_000),
  );

  it("reload by a signal or a command", async () => {
    const app = `sh -c "trap 'echo reloaded' HUP; echo up; while :; do sleep 0.05; done"`;
    await start("signal", `Exec=${app}\nReloadSignal=SIGHUP\nStopSignal=KILL`);
    const journal = async () => (await machine.sh("journalctl -o cat -u signal")).split("\n");
    await expect.poll(journal).toContain("up");
    expect(await machine.shell("systemctl reload signal")).toMatchObject({ exitCode: 0 });
    await expect.poll(journal).toContain("reloaded");
    await start("command", `Exec=sleep 1000\nReloadCmd=sh -c 'echo "$$1" >/reloaded' sh "two words"\nStopSignal=KILL`);
    expect(await machine.shell("systemctl reload command")).toMatchObject({ exitCode: 0 });
    expect(await machine.sh("rkt exec command cat /reloaded; systemctl stop signal command")).toBe("two words");
  });

  it("start again when the network of their last run could not be released", async () => {
    await start("net", "Exec=sleep 1000\nStopSignal=KILL");
    const plugin = "/usr/lib/cni/bridge";
    await machine.sh(`mount --bind /bin/false ${plugin}; systemctl stop net; umount ${plugin}`);
    expect(await machine.sh("ls /run/rkt/net")).not.toBe("");
    expect(await machine.shell("systemctl start net")).toMatchObject({ exitCode: 0 });
    expect(await machine.sh("systemctl stop net; ls /run/rkt/net")).toBe("");
  });

  it("take their name from a pod that has exited, and not from one that runs", async () => {
    const lines = "Exec=sleep 1000\nStopSignal=KILL";
    await machine.sh(
      `rkt run --pod-name=db ${IMAGE} -- true; rkt run --detach --pod-name=cache ${IMAGE} -- sleep 1000`,
    );
    await start("db", lines);
    expect(await machine.sh("rkt exec db echo inside; systemctl stop db")).toBe("inside");
    await expect(start("cache", lines)).rejects.toThrow("which is not that of a unit");
    await machine.sh("rkt stop --force cache");
  });

  it(
    "fail to start while another pod publishes their port",
    async () => {
      const lines = "PublishPort=8080:80\nExec=sleep 1000\nStopSignal=KILL";
      const taken = (pod: string) => `8080/tcp is published by pod ${pod}: `;
      const systemctl = async (words: string) => (await machine.shell(`systemctl ${words}`)).exitCode;
      await start("one", lines);
      await expect(start("two", lines)).rejects.toThrow(taken("one"));
      expect(await machine.shell(`rkt run --pod-name=job --port=80:127.0.0.1:8080 ${IMAGE} -- true`)).toMatchObject({
        exitCode: 254,
        stderr: expect.stringContaining(taken("one")),
      });
      expect(await machine.sh("rkt status job 2>&1")).toContain('there is no pod "job"');
      // From here on both pods are prepared.
      expect(await systemctl("stop one")).toBe(0);
      expect(await systemctl("start two")).toBe(0);
      expect(await systemctl("start one")).toBe(1);
      expect(await systemctl("stop two")).toBe(0);
      await systemctl("start one two");
      expect((await machine.sh("systemctl is-active one two")).split("\n").toSorted()).toEqual(["active", "failed"]);
      await systemctl("stop one two");
    },
    scaled(300_000),
  );
});
