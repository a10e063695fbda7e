import { mkdir } from "node:fs/promises";
import { findProgram } from "@keelson/image-builder";
import { runProcess, scaled, type TempDir, tempDir } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { DebianMachine, whyNoDebian } from "../harness/debian-machine.ts";
import { ROOT } from "../harness/tools.ts";

const problem = whyNoDebian() ?? (findProgram("patchelf") === undefined ? "apt-get install patchelf zstd" : undefined);
if (problem !== undefined) process.stdout.write(`skipped: installation of the packages: ${problem}\n`);

const IS_FULL = process.env["KEELSON_E2E"] === "full";
if (problem === undefined && !IS_FULL)
  process.stdout.write(
    "skipped: Debian 12, and all packages but those of etcd: its group in npm run test:long has it\n",
  );
const lintianProblem =
  problem ?? (!IS_FULL ? "KEELSON_E2E" : findProgram("lintian") === undefined ? "apt-get install lintian" : undefined);
if (IS_FULL && lintianProblem !== undefined) process.stdout.write(`skipped: lintian: ${lintianProblem}\n`);
/** The packages of an etcd server. */
const ETCD = ["keelson-node", "keelson-etcd", "keelson-tools"];
const install = (build: "old" | "new") =>
  `apt-get -q -y install ${ETCD.map((name) => `/packages/${build}/${name}_*.deb`).join(" ")}`;
/** On a terminal of dpkg's own, the lines of the packages' scripts would end with CR LF. */
const PURGE = "apt-get -q -y -o Dpkg::Use-Pty=0 purge";
const DELETE_DATA = "rm -r /var/lib/keelson/etcd; rmdir /var/lib/keelson";

/** Runs a program in the folder of the builds and returns its output. */
async function must(program: string, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await runProcess(program, args, { cwd: built.path, timeoutMs: 300_000 });
  expect(code, `${program} ${args.join(" ")}\n${stdout}${stderr}`).toBe(0);
  return stdout;
}

/** Two builds: `new`, and `old` with the same packages of an earlier version. */
let built: TempDir;

/** Changes the version of a package, as an earlier build would have it. */
const TO_OLD = `mkdir -p old && for deb in new/*.deb; do
  dpkg-deb -R "$deb" tree && sed -i s/0.0.2/0.0.1/g tree/DEBIAN/control
  dpkg-deb --root-owner-group -Zgzip -z1 -b tree old && rm -r tree
done`;

beforeAll(async () => {
  if (problem !== undefined) return;
  built = await tempDir("dist");
  const args = ["scripts/dist.ts", "--version=0.0.2", `--output=${built.join("new")}`, ...(IS_FULL ? [] : ETCD)];
  const { code, stdout, stderr } = await runProcess(process.execPath, args, {
    cwd: ROOT,
    timeoutMs: 900_000,
    env: { ...process.env, DPKG_DEB_COMPRESSOR_LEVEL: "0", ZSTD_CLEVEL: "1" },
  });
  expect(code, `${stdout}${stderr}`).toBe(0);
  await must("sh", "-ec", TO_OLD);
}, scaled(1_200_000));
afterAll(async () => await built?.[Symbol.asyncDispose]());

/** Lists what packages and services leave, without the records of apt and systemd, and the chroot that Debian's haproxy leaves. */
const LIST_FILES = `find /etc /opt /srv /usr /var/lib /run/fleet /run/rkt 2>/dev/null | grep -vE \\
  '^/var/lib/(apt|dpkg|haproxy|systemd)|^/etc/(passwd|group|shadow|gshadow|subuid|subgid|ld.so.cache|\\.pwd)|/__pycache__' | sort`;

const suites = IS_FULL ? (["bookworm", "trixie"] as const) : (["trixie"] as const);
describe.skipIf(problem !== undefined).each(suites)("on %s", (suite) => {
  it("etcd and its tools install, keep their data in an upgrade, and leave only the data after purge", async () => {
    await using machine = await DebianMachine.boot(suite, built.path);
    const before = await machine.run(LIST_FILES);
    const users = await machine.run("cut -d: -f1 /etc/passwd | sort");
    const state = "systemctl is-active etcd; etcdctl get kept --print-value-only; tail -n 1 /etc/keelson/etcd.env";
    const pid = "systemctl show --property=MainPID --value etcd";

    await machine.run(
      `${install("old")}; etcdctl put kept yes; echo ETCD_SNAPSHOT_COUNT=5000 >> /etc/keelson/etcd.env`,
    );
    const old = await machine.run(pid);
    await machine.run(install("new"));
    expect(await machine.run(state)).toBe("active\nyes\nETCD_SNAPSHOT_COUNT=5000\n");
    expect(await machine.run(pid)).not.toBe(old);

    expect(await machine.run(`${PURGE} 'keelson-*'`)).toContain("The data of etcd is kept");
    expect(await machine.run("stat -c '%U %a' /var/lib/keelson/etcd")).toBe("root 700\n");
    await machine.run(`cd /var/lib/keelson/etcd; mv member.before-* member; ${install("new")}`);
    expect(await machine.run("etcdctl get kept --print-value-only")).toBe("yes\n");
    await machine.run(`${PURGE} --autoremove 'keelson-*'; ${DELETE_DATA}`);
    expect(await machine.run(LIST_FILES)).toBe(before);
    expect(await machine.run("cut -d: -f1 /etc/passwd | sort")).toBe(users);
  });
});

describe.skipIf(problem !== undefined || !IS_FULL).each(suites)("all packages on %s", (suite) => {
  it("install, restart their services in an upgrade, and leave only the data after purge", async () => {
    await using machine = await DebianMachine.boot(suite, built.path);
    // Dependencies that apt does not remove again, or that leave directories behind.
    await machine.run("apt-get -q -y install adduser ca-certificates openssh-client");
    const before = await machine.run(LIST_FILES);

    await machine.run("apt-get -q -y install /packages/old/*.deb");
    expect(await machine.run("systemctl is-active etcd fleetd rkt-gc.timer rkt-auto-update.timer")).toBe(
      "active\n".repeat(4),
    );
    await machine.run(`printf '[Service]\\nExecStart=/bin/sleep infinity\\n' > hello.service
      until fleetctl list-machines --no-legend | grep -q .; do sleep 0.2; done
      fleetctl start hello.service
      mkdir -p /srv/updates/releases /srv/updates/repo; systemctl enable --now update-server`);
    const pids = "systemctl show --property=MainPID --value etcd fleetd update-server hello.service | xargs";
    const [etcd, fleetd, server, hello] = (await machine.run(pids)).trim().split(" ");

    await machine.run("apt-get -q -y install /packages/new/*.deb");
    const after = (await machine.run(pids)).trim().split(" ");
    expect(after[3]).toBe(hello); // the unit of the operator keeps running
    for (const [i, old] of [etcd, fleetd, server].entries()) expect(after[i]).not.toBe(old);
    expect(await machine.run("systemctl is-active etcd fleetd update-server")).toBe("active\n".repeat(3));
    expect(await machine.run("systemctl list-units --state=failed --no-legend")).toBe("");

    // The cluster would start it a second time.
    const said = await machine.run(`rm -r hello.service /srv/updates; ${PURGE} --autoremove 'keelson-*'`);
    expect(said).toMatch(/Stopping the units of fleet on this machine.*\n {2}hello\.service\n/);
    expect(await machine.run("systemctl show --property=ActiveState --value hello.service")).toBe("inactive\n");
    await machine.run(DELETE_DATA);
    expect(await machine.run(LIST_FILES)).toBe(before);
  });

  it("keelson-etcd replaces etcd-server, and converts its data when it is asked to", async () => {
    await using machine = await DebianMachine.boot(suite, built.path);
    await machine.run(`apt-get -q -y install etcd-server etcd-client
      ETCDCTL_API=3 etcdctl put written-by upstream
      echo 'ETCD_SNAPSHOT_COUNT="5000"' >> /etc/default/etcd`);
    const sums = "cd /var/lib/etcd && find . -type f -exec md5sum {} + | sort";

    expect(await machine.run(`${install("new")} 2>&1`)).toContain("To convert the data:   keelson-etcd-migrate");
    const old = await machine.run(sums);
    // A start by hand does not create an empty store beside the old one either.
    await machine.run("systemctl start etcd");
    expect((await machine.attempt("systemctl is-active etcd")).stdout).toBe("inactive\n");
    expect(await machine.run("systemctl status etcd || true")).toContain("keelson-etcd-migrate");

    await machine.run("keelson-etcd-migrate");
    expect(await machine.run("etcdctl get written-by --print-value-only")).toBe("upstream\n");
    expect(await machine.run("tail -n 1 /etc/keelson/etcd.env")).toBe('ETCD_SNAPSHOT_COUNT="5000"\n');
    expect(await machine.run(sums)).toBe(old);

    // Its scripts delete /var/lib/etcd and disable etcd.service.
    await machine.run("apt-get -q -y purge etcd-server; systemctl restart etcd");
    expect(await machine.run("ls -d /var/lib/etcd 2>&1 || true")).toContain("No such file");
    expect(await machine.run("etcdctl get written-by --print-value-only")).toBe("upstream\n");
    expect(await machine.run("systemctl is-enabled keelson-etcd")).toBe("enabled\n");
  });

  it("the archive runs without Node and libatomic, installs, and removes itself", async () => {
    await using machine = await DebianMachine.boot(suite, built.path);
    const before = await machine.run(LIST_FILES);
    expect((await machine.attempt("command -v node || ls /usr/lib/*/libatomic.so.1")).exitCode).not.toBe(0);
    await machine.run(
      "apt-get -q -y install zstd; mkdir /opt/keelson && tar -xf /packages/new/keelson-*-linux-amd64.tar.zst -C /opt/keelson --strip-components=1",
    );
    expect(await machine.run("/opt/keelson/usr/bin/etcd --version")).toContain("etcd Version");
    expect(
      await machine.run(`PATH=/opt/keelson/usr/bin:$PATH
        keelson up --demo && keelson etcdctl put a b && keelson fleetctl list-units && keelson down`),
    ).toContain("hello.service");

    await machine.run("/opt/keelson/install.sh && systemctl enable --now keelson-etcd fleetd && etcdctl put a b");
    expect(await machine.run("systemctl is-active etcd fleetd; etcdctl get a --print-value-only")).toBe(
      "active\nactive\nb\n",
    );
    await machine.run("mv /opt/keelson /opt/newer && /opt/newer/install.sh"); // an upgrade
    expect(await machine.run("systemctl is-active etcd fleetd; etcdctl get a --print-value-only")).toBe(
      "active\nactive\nb\n",
    );
    await machine.run("/opt/newer/install.sh --remove; rm -r /opt/newer /etc/keelson /var/lib/{keelson,fleet,rkt}");
    const left = (await machine.run(LIST_FILES)).split("\n").filter((path) => !before.includes(`${path}\n`));
    // The next boot empties /run.
    expect(left.filter((path) => /^(?!\/run\/).*(keelson|etcd|fleet|rkt)/.test(path))).toEqual([]);
  });
});

it.skipIf(lintianProblem !== undefined)(
  "lintian finds nothing in the packages",
  async () => {
    await must("sh", "-c", "lintian --allow-root --fail-on=error,warning new/*.deb new/builder/*.deb");
  },
  scaled(600_000),
);

// Debian 12's mount puts loop devices under the layers of images, which a container does not have.
it.skipIf(problem !== undefined || !IS_FULL)("the image runs etcd as manifests start it", async () => {
  await mkdir(built.join("disk"));
  await using machine = await DebianMachine.boot("trixie", built.path, built.join("disk"));
  await machine.run(`apt-get -q -y install /packages/new/keelson-{node,rkt}_*.deb
    rkt --dir=/disk/rkt fetch /packages/new/keelson-etcd-*.oci.tar; install -d -m 700 /disk/kubeadm; install -d -m 777 /disk/user`);
  /** Starts a pod, writes a key, and returns the user that etcd runs as. */
  const start = async (name: string, target: string, flags: string) =>
    await machine.run(`rkt() { command rkt --dir=/disk/rkt "$@"; }
      rkt run --detach --net=host --pod-name=${name} --volume=data,kind=host,source=/disk/${name} \
        keelson/etcd:0.0.2 --mount=volume=data,target=${target} ${flags} >/dev/null
      until rkt exec ${name} etcdctl endpoint health >/dev/null 2>&1; do sleep 0.2; done
      rkt exec ${name} -- sh -ec 'etcdctl put a b; wget -qO- localhost:2379/health >/dev/null; id -u'
      rkt stop ${name} >/dev/null; test -d /disk/${name}/member`);
  const urls = "--listen-client-urls=http://0.0.0.0:2379 --advertise-client-urls=http://127.0.0.1:2379";
  expect(await start("kubeadm", "/var/lib/etcd", `--exec=etcd -- --name=m1 --data-dir=/var/lib/etcd ${urls}`)).toBe(
    "OK\n0\n",
  );
  const variables = "--environment=ETCD_DATA_DIR=/etcd --environment=ALLOW_NONE_AUTHENTICATION=yes";
  expect(await start("user", "/etcd", `--user=1001 --group=0 ${variables}`)).toBe("OK\n1001\n");
  await machine.run("rkt --dir=/disk/rkt run --detach --pod-name=left keelson/etcd:0.0.2 --exec=etcd");
  expect(await machine.run(`${PURGE} keelson-rkt`)).toContain("Stopping the containers of this machine:\n");
  expect(await machine.run("systemctl list-units --state=running --plain --no-legend 'rkt-*'")).toBe("");
});
