// A rented Debian server with 1 GB of memory becomes a cluster member. The operator has only the client package, ssh, and no root.
import { hash } from "node:crypto";
import { appendFile, readFile, writeFile } from "node:fs/promises";
import { run } from "@keelson/host/command";
import { freePort, type ProcessHandle, scaled, startProcess } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { DebianVm } from "../harness/debian-vm.ts";
import { fileEntry } from "../harness/hypervisors.ts";
import { STEP_MS } from "../harness/server.ts";
import { ROOT } from "../harness/tools.ts";
import { UpdatingSite, whyNoUpdatingSite } from "../harness/updating-site.ts";

const reason = await whyNoUpdatingSite();
if (reason !== undefined) process.stdout.write(`skipped: the installation over SSH: ${reason}\n`);

const SSH_OPTIONS = ["IdentityFile=key", "UserKnownHostsFile=known_hosts", "StrictHostKeyChecking=accept-new"];
/** Sums up the boot code, the partition table, and the files that no boot changes. */
const FINGERPRINT = `head -c 1M /dev/vda | sha256sum
find /boot /etc /root /usr /var/lib/dpkg /var/tmp -type f ! -name grubenv -printf '%p %s %T@\\n' | sort | sha256sum`;

describe.skipIf(reason !== undefined)("osctl install --ssh", { timeout: scaled(STEP_MS) }, () => {
  const parts = new AsyncDisposableStack();
  let machines: UpdatingSite;
  let server: DebianVm;
  let address: string;
  let gateway: string;
  let fingerprint: string;
  const at = (name: string) => machines.site.work.join(name);

  /** Starts the client's osctl as a user without rights, whose PATH has only Node and OpenSSH. */
  async function osctl(...args: readonly string[]): Promise<ProcessHandle> {
    await machines.site.sh("chmod 755 .; chown -R nobody .");
    const user = ["--reuid=nobody", "--regid=nogroup", "--clear-groups", "env", "-i", `PATH=${at("bin")}`];
    const command = [`KEELSON_HOME=${at("home/operator")}`, "node", "package/bin/osctl.js", ...args];
    return parts.use(startProcess("setpriv", [...user, ...command], { cwd: at(".") }));
  }

  const install = (...flags: readonly string[]) =>
    osctl(
      "install",
      `--ssh=ssh://admin@${address}:2222`,
      "--machine=m1",
      ...SSH_OPTIONS.map((option) => `--ssh-option=${option}`),
      ...flags,
    );

  /** Returns the exit code and the output. */
  async function outcome(started: Promise<ProcessHandle>): Promise<string> {
    const client = await started;
    const { code } = await client.exited;
    machines.site.timeline.add("client", client.output());
    return `${code}: ${client.output()}`;
  }

  /** Lays the files out as `npm run release` does, and serves them. */
  async function release(): Promise<void> {
    const folder = "release/images/1.0.0/live-vm";
    await machines.site.sh(`osctl image --format pxe --from ${machines.image} --output ${folder}
      (cd ${ROOT}; ${process.execPath} scripts/pack.ts client >&2); tar -xf "$(ls -t ${ROOT}dist/npm/keelson-client-*.tgz | head -n 1)"
      mkdir bin; cp ${process.execPath} bin/node; ln -s $(command -v ssh) $(command -v ssh-keygen) bin`);
    const updateServer = `http://${machines.vms.lan.serviceOf("updates")}`;
    const manifest = JSON.stringify({ ...JSON.parse(await readFile(at(`${folder}/live.json`), "utf8")), updateServer });
    await writeFile(at(`${folder}/live.json`), manifest);
    const listen = `127.0.0.1:${await freePort()}`;
    parts.use(startProcess("busybox", ["httpd", "-f", "-p", listen, "-h", at("release")]));
    const own = { url: `http://${listen}`, version: "1.0.0", manifests: { vm: hash("sha256", manifest) } };
    await writeFile(at("package/release.json"), JSON.stringify(own));
  }

  beforeAll(async () => {
    machines = parts.use(await UpdatingSite.create());
    const { site, vms } = machines;
    machines.names = ["m1"];
    parts.defer(() => site.keepEvidence("rented-server"));
    address = vms.addressOf("m1");
    gateway = address.replace(/\d+$/, "2");
    // The server has no neighbours, so all its traffic passes the gateway.
    const router = `sysctl -qw net.ipv4.ip_forward=1 net.ipv4.conf.all.send_redirects=0 net.ipv4.conf.mgmt.send_redirects=0
      ip address add fe80::1/64 dev mgmt nodad; ip address add 2001:db8:1::1/128 dev mgmt nodad; ip route add 2001:db8::/64 dev mgmt`;
    await run(["ip", "netns", "exec", vms.lan.namespace, "sh", "-ec", router]);
    await release();
    await site.sh("ssh-keygen -q -t ed25519 -N '' -f key");
    const prepare = `cat >"$root/etc/network/interfaces" <<END
auto eth0
iface eth0 inet static
  address ${address}/32
  pointopoint ${gateway}
  gateway ${gateway}
iface eth0 inet6 static
  address 2001:db8::2/64
  gateway fe80::1
END
echo nameserver ${gateway} >"$root/etc/resolv.conf"
echo Port 2222 >"$root/etc/ssh/sshd_config.d/port.conf"
chroot "$root" useradd --create-home --password '*' admin
echo 'admin ALL=(ALL) NOPASSWD: ALL' >"$root/etc/sudoers.d/admin"
install -D -m 644 ${at("key.pub")} "$root/home/admin/.ssh/authorized_keys"`;
    vms.make = ({ name, directory, lan }) => DebianVm.create({ name, directory, lan, prepare });
    server = (await site.boot("m1", "")) as DebianVm;
    fingerprint = await server.run(FINGERPRINT);
    const network = ["--addresses", `${address}/32`, "--gateway", address.replace(/\d+$/, "99")];
    expect(
      await outcome(osctl("cluster", "create", "prod", "--machines=1", ...network, "--maintenance-window", "none")),
    ).toMatch(/^0: /);
    const insecure = ["[[registry]]", `location = "${machines.registryName}"`, "insecure = true"];
    await appendFile(at("prod/m1.bu"), fileEntry("/etc/containers/registries.conf", ...insecure));
  }, scaled(STEP_MS));
  afterAll(() => parts.disposeAsync(), scaled(STEP_MS));

  it("shows what it keeps and erases, and does not go on without a yes", async () => {
    const printed = await outcome(install());
    expect(printed).toContain(`keep    ${address}/32 via ${gateway}, 2001:db8::2/64 via fe80::1 on eth0`);
    expect(printed).toMatch(/DELETE {2}vda1 \(ext4, "debian", at \/, \d+ MB used\) on DEBIAN1/);
    expect(printed).toMatch(/^2: .*create {2}Keelson OS 1\.0\.0 \(vm\) on \/dev\/vda.*add --yes/s);
  });

  it("comes back as the unchanged Debian if the gateway is wrong", async () => {
    const [boot, butane] = [await server.bootId(), await readFile(at("prod/m1.bu"), "utf8")];
    const printed = await outcome(install("--network-from=file", "--return-after=30s", "--yes"));
    expect(printed).toMatch(/^1: .*is back in its old system, and no disk was changed.*\.99/s);
    expect(await server.serial()).toContain("no installation has begun, so the old system starts again");
    await server.waitReboot({ timeoutMs: scaled(STEP_MS), after: boot });
    expect(await server.run(FINGERPRINT)).toBe(fingerprint);
    expect(await readFile(at("prod/m1.bu"), "utf8")).toBe(butane);
  });

  it("installs although the connection is cut and the client is killed, and starts the cluster", async () => {
    const first = await install("--yes");
    await first.waitForLine(/writing the system/, STEP_MS);
    await server.run("systemctl kill --signal=KILL keelson-remote-ssh");
    await first.waitForLine(/the connection is lost/, STEP_MS);
    first.kill("SIGKILL");
    await outcome(Promise.resolve(first));

    expect(await outcome(install("--yes"))).toMatch(/^0: .*an earlier command.*m1 is a server of the cluster prod/s);
    // A busy machine that has just booted can report a problem that passes.
    const patience = { timeout: scaled(machines.vms.patienceMs), interval: 5_000 };
    await expect.poll(() => outcome(osctl("status")), patience).toMatch(/^0: .*m1/s);
    expect(await outcome(install("--yes"))).toMatch(/^1: .*m1 is a member of the cluster/s);
  });

  it("has the network of Debian, and a Butane file that knows it", async () => {
    const routes = await server.run("ip -brief address; ip route; ip -6 route; cat /etc/resolv.conf");
    for (const part of [
      `${address}/32`,
      "2001:db8::2/64",
      `default via ${gateway}`,
      "default via fe80::1",
      `nameserver ${gateway}`,
    ])
      expect(routes).toContain(part);
    // Only the used token would go.
    expect(await outcome(osctl("apply", "--dry-run", "prod/m1.bu"))).toMatch(
      /^0: .*join\.env.*0 to add, 0 to change, 1 to remove/s,
    );
  });

  it("serves an application, and accepts an update from the server that its release names", async () => {
    const [url] = await machines.deployWeb();
    expect(await machines.site.sh(`curl -sf --noproxy '*' -H 'Host: shop.example.com' ${url}`)).toBe("hello\n");
    await machines.publish("2.0.0");
    // The version is verified and deployed by then. Other groups test the reboot.
    await machines.follow(
      "has staged 2.0.0",
      (status) => /^(?:2\.0\.0|1\.0\.0 (?:staged|waiting-for-lock|finalizing))/.test(status),
      STEP_MS,
    );
  });
});
