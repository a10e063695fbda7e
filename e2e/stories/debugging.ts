import { scaled, startProcess } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import type { MtlsSite } from "../harness/mtls-site.ts";
import type { ServiceSite } from "../harness/service-site.ts";
import { NAMES } from "../harness/shared-site.ts";

const IMAGE = "registry.example/tools:1";
const DEBUG = `osctl debug m1 ${IMAGE}`;
const LEFTOVERS = `systemctl list-units --all --no-legend 'keelson-debug-*'; pgrep -af 'sleep 98[7]'
  find /var/lib/rkt/pods/* /run/rkt/crun -mindepth 1 -maxdepth 1`;

/** Tests what an admin uses to find the cause of a problem. */
export function describeDebugging(getCluster: () => ServiceSite): void {
  describe("an admin", { timeout: scaled(90_000) }, () => {
    const parts = new AsyncDisposableStack();
    let site: MtlsSite;
    /** The stopped pods of an earlier story. */
    let earlier: readonly string[];
    const listLeftovers = async () => (await site.machine("m1").exec(LEFTOVERS)).stdout.split("\n");
    const expectNoLeftovers = () =>
      expect
        .poll(async () => (await listLeftovers()).filter((line) => !earlier.includes(line)), {
          timeout: scaled(45_000),
          interval: 500,
        })
        .toEqual([]);
    const startSleeper = async (...flags: string[]) => {
      const command = ["sh", "-c", "busybox setsid busybox sleep 987 & echo up; busybox sleep 987"];
      const client = parts.use(
        startProcess("osctl", ["debug", ...flags, "m1", IMAGE, "--", ...command], { env: site.envOf() }),
      );
      await client.waitForLine(/up\s*$/);
      return client;
    };

    beforeAll(async () => {
      const cluster = getCluster();
      ({ site } = cluster);
      earlier = await listLeftovers();
      await cluster.registry.push("tools:1", { command: ["/bin/sh"] });
    });
    afterAll(() => parts.disposeAsync());

    it("pipes binary data through a debug container, even while its image is pulled", async () => {
      const script = `head -c 3000000 /dev/urandom >data; ${DEBUG} -- busybox cat <data | cmp - data`;
      expect(await site.try(script)).toMatchObject({ code: 0 });
    });

    it("sees the machine's namespaces and files, and gets the exit code despite unread input", async () => {
      const list = "for name in net pid ipc cgroup; do readlink /proc/self/ns/$name; done; hostname";
      const script = `${list}; cat /host/etc/machine-id; chroot /host /usr/bin/systemctl is-active fleetd; echo 100%n >&2; busybox sleep 987 & exit 7`;
      expect(await site.try(`yes | ${DEBUG} -- sh -c '${script}'`)).toMatchObject({
        code: 7,
        stdout: await site.on("m1", `${list}; cat /etc/machine-id; echo active`),
        stderr: expect.stringContaining("100%n\n"),
      });
      await expectNoLeftovers();
    });

    it("gets the image's shell on a terminal of the same size", async () => {
      const { code, stdout } = await site.try(
        `mkfifo keys; exec 3<>keys; echo 'stty size; exit 3' >&3; script -qec 'stty rows 31 cols 97; ${DEBUG}' /dev/null <&3`,
      );
      expect([code, stdout]).toEqual([3, expect.stringContaining("31 97")]);
    });

    it("learns why an image cannot be started", async () => {
      const { code, stderr } = await site.try("osctl debug m1 registry.example/missing:1 </dev/null");
      expect([code, stderr]).toEqual([254, expect.stringContaining("missing")]);
    });

    it.each(["--tty", "--no-tty"])("leaves nothing behind when the client is killed (%s)", async (flag) => {
      await (await startSleeper(flag))[Symbol.asyncDispose]();
      await expectNoLeftovers();
    });

    it("leaves nothing behind when fleetd is killed", async () => {
      await startSleeper();
      await site.on("m1", "systemctl kill --kill-whom=main --signal=KILL fleetd");
      await expectNoLeftovers();
    });

    it("is the only role that may start a debug container", async () => {
      await site.eventually("osctl user add ann --role operate >ann.token");
      expect((await site.try(`osctl login ann.token; ${DEBUG} </dev/null`, "ann")).stderr).toContain("the role admin");
    });

    it("finds the containers in the audit log after a restart of the machine", async () => {
      await site.machine("m1").kill();
      await site.machine("m1").restart();
      const log = await site.eventually("osctl logs -n m1 fleetd --grep '\"change\"'");
      expect(log).toMatch(/"by":"operator".*"call":"debug","image":"registry.example\/tools:1","program":"sh"/);
      expect(log).not.toContain("sleep 987");
    });

    it("selects a boot", async () => {
      const [, id] = /^m1 +0 +(\w{32}) +\d{4}-/m.exec(await site.sh("osctl logs -n m1 --list-boots")) ?? [];
      expect(await site.sh(`osctl logs -n m1 etcd --boot ${id}`)).toContain("etcd: ");
      const { code, stderr } = await site.try("osctl logs -n m1 --boot -9");
      expect([code, stderr]).toEqual([1, expect.stringContaining("does not contain boot -9")]);
    });

    it("starts a debug container without a quorum", async () => {
      onTestFinished(async () => {
        for (const name of NAMES)
          await site.on(name, "systemctl unmask --runtime etcd; systemctl start --no-block etcd");
        // fleetd answers reads from its last known state, so only a write shows that it has its etcd back.
        for (const name of NAMES) await site.eventuallyOn(name, "printf x | fleetctl secret set probe", scaled(60_000));
        await site.eventually("fleetctl secret rm probe");
        await site.eventually(`test $(fleetctl list-machines --no-legend | wc -l) = ${NAMES.length}`);
      }, scaled(120_000));
      for (const name of NAMES) await site.on(name, "systemctl mask --runtime --now etcd");
      expect(await site.sh(`echo 'echo here' | ${DEBUG}`)).toBe("here\n");
    });
  });
}
