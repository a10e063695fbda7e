// What protects a machine against a missing disk or a broken proxy, on the image's root file system with its systemd.
import { ensureImage, imagePaths, whyNotBuild } from "@keelson/image-builder";
import { SystemdContainer } from "@keelson/linux";
import { CALL_SERVICE } from "@keelson/release";
import { scaled } from "@keelson/testkit";
import { proxyCheck } from "@keelson/update";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ROOT } from "../harness/tools.ts";

const reason = whyNotBuild();
if (reason !== undefined) process.stdout.write(`skipped: the checks of the image: ${reason}\n`);

const TIMEOUT_MS = 400_000;

/** The mount points are on a tmpfs, so that no immutable file outlives the container. */
const MOUNTS = String.raw`
add() {
  printf '[Mount]\nWhat=tmpfs\nType=tmpfs\nWhere=/var/t/%s\nOptions=%s\n[Install]\n%s=local-fs.target\n' "$@" >/etc/systemd/system/var-t-$1.mount
  systemctl -q enable --no-reload var-t-$1.mount
}
guard() { systemctl daemon-reload; systemctl start keelson-guard-mounts; }
list_writable() { for path in absent absent/old lost optional; do if touch /var/t/$path/row 2>/dev/null; then printf '%s ' $path; fi; done; echo; }
sed /^ConditionVirtualization/d /usr/lib/systemd/system/keelson-guard-mounts.service >/etc/systemd/system/keelson-guard-mounts.service
mount --mkdir -t tmpfs tmpfs /var/t; mkdir -p /var/t/absent/old /var/t/optional
add absent rw RequiredBy; add lost rw WantedBy; add optional nofail WantedBy
add self bind,noexec RequiredBy; sed -i 's|What=tmpfs|What=/var/t/self|' /etc/systemd/system/var-t-self.mount
systemctl daemon-reload; systemctl start var-t-lost.mount; guard; list_writable
systemctl stop var-t-lost.mount; list_writable
sort /run/keelson/required-mounts
systemctl -q disable --no-reload var-t-absent.mount var-t-lost.mount; guard; list_writable`;

describe.skipIf(reason !== undefined)("a machine", { timeout: scaled(TIMEOUT_MS) }, () => {
  const parts = new AsyncDisposableStack();
  let machine: SystemdContainer;
  const sh = async (script: string) =>
    (await machine.exec(["sh", "-c", `exec 2>&1; ${script}`], { check: false, timeoutMs: scaled(TIMEOUT_MS) })).stdout;

  beforeAll(
    async () => {
      const { rootfs } = imagePaths(parts.use(await ensureImage({ repository: ROOT })).directory);
      machine = await SystemdContainer.start({ lowerdirs: [rootfs], hostname: "m1" });
      parts.defer(() => machine.kill());
      await sh("until curl -sf --unix-socket /run/fleet.sock http://fleet/readyz; do sleep 1; done");
    },
    scaled(3 * TIMEOUT_MS),
  );
  afterAll(() => parts.disposeAsync());

  it("lets nothing write underneath a required mount, until it is no longer required", async () => {
    expect((await sh(MOUNTS)).trim().split(/ ?\n/)).toEqual([
      "lost optional",
      "optional",
      "local /var/t/absent",
      "local /var/t/lost",
      "absent absent/old lost optional",
    ]);
  });

  it("serves the service of the release gate, and fails its health check when HAProxy cannot start", async () => {
    const check = proxyCheck(`/proc/${machine.pid}/root/run/fleet.sock`, { isQuorumLost: false }, (args) =>
      sh(`systemctl ${args.join(" ")}`),
    );
    const look = () => check.look(AbortSignal.timeout(TIMEOUT_MS));
    expect(await look()).toMatchObject({ outcome: "skipped" });
    expect(await sh(CALL_SERVICE)).toMatch(/served\n$/);
    await sh("fleetctl deploy /run/gate.service");
    await expect.poll(look, { timeout: scaled(TIMEOUT_MS), interval: 1_000 }).toMatchObject({ outcome: "passed" });
    await sh("mount --bind /usr/bin/false /usr/sbin/haproxy; systemctl restart fleet-proxy");
    expect(await look()).toMatchObject({ outcome: "failed", parts: ["fleet-proxy.service"] });
  });
});
