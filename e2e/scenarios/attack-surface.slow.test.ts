import { join } from "node:path";
import { prepareIsolatedVm, probeAcceleration, type QemuMachine } from "@keelson/cluster/qemu";
import { run } from "@keelson/host/command";
import { ensureImage, imagePaths } from "@keelson/image-builder";
import { freePort, scaled, tempDir } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { unitExposures } from "../bench/exposure.ts";
import { whyNot } from "../harness/kinds.ts";
import { blockWith } from "../harness/manual.ts";
import { ROOT } from "../harness/tools.ts";

const reason = whyNot("qemu");
if (reason !== undefined) process.stdout.write(`skipped: the attack surface: ${reason}\n`);

const TIMEOUT_MS = 900_000;

const HEAD = `# Attack surface

Use this report to review what Keelson OS exposes. It lists the programs that can gain privileges, the open ports, the
kernel's hardening settings, and the installed packages. It also gives each service systemd's exposure score, where a
lower number means a tighter sandbox. For what an attacker can do to a cluster, read the [security model](security.md).

The report is generated from a booted machine without a configuration. A machine in a cluster also listens on
[the cluster's ports](../requirements.md#ports-and-firewall).

A test fails if the image no longer matches this page. If you have changed the image on purpose, regenerate the page with
\`npm test -- e2e/scenarios/attack-surface.slow.test.ts --update\`.
`;

/** Sections of the report, with the script that reads each on the machine. */
const READINGS = {
  "Setuid and setgid files": "find /usr /etc -xdev -type f -perm /6000",
  Listeners: `ss -Hltunp | sed -E 's/^(...) +[^ ]+ +[^ ]+ +[^ ]+ +([^ ]+) .*users:..."?([^"]+)".*/\\1 \\2 \\3/; s/ [^ ]*%[^:]*:/ ADDRESS:/' | sort -u`,
  Lockdown: "cat /sys/kernel/security/lockdown",
  "Kernel arguments":
    "tr ' ' '\\n' </usr/lib/keelson/cmdline | while read -r word; do grep -Fow -- $word /proc/cmdline | uniq; done",
  Sysctls: `sysctl $(sed -nE 's/^-?([a-z][^ ]*) =.*/\\1/p' /usr/lib/sysctl.d/50-keelson.conf | sed -E 's/(.*)\\*(.*)/\\1all\\2 \\1default\\2/') | sort`,
};

describe.skipIf(reason !== undefined)("a machine without a configuration", { timeout: scaled(TIMEOUT_MS) }, () => {
  const parts = new AsyncDisposableStack();
  let vm: QemuMachine;
  let rootfs: string;
  const sh = async (script: string) => {
    const { stdout, stderr } = await vm.exec(script, { timeoutMs: scaled(TIMEOUT_MS) });
    return (stdout + stderr).trim();
  };

  beforeAll(
    async () => {
      const paths = imagePaths(parts.use(await ensureImage({ repository: ROOT })).directory);
      ({ rootfs } = paths);
      vm = await prepareIsolatedVm({
        name: "m1",
        disk: paths.disk,
        directory: parts.use(await tempDir("surface")).path,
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

  it("has the attack surface of the report", async () => {
    const sections = new Map<string, string>();
    for (const [title, script] of Object.entries(READINGS)) sections.set(title, await sh(script));
    const exposures = (await unitExposures(rootfs)).map(({ what, value, note = "" }) =>
      `${value?.toFixed(1)} ${what.replace("exposure of ", "").padEnd(33)}${note}`.trim(),
    );
    sections.set("Exposure of services, from 0 to 10", exposures.join("\n"));
    const { components } = JSON.parse(await sh("cat /usr/share/keelson/sbom.cdx.json")) as {
      components: { name: string; hashes?: unknown }[];
    };
    const names = components
      .filter(({ hashes }) => hashes)
      .map(({ name }) => name.replace(/^linux-image-[^-]*/, "linux-image"));
    sections.set(
      "Debian packages",
      [...Map.groupBy(names, (name) => /^(lib)?./.exec(name)?.[0]).values()].map((row) => row.join(" ")).join("\n"),
    );
    const body = [...sections].map(([title, text]) => `\n## ${title}\n\n\`\`\`\n${text}\n\`\`\`\n`);
    await expect(HEAD + body.join("")).toMatchFileSnapshot(`${ROOT}docs/reference/attack-surface.md`);
  });

  it("loads a module only with its signature", async () => {
    const module = join(rootfs, await sh("modinfo -n dummy"));
    const { stdout } = await run(["sh", "-c", 'xz -dc "$0" | head -c -1 | gzip | base64 -w 0', module]);
    expect(await sh(`echo ${stdout} | base64 -d | gzip -d >/run/dummy.ko; insmod /run/dummy.ko`)).toMatch(
      /not permitted|rejected/,
    );
    expect(await sh("modprobe dummy && cat /proc/sys/kernel/tainted")).toBe("0");
  });

  it("limits its ports by source with the table of the manual", async () => {
    const output =
      await sh(`echo '${blockWith("keelson-ports", "requirements")}' >/etc/nftables.conf; systemctl -q enable --now nftables
      systemd-run -q systemd-socket-activate -l 49153 -a true; until ss -Hltn | grep -q :49153; do sleep 1; done
      ip netns add other; ip link add v0 up type veth peer v1 netns other; ip -n other link set v1 up
      for net in 192.168.122 192.0.2; do
        ip address add $net.1/24 dev v0; ip -n other address add $net.2/24 dev v1
        ip netns exec other bash -c ": </dev/tcp/$net.1/49153" 2>/dev/null && echo open || echo closed
      done`);
    expect(output).toBe("open\nclosed");
  });

  it("gives user namespaces to root only", async () => {
    expect(await sh("unshare --user echo yes; setpriv --reuid 65534 unshare --user true")).toMatch(
      /^yes\n.*not permitted$/,
    );
  });
});
