// What add-ons of Kubernetes and hypervisors need of the image, on one new UEFI machine. The servers for NFS and iSCSI run in it, on loopback.
import { once } from "node:events";
import { createReadStream } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { makeSpecs } from "@keelson/cluster";
import { createQemuProvider, type QemuMachine, type QemuProvider } from "@keelson/cluster/qemu";
import { run } from "@keelson/host/command";
import { debianTree, hostSlowness, scaled, tempDir } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { whyNot } from "../harness/kinds.ts";
import { waitFor } from "../harness/wait.ts";

const TIMEOUT_MS = 600_000;
/** Files that add-ons bring in their containers, and the NFS server. */
const TOOLS =
  "sbin/{ipset,ipvsadm,exportfs,rpc.mountd,rpc.nfsd} lib/x86_64-linux-gnu/lib{ipset,nl-3,nl-genl-3,xml2}.so*";

const lack = whyNot("qemu");
const tree =
  lack === undefined
    ? await debianTree(["ipset", "ipvsadm", "nfs-kernel-server"], "trixie")
    : ({ ok: false, reason: lack } as const);
if (!tree.ok) process.stdout.write(`skipped: features of the kernel: ${tree.reason}\n`);

describe.skipIf(!tree.ok)("a machine", { timeout: scaled(TIMEOUT_MS) }, () => {
  const stack = new AsyncDisposableStack();
  let provider: QemuProvider;
  let vm: QemuMachine;

  /** Runs a script that must succeed, and returns its output. */
  async function sh(script: string): Promise<string> {
    const setup = "set -e; export PATH=$PATH:/run/tools/sbin LD_LIBRARY_PATH=/run/tools/lib/x86_64-linux-gnu";
    const { exitCode, stdout, stderr } = await vm.exec(`${setup}\n${script}`, { timeoutMs: scaled(TIMEOUT_MS) });
    if (exitCode !== 0) throw new Error(`the script ended with ${exitCode}: ${stdout}${stderr}`);
    return stdout.trim();
  }

  beforeAll(
    async () => {
      const archive = stack.use(await tempDir("kernel-features")).join("tools.tar");
      await run(["bash", "-c", `cd "$1/usr" && tar cf "$2" ${TOOLS}`, "bash", tree.ok ? tree.dir : "", archive]);
      const server = stack.use(createServer((_, response) => createReadStream(archive).pipe(response)));
      await once(server.listen(0, "127.0.0.1"), "listening");
      const services = { tools: (server.address() as AddressInfo).port };
      provider = stack.use(
        await createQemuProvider({ hostSlowness: hostSlowness(), firmware: "uefi", settings: "ignition", services }),
      );
      [vm] = (await provider.start(makeSpecs("kernel", 1))) as [QemuMachine];
      const { host, port } = provider.serviceAddress("tools");
      await sh(`systemctl stop updated fleetd
      mkdir /run/tools; curl -fsS http://${host}:${port}/ | tar x -C /run/tools`);
    },
    scaled(2 * TIMEOUT_MS),
  );
  afterAll(async () => await stack.disposeAsync());

  it("boots through GRUB, and loads only signed modules", async () => {
    expect(await sh("test -d /sys/firmware/efi; cat /proc/cmdline")).toContain("keelson.loader=grub");
    expect(await sh("ls /efi/grub >/dev/null; cat /proc/sys/kernel/tainted")).toBe("0");
  });

  it("meets ConditionFirstBoot=yes at the boot that configures it, and not later", async () => {
    await sh("systemctl is-system-running --wait");
    expect(await sh("systemctl show -P ConditionResult keelson-first-boot-done.service")).toBe("yes");
    await sh(
      "test ! -e /var/lib/keelson/first-boot; if systemd-analyze condition ConditionFirstBoot=yes; then false; fi",
    );
  });

  it("knows its virtio cards as eth0 and eth1, beside their names", async () => {
    expect(await sh("ip -br link show eth0; ip -br link show eth1")).toMatch(/^enp0s\d+ .*\nenp0s\d+ /);
  });

  it("creates a bond with a VLAN, and keeps the routes and rules of others when networkd restarts", async () => {
    const output = await sh(`ip link add bond0 type bond; ip link add link bond0 name bond0.30 type vlan id 30
      ip route add 198.51.100.0/24 dev eth0; ip rule add from 198.51.100.1 table 7
      systemctl restart systemd-networkd; /usr/lib/systemd/systemd-networkd-wait-online -i eth0
      ip -br link show type vlan; ip route show 198.51.100.0/24; ip rule show table 7`);
    expect(output).toMatch(/^bond0.30@bond0 .*\n198.51.100.0\/24 dev .*\n.*from 198.51.100.1 lookup 7$/);
  });

  /** Returns a command that prints the status of etcd's answer on an address, or 000. */
  const ask = (address: string) => `curl -s -m 60 -o /dev/null -w '%{http_code} ' http://${address}/version || true`;

  it("rejects the addresses in an ipset", async () => {
    const output = await sh(`ipset create blocked hash:ip
      iptables -A OUTPUT -p tcp -m set --match-set blocked dst -j REJECT
      ${ask("127.0.0.9:2379")}; ipset add blocked 127.0.0.9; ${ask("127.0.0.9:2379")}; ${ask("127.0.0.1:2379")}`);
    expect(output).toBe("200 000 200");
  });

  it("forwards a virtual address with IPVS", async () => {
    const output = await sh(`ip link add ipvs0 type dummy
      ip address add 192.0.2.1/32 dev ipvs0; ip address add 192.0.2.2/32 dev ipvs0; ${ask("192.0.2.1:80")}
      ipvsadm -A -t 192.0.2.1:80 -s rr; ipvsadm -a -t 192.0.2.1:80 -r 192.0.2.2:2379 -m; ${ask("192.0.2.1:80")}`);
    expect(output).toBe("000 200");
  });

  it("mounts NFS of versions 4 and 3, with locks", async () => {
    await sh(`mkdir -p /var/srv/export /mnt/nfs; touch /var/lib/nfs/etab /var/lib/nfs/rmtab
      modprobe nfsd; mount -t nfsd nfsd /proc/fs/nfsd; systemctl start rpcbind
      echo 10 >/proc/fs/nfsd/nfsv4gracetime; sysctl -q fs.nfs.nlm_grace_period=10
      exportfs -i -o rw,no_root_squash,fsid=0 127.0.0.1:/var/srv/export
      systemd-run -q -p Type=forking -E LD_LIBRARY_PATH /run/tools/sbin/rpc.mountd; rpc.nfsd 2`);
    for (const [version, path] of [
      ["4.2", "/"],
      ["3", "/var/srv/export"],
    ]) {
      const output = await sh(`mount -t nfs -o vers=${version} 127.0.0.1:${path} /mnt/nfs
        flock /mnt/nfs/file sh -c 'echo ${version} >/mnt/nfs/file'; umount /mnt/nfs; cat /var/srv/export/file`);
      expect(output).toBe(version);
    }
  });

  it("logs in to an iSCSI target under a name of its own, and creates XFS there", async () => {
    const target = "iqn.2003-01.test.keelson:disk";
    await sh(`modprobe -a target_core_file iscsi_target_mod; mount -t configfs none /sys/kernel/config
      cd /sys/kernel/config/target; disk=$PWD/core/fileio_0/disk; group=iscsi/${target}/tpgt_1
      mkdir -p $disk; echo fd_dev_name=/var/srv/disk,fd_dev_size=335544320,fd_buffered_io=1 >$disk/control; echo 1 >$disk/enable
      mkdir -p $group/lun/lun_0 $group/np/127.0.0.1:3260; ln -s $disk $group/lun/lun_0/disk; cd $group
      echo 0 >attrib/authentication; echo 1 >attrib/generate_node_acls; echo 0 >attrib/demo_mode_write_protect; echo 1 >enable`);
    const device = `/dev/disk/by-path/ip-127.0.0.1:3260-iscsi-${target}-lun-0`;
    const output = await sh(`iscsiadm -m discovery -t sendtargets -p 127.0.0.1 >&2; iscsiadm -m node --login >&2
      udevadm wait --timeout=120 ${device}; mkfs.xfs -q ${device}; mkdir /mnt/xfs; mount ${device} /mnt/xfs
      findmnt -no FSTYPE /mnt/xfs; umount /mnt/xfs; iscsiadm -m node --logout >&2; tail -n 1 /etc/iscsi/initiatorname.iscsi`);
    expect(output).toMatch(/^xfs\nInitiatorName=iqn\.\S+:\w{6,}$/);
  });

  it("keeps its journal and the kernel's last messages through a panic", async () => {
    const after = await vm.bootId();
    await sh(`systemctl is-system-running --wait || true; systemd-cat -t mark echo logged; journalctl --sync; sync
      systemd-run -q sh -c 'sleep 3; echo c >/proc/sysrq-trigger'`);
    await vm.waitReboot({ timeoutMs: scaled(TIMEOUT_MS), after });
    expect(await sh("journalctl --boot=-1 -o cat -t mark")).toBe("logged");
    expect(await sh("journalctl --boot -o cat -u systemd-pstore")).toContain("Kernel panic - not syncing: sysrq");
    expect(await sh("ls /sys/fs/pstore; systemctl is-active systemd-pstore")).toBe("active");
  });

  it("stops its services and switches itself off when the power button is pressed", async () => {
    await sh("systemd-run -q -p RemainAfterExit=yes -p 'ExecStop=sh -c \"echo SERVICE-STOPPED >/dev/console\"' true");
    await vm.pressPowerButton();
    await waitFor("the power-off", () => vm.state === "stopped", { timeoutMs: TIMEOUT_MS, everyMs: 500 });
    expect(await vm.serial()).toMatch(/SERVICE-STOPPED.*reboot: Power down/s);
  });
});
