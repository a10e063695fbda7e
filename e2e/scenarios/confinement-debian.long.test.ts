// The real packages on Debian 13 with its own kernel and AppArmor, which also gives crun a profile.
import { scaled, tempDir } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import {
  CONFINED,
  deployProject,
  expectNewStoreToWork,
  FLEETCTL,
  formatMounter,
  formatNewStore,
  inside,
  TRY_MOUNT,
} from "../harness/confined-project.ts";
import { buildPackages, PACKAGES, whyNoServers } from "../harness/debian-servers.ts";
import { DebianVm } from "../harness/debian-vm.ts";
import { whyNot } from "../harness/kinds.ts";
import { writeBusybox } from "../harness/registry.ts";

const reason = whyNot("qemu") ?? whyNoServers();
if (reason !== undefined) process.stdout.write(`skipped: confined containers on Debian: ${reason}\n`);

const STEP_MS = 2_400_000;
const IMAGE = "localhost/box:1";
/** What the packages depend on. It is installed beforehand, which is much faster than under emulation. */
const DEPENDENCIES = "containernetworking-plugins crun dnsmasq-base haproxy iptables libatomic1 nftables restic rsync";
const SOURCE = "/usr/lib/rkt/apparmor/keelson-container";

// Each test goes on with the machine of the previous one.
describe.skipIf(reason !== undefined)("a Debian server with AppArmor", { timeout: scaled(STEP_MS) }, () => {
  const parts = new AsyncDisposableStack();
  let machine: DebianVm;
  const sh = (script: string) => machine.run(`export HOME=/root; cd; ${script}`);
  const runOnce = (flags: string) =>
    `rkt run --net=none ${IMAGE} ${flags} --exec=/bin/sh -- -c 'cat /proc/self/attr/current' 2>&1`;

  beforeAll(async () => {
    const work = parts.use(await tempDir("debian"));
    await buildPackages(work.join("packages"), PACKAGES);
    await writeBusybox(work.join("busybox.tar"));
    machine = parts.use(
      await DebianVm.create({
        name: "m1",
        directory: work.join("m1"),
        packages: ["apparmor", ...DEPENDENCIES.split(" ")],
        prepare: `cp ${work.join("packages")}/*.deb ${work.join("busybox.tar")} "$root/root"`,
      }),
    );
    await machine.boot();
    await sh(`ip link add lan type veth peer name wire; ip link set lan up; ip link set wire up; ip address add 10.0.0.1/24 dev lan
DEBIAN_FRONTEND=noninteractive apt-get install -y ./keelson-*.deb; rkt fetch --name=${IMAGE} ./busybox.tar`);
  }, scaled(STEP_MS));
  afterAll(async () => await parts.disposeAsync());

  it("runs containers as before without the parser, but not one that names a profile", async () => {
    await sh("mv /usr/sbin/apparmor_parser .");
    expect(await sh(runOnce(""))).toMatch(/^(?:crun \()?unconfined\)?\n$/);
    expect(await sh(`${runOnce("--apparmor=own")} || :`)).toContain("the AppArmor profile own is not loaded");
    await sh("mv apparmor_parser /usr/sbin");
  });

  it("loads the profile for the first container, even one with little memory", async () => {
    expect(await sh(runOnce("--memory=12Mi"))).toBe(`${CONFINED}\n`);
  });

  it("lets systemd in a container create control groups, and adds no profile to a container with no_new_privs", async () => {
    const script = "mkdir /sys/fs/cgroup/own; cat /proc/self/attr/current; sleep 100 & kill $!";
    expect(await sh(`rkt run --net=none ${IMAGE} --systemd=always --exec=/bin/sh -- -ec '${script}'`)).toBe(
      `${CONFINED}\n`,
    );
  });

  it("gives each service the profile that it asks for, also in hooks", async () => {
    await sh(`sed 's/keelson-container/own/; s/audit deny mount/mount/' ${SOURCE} | apparmor_parser --replace
osctl cluster init --address 10.0.0.1`);
    const services = [
      formatNewStore(IMAGE),
      formatMounter("plain", IMAGE, "post_start: [command: busybox cp /proc/self/attr/current /hook]"),
      formatMounter("own", IMAGE, "security_opt: ['apparmor:own']"),
      formatMounter("free", IMAGE, "security_opt: [apparmor=unconfined]"),
    ];
    await sh(deployProject("new", services.join("")));
    expect(await sh(inside("new-plain", `cat /hook; ${TRY_MOUNT}`))).toBe(`${CONFINED}\n${CONFINED}\ndenied\n`);
    expect(await sh(inside("new-own", TRY_MOUNT))).toBe("own (enforce)\nmounted\n");
    expect(await sh(inside("new-free", TRY_MOUNT))).toMatch(/unconfined\)?\nmounted\n$/);
    expect(await sh("journalctl --grep DENIED")).toMatch(/operation="mount" .* profile="keelson-container"/);
    const debug = `osctl debug m1 ${IMAGE} -- busybox cat /proc/self/attr/current </dev/null`;
    expect(await sh(debug)).toMatch(/^(?:crun \()?unconfined\)?\n$/);
  });

  it("backs up, restores and stops a service with a user namespace and no_new_privs", async () => {
    await expectNewStoreToWork(sh);
    await sh(`${inside("new-store", "rm -f /data/signals")}; ${FLEETCTL} restart new-store`);
    expect(await sh(inside("new-store", "cat /data/signals"))).toBe("TERM\n");
  });

  it("gives running containers the profile of an upgraded package", async () => {
    await sh(`sed -i 's/^}/  deny \\/key r,\\n}/' ${SOURCE}; dpkg-reconfigure keelson-rkt`);
    expect(await sh(inside("new-store", "cat /key 2>&1 || :"))).toContain("Permission denied");
  });
});
