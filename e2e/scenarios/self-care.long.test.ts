// How one unattended machine protects itself: from containers, from its hypervisor, from a hang, and from a damaged disk.
import { once } from "node:events";
import { connect } from "node:net";
import { createInterface } from "node:readline";
import { prepareIsolatedVm, probeAcceleration, type QemuMachine } from "@keelson/cluster/qemu";
import { run } from "@keelson/host/command";
import { ensureImage, imagePaths } from "@keelson/image-builder";
import { freePort, scaled, type TempDir, tempDir } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { whyNot } from "../harness/kinds.ts";
import { ROOT } from "../harness/tools.ts";
import { waitFor } from "../harness/wait.ts";

const reason = whyNot("qemu");
if (reason !== undefined) process.stdout.write(`skipped: a machine protects itself: ${reason}\n`);

const TIMEOUT_MS = 900_000;
const PATIENTLY = { timeout: scaled(TIMEOUT_MS), interval: 3_000 };
const CONDITIONS = "curl -s --unix-socket /run/fleet.sock 'http://fleet/fleet/v1/conditions?local' || true";
const FREEZE_INIT = "/sys/fs/cgroup/init.scope/cgroup.freeze";
const GATEWAY = "curl -sf http://127.0.0.1:2379/v3/kv";

/** Makes the image localhost/i:1, which has only two links, and takes its programs from a volume at /usr. */
const MAKE_IMAGE = `mkdir -p /var/tmp/i/root; cd /var/tmp/i; ln -s usr/lib usr/lib64 root; tar cf layer.tar -C root lib lib64
echo '{"architecture":"amd64","os":"linux","config":{},"rootfs":{"type":"layers","diff_ids":["sha256:'$(sha256sum <layer.tar | cut -c-64)'"]}}' >config.json
echo '[{"Config":"config.json","RepoTags":["localhost/i:1"],"Layers":["layer.tar"]}]' >manifest.json
tar c manifest.json config.json layer.tar | rkt fetch --name=localhost/i:1 -`;

describe.skipIf(reason !== undefined)("an unattended machine", { timeout: scaled(TIMEOUT_MS) }, () => {
  const parts = new AsyncDisposableStack();
  let vm: QemuMachine;
  let dir: TempDir;
  let call: Awaited<ReturnType<typeof attachAgent>> | undefined;

  /** Runs a script that must succeed, and returns its output. */
  async function sh(script: string): Promise<string> {
    const { exitCode, stdout, stderr } = await vm.exec(`set -e\n${script}`, { timeoutMs: scaled(TIMEOUT_MS) });
    if (exitCode !== 0) throw new Error(`the script ended with ${exitCode}: ${stdout}${stderr}`);
    return stdout.trim();
  }

  /** Adds the port of the guest agent, as a hypervisor does. Returns a function that calls the agent. */
  async function attachAgent() {
    const addr = { type: "unix", data: { path: dir.join("agent") } };
    await vm.monitor("chardev-add", {
      id: "agent",
      backend: { type: "socket", data: { addr, server: true, wait: false } },
    });
    await vm.monitor("device_add", { driver: "virtserialport", chardev: "agent", name: "org.qemu.guest_agent.0" });
    const socket = connect(dir.join("agent")).on("error", () => {});
    parts.defer(() => void socket.destroy());
    await once(socket, "connect");
    const lines = createInterface({ input: socket })[Symbol.asyncIterator]();
    return async (execute: string, parameters: object = {}): Promise<unknown> => {
      socket.write(`${JSON.stringify({ execute, arguments: parameters })}\n`);
      return JSON.parse((await lines.next()).value ?? "null");
    };
  }
  /** The agent has the port open. */
  const untilAgent = () =>
    sh(
      "until ls -l /proc/$(systemctl show -P MainPID qemu-guest-agent)/fd | grep -q vport; do sleep 1; done 2>/dev/null",
    );

  async function rebootBy(script: string): Promise<void> {
    const after = await vm.bootId();
    await sh(`sync; (sleep 2; ${script}) >/dev/null 2>&1 &`);
    await vm.waitReboot({ timeoutMs: scaled(TIMEOUT_MS), after });
  }

  beforeAll(
    async () => {
      const paths = imagePaths(parts.use(await ensureImage({ repository: ROOT })).directory);
      dir = parts.use(await tempDir("self-care"));
      vm = await prepareIsolatedVm({
        name: "m1",
        disk: paths.disk,
        directory: dir.path,
        firmware: "bios",
        acceleration: await probeAcceleration("qemu-system-x86_64", paths.kernel),
        serverPort: await freePort(),
        settings: {},
        bootTimeoutMs: scaled(TIMEOUT_MS),
      });
      parts.defer(() => vm.kill());
      await vm.boot();
      await sh("until curl -sf --unix-socket /run/fleet.sock http://fleet/readyz; do sleep 3; done");
    },
    scaled(2 * TIMEOUT_MS),
  );
  afterAll(() => parts.disposeAsync());

  it("has /dev/net/tun, and file watchers for many containers", async () => {
    expect(
      await sh("ip tuntap add vpn0 mode tun; stat -c %a /dev/net/tun; sysctl -n fs.inotify.max_user_instances"),
    ).toBe("666\n8192");
  });

  it("lets no volume make the OS writable, even with the rights of osctl debug", async () => {
    const deployment = await sh("cd /sysroot; echo ostree/deploy/keelson/deploy/*.0");
    const volumes = { usr: "/usr", host: "/", sysroot: "/sysroot" };
    const flags = Object.entries(volumes).map(([name, path]) => [
      `--volume=${name},kind=host,source=${path}`,
      `--mount=volume=${name},target=/${name}`,
    ]);
    const sealed = [
      "/usr/lib/modules",
      "/host",
      "/host/usr",
      `/sysroot/${deployment}/usr`,
      "/sysroot/ostree/repo/objects",
    ];
    const paths = [...sealed, "/host/run/keelson/sysroot/ostree", "/host/var/usrlocal"].map((path) => `${path}/new`);
    const output = await sh(`${MAKE_IMAGE} >/dev/null
      rkt run --net=host --insecure-options=all-run ${flags.map(([volume]) => volume).join(" ")} localhost/i:1 \
        ${flags.map(([, mount]) => mount).join(" ")} --exec=/usr/bin/touch -- ${paths.join(" ")} 2>&1 || true`);
    expect(output.match(/(?<=new': ).*/g)?.map((text) => text.trim())).toEqual([
      ...sealed.map(() => "Read-only file system"),
      "No such file or directory",
    ]);
    await sh("test -e /usr/local/new");
  });

  it("gives updated the disk, but not the right to mount", async () => {
    const output =
      await sh(`until test -S /run/keelson/updated.sock; do sleep 1; done; cd /proc/$(systemctl show -P MainPID updated)
      test -w root/run/keelson/sysroot/ostree/repo/objects; echo $((0x$(sed -n 's/^CapBnd:.//p' status) >> 21 & 1))`);
    expect(output).toBe("0");
  });

  it("merges a system extension into its /usr", async () => {
    const output =
      await sh(`mkdir -p /run/extensions /run/x/usr/lib/extension-release.d; echo extended >/run/x/usr/lib/note
      echo ID=_any >/run/x/usr/lib/extension-release.d/extension-release.x; mkfs.erofs --quiet /run/extensions/x.raw /run/x
      systemctl restart systemd-sysext; cat /usr/lib/note /usr/local/new; systemctl stop systemd-sysext`);
    expect(output).toBe("extended");
  });

  describe("with a guest agent", () => {
    beforeAll(async () => {
      call = await attachAgent();
      await untilAgent();
    }, scaled(TIMEOUT_MS));

    it("tells its addresses, but runs no command and gives no access", async () => {
      expect(JSON.stringify(await call?.("guest-network-get-interfaces"))).toContain("10.0.2.15");
      const refused = {
        "guest-exec": { path: "/usr/bin/true" },
        "guest-file-open": { path: "/etc/hostname" },
        "guest-set-user-password": { username: "nobody", password: "", crypted: false },
        "guest-ssh-get-authorized-keys": { username: "nobody" },
      };
      for (const [name, parameters] of Object.entries(refused))
        expect(await call?.(name, parameters)).toMatchObject({ error: { desc: expect.stringContaining("disabled") } });
    });

    it("freezes its disk while etcd writes, and loses no write", async () => {
      await sh(
        `(until test -e /run/enough; do ${GATEWAY}/put -d '{"key":"aw==","value":"dg=="}' >/dev/null && echo >>/run/writes; sleep 0.2; done; rm /run/enough) >/dev/null 2>&1 &`,
      );
      const countWrites = async () => Number(await sh("touch /run/writes; wc -l </run/writes"));
      await expect.poll(countWrites, PATIENTLY).toBeGreaterThan(0);
      expect(await call?.("guest-fsfreeze-freeze")).toEqual({ return: 1 });
      const frozen = await countWrites();
      await sh("sleep 3");
      // One write may have been on its way to the client.
      expect(await countWrites()).toBeLessThanOrEqual(frozen + 1);
      expect(await call?.("guest-fsfreeze-thaw")).toEqual({ return: 1 });
      await expect.poll(countWrites, PATIENTLY).toBeGreaterThan(frozen + 1);
      const stored = await sh(
        `touch /run/enough; while test -e /run/enough; do sleep 1; done; ${GATEWAY}/range -d '{"key":"aw=="}'`,
      );
      expect(Number(/"version":"(\d+)"/.exec(stored)?.[1])).toBeGreaterThanOrEqual(await countWrites());
    });

    it("thaws itself, and is not reset, while both its disk and PID 1 stall for half a minute", async () => {
      const bootId = await vm.bootId();
      expect(await sh("cd /sys/class/watchdog/watchdog0; cat identity state")).toBe("Software Watchdog\nactive");
      expect(await call?.("guest-fsfreeze-freeze")).toEqual({ return: 1 });
      await sh(`echo 1 >${FREEZE_INIT}; touch /var/thawed; echo 0 >${FREEZE_INIT}`);
      await untilAgent();
      expect([await call?.("guest-fsfreeze-status"), await vm.bootId()]).toEqual([{ return: "thawed" }, bootId]);
    });
  });

  it("reboots when PID 1 hangs", async () => {
    expect(await sh(CONDITIONS)).not.toMatch(/Filesystem|OsFiles/);
    await sh("systemctl stop fleetd etcd updated");
    await rebootBy(`echo 1 >${FREEZE_INIT}`);
    expect(await vm.serial()).toContain("Software Watchdog Timer expired");
  });

  it("reboots after an error of its file system, repairs it, and reports that and the damaged files of the OS", async () => {
    await sh(
      "/usr/lib/keelson/with-sysroot sh -c 'echo rot >>$(echo /run/keelson/sysroot/ostree/deploy/keelson/deploy/*.0)/usr/bin/yes'",
    );
    await rebootBy("echo test >/sys/fs/ext4/vda4/trigger_fs_error");
    expect(await sh("cat /sys/fs/ext4/vda4/errors_count; tail -n 1 /var/lib/keelson/repair.log")).toMatch(
      /^0\nexit status [01]$/,
    );
    await expect.poll(() => sh(CONDITIONS), PATIENTLY).toContain("FilesystemRepaired");
    await sh("rm /var/lib/keelson/repair.log");
    await expect.poll(() => sh(CONDITIONS), PATIENTLY).toMatch(/OsFilesDamaged.*\(\/usr\/bin\/yes has changed\)/);
    await expect.poll(() => sh(CONDITIONS), PATIENTLY).not.toContain("Filesystem");
  });

  it("switches itself off for the guest agent, and leaves its file system clean", async () => {
    call ??= await attachAgent();
    await untilAgent();
    // A shutdown has no answer.
    call("guest-shutdown").catch(() => {});
    await waitFor("the power-off", () => vm.state === "stopped", { timeoutMs: TIMEOUT_MS, everyMs: 500 });
    const start = Number(/(?<=4 : start= *)\d+/.exec((await run(["sfdisk", "-d", vm.diskPath])).stdout));
    const { stdout } = await run(["dumpe2fs", "-h", `${vm.diskPath}?offset=${start * 512}`]);
    expect([/state: +(.*)/.exec(stdout)?.[1], stdout.includes("needs_recovery")]).toEqual(["clean", false]);
  });
});
