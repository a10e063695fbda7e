import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { run } from "@keelson/host/command";
import { makeBoxLayout, PodMachine, problem } from "@keelson/pods/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";

const noInit = existsSync("/usr/bin/catatonit")
  ? undefined
  : "catatonit is missing (Debian: apt-get install catatonit)";
if (noInit !== undefined) process.stderr.write(`skipping the test of RunInit=: ${noInit}\n`);

// The results are those of podman 4.3.1 and podman-run(1).
describe.skipIf(problem !== undefined)("the environment of a program in a .container file", () => {
  let machine: PodMachine;
  beforeAll(async () => {
    machine = await PodMachine.boot({});
    await machine.install("rkt");
    await makeBoxLayout(machine.directory, join(machine.directory, "rkt/layout"));
    // An archive in a pipe, as from `docker save box | ssh machine`.
    await machine.sh("tar -C /var/lib/rkt/layout -c . | gzip | rkt fetch --name=localhost/box:1 -");
  });
  afterAll(async () => {
    await machine?.[Symbol.asyncDispose]();
  });

  let count = 0;
  /** Runs a script in a container until it ends, and returns its log. */
  async function output(keys: string, script: string, before = ""): Promise<string> {
    const name = `t${++count}`;
    const file = `[Container]\nImage=localhost/box:1\n${keys}\nExec=sh /script\nVolume=/run/${name}.sh:/script:ro\n[Service]\nType=oneshot\nRemainAfterExit=yes\n`;
    return await machine.sh(`name=${name}; cat >/run/${name}.sh <<'END'\n${script}\nEND\ncat >/run/${name}.container <<'END'\n${file}END
      rkt generate /run/${name}.container >/run/systemd/system/${name}.service; systemctl daemon-reload; ${before}
      systemctl start ${name}; journalctl --sync; journalctl -o cat CONTAINER_NAME=${name} _TRANSPORT=stdout`);
  }
  const OFFLINE = "Network=none";

  /** Imports `localhost/NAME:1`, which is the usual image after a script has changed its files. */
  async function deriveImage(name: string, script: string, user = "0"): Promise<void> {
    const build = `cp -a tree $0; (cd $0; ${script}); tar --xattrs -C $0 -cf $0.tar .
      cp -a rkt/layout rkt/$0; umoci raw add-layer --image rkt/$0:box $0.tar; umoci config --image rkt/$0:box --config.user=${user}`;
    await run(["sh", "-ec", build, name], { cwd: machine.directory });
    await machine.sh(`tar -C /var/lib/rkt/${name} -c . | rkt fetch --name=localhost/${name}:1 -`);
  }

  it("can start a ping whose file has the capability NET_RAW, as Docker can", async () => {
    await deriveImage(
      "ping",
      "for name in ping arping; do rm bin/$name; cp bin/busybox bin/$name; setcap cap_net_raw+ep bin/$name; done",
    );
    const script = "for name in ping arping; do /bin/$name 2>&1 | grep -oE 'Usage|not permitted'; done";
    expect(await output(`${OFFLINE}\nImage=localhost/ping:1`, script)).toBe("Usage\nnot permitted");
  });

  it("has the added capabilities, also for a user other than root", async () => {
    const script = "sed -n 's/^CapEff:\\s*0*//p' /proc/self/status";
    expect(await output(`${OFFLINE}\nUser=1000\nAddCapability=NET_ADMIN`, script)).toBe("1000");
    expect(await output(`${OFFLINE}\nUser=1000`, script)).toBe("");
  });

  it("has a name for any user", async () => {
    const script = "whoami; tail -n 1 /etc/passwd; echo ok >/dev/stderr";
    expect(await output(`${OFFLINE}\nUser=1234`, script)).toBe("1234\n1234:*:1234:0:container user:/:/bin/sh\nok");
  });

  it("leaves the user's entry to an image with a writable /etc/passwd, as Docker does", async () => {
    await deriveImage("open", "echo usual:x:500:0::/home/app:/bin/sh >>etc/passwd; chmod g+w etc/passwd", "500");
    const keys = `${OFFLINE}\nImage=localhost/open:1\nUser=1234\nHealthCmd=env >/dev/shm/check\nHealthInterval=1s`;
    const script = `whoami 2>/dev/null || echo app:x:1234:0::/home/app:/bin/sh >>/etc/passwd
      whoami; until grep -s HOME= /dev/shm/check; do sleep 0.1; done`;
    expect(await output(keys, script)).toBe("app\nHOME=/home/app");
  });

  it("has writable directories with the content of the image when the root is read-only", async () => {
    const script =
      "touch /run/a /tmp/a /var/tmp/a && dd if=/dev/zero of=/tmp/b bs=1M count=70 2>/dev/null && echo ok; touch /a 2>/dev/null || echo refused";
    expect(await output(`${OFFLINE}\nUser=1000\nReadOnly=true`, script)).toBe("ok\nrefused");
  });

  it("has read-only volumes together with what is mounted below", async () => {
    await machine.sh("mkdir -p /srv/a/b && mount -t tmpfs below /srv/a/b");
    const script = "touch /a/x 2>/dev/null || touch /a/b/x 2>/dev/null || echo refused";
    expect(await output(`${OFFLINE}\nVolume=/srv/a:/a:ro`, script)).toBe("refused");
  });

  it("has the names of the machine, and with its network its own name", async () => {
    await machine.sh(
      "echo '192.0.2.7 nas' >/run/hosts; cat /etc/hosts >>/run/hosts; mount --bind /run/hosts /etc/hosts",
    );
    const log = await output("Network=host", "hostname; cat /etc/hosts");
    expect(log.split("\n")).toEqual(
      expect.arrayContaining(["pods", "192.0.2.7 nas", "127.0.0.1 host.containers.internal"]),
    );
    expect(log).not.toContain("127.0.1.1");
  });

  it("sees new name servers of the machine while it runs", async () => {
    const units = resolve(import.meta.dirname, "../../../image/rootfs/usr/lib/systemd/system");
    await machine.sh(`cp ${units}/rkt-resolv.* /run/systemd/system; systemctl daemon-reload; systemctl start rkt-resolv.path
      rkt run --detach --pod-name=dns --net=host localhost/box:1 -- sleep 1000
      echo nameserver 10.0.0.9 >/etc/resolv.conf.new; mv /etc/resolv.conf.new /etc/resolv.conf`);
    await expect.poll(async () => await machine.sh("rkt exec dns cat /etc/resolv.conf")).toBe("nameserver 10.0.0.9");
  });

  it("may open as many files as the hard limit of the machine allows", async () => {
    expect(await output(OFFLINE, '[ "$(ulimit -n)" = "$(ulimit -Hn)" ] && echo same')).toBe("same");
  });

  it("starts with the limit of the machine if the kernel refuses its own", async () => {
    // No kernel allows an unlimited number of open files.
    const hard = await output(OFFLINE, "ulimit -Hn");
    expect(await output(`${OFFLINE}\nUlimit=nofile=100:-1`, "echo $(ulimit -Sn) $(ulimit -Hn)")).toBe(
      `warning: this machine does not allow the ulimit nofile=unlimited, so the container gets ${hard}\n100 ${hard}`,
    );
  });

  it.skipIf(noInit !== undefined)("has an init that ends orphans with RunInit=true", async () => {
    const script = "(sleep 0.01 &); while ps -o comm | grep -q sleep; do :; done; head -c 9 /proc/1/cmdline";
    expect(await output(`${OFFLINE}\nRunInit=true`, script)).toBe("/dev/init");
  });

  it("gets the sockets of its service", async () => {
    const socket = "[Socket]\nListenStream=/run/web.sock\nFileDescriptorName=web\n";
    const start = `printf '${socket}' >/run/systemd/system/$name.socket; systemctl daemon-reload; systemctl start $name.socket`;
    const script = "env | grep ^LISTEN | sort; readlink /proc/self/fd/3 | cut -c1-6";
    expect(await output(OFFLINE, script, start)).toBe("LISTEN_FDNAMES=web\nLISTEN_FDS=1\nLISTEN_PID=1\nsocket");
  });

  it("is exited in the list when an init container has finished", async () => {
    expect(await machine.sh(`systemctl is-active t1; rkt status t1 | grep -e ^state -e ^app-t1=`)).toBe(
      "active\nstate=exited\napp-t1=0",
    );
  });

  it("runs systemd, and stops it in an orderly way", async () => {
    const mounts = ["/usr:/usr", "/usr/lib:/lib", "/usr/lib64:/lib64"].map((paths) => `Volume=${paths}:ro\n`).join("");
    const file = `[Container]\nImage=localhost/box:1\n${OFFLINE}\n${mounts}Exec=/usr/lib/systemd/systemd --unit=basic.target\n`;
    const script = `cat >/run/os.container <<'END'\n${file}END
      rkt generate /run/os.container >/run/systemd/system/os.service; systemctl daemon-reload; systemctl start os
      until rkt exec os /usr/bin/systemctl is-active basic.target 2>/dev/null; do sleep 0.1; done; systemctl stop os; systemctl show -P Result -P ExecMainStatus os`;
    expect(await machine.sh(script)).toMatch(/active\n(success\n0|0\nsuccess)$/);
  });

  it("explains that rkt run takes each word for an image", async () => {
    const { stderr, exitCode } = await machine.shell("rkt run localhost/box:1 ls /");
    expect(stderr).toContain("a program stands after --, as in: rkt run localhost/box:1 -- ls");
    expect(exitCode).toBe(254);
  });
});
