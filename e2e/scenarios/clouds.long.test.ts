// The disks of docs/start/os.md for clouds and other hypervisors.
import { writeFile } from "node:fs/promises";
import { ensureImage, imagePaths } from "@keelson/image-builder";
import { scaled, type TempDir, tempDir } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { whyNot } from "../harness/kinds.ts";
import { runAsTyped } from "../harness/machines-page.ts";
import { blockWith } from "../harness/manual.ts";
import { serveOpenStack } from "../harness/openstack.ts";
import { runOverSsh } from "../harness/page-machine.ts";
import { type Drive, Server, STEP_MS } from "../harness/server.ts";
import { ROOT } from "../harness/tools.ts";

const reason = whyNot("qemu");
if (reason !== undefined) process.stdout.write(`skipped: disks for clouds: ${reason}\n`);

const HANGS = String.raw`variant: keelson
version: 1.0.0
storage:
  links: [{ path: /etc/localtime, target: ../usr/share/zoneinfo/Japan }]
systemd:
  units:
    - name: hangs.service
      enabled: true
      contents: "[Service]\nType=oneshot\nExecStart=sleep infinity\n[Install]\nWantedBy=multi-user.target\n"
    - name: keelson-boot-deadline.timer
      dropins: [{ name: sooner.conf, contents: "[Timer]\nOnActiveSec=20s\n" }]
`;

describe.skipIf(reason !== undefined)("the flavor vm", { timeout: scaled(STEP_MS) }, () => {
  const parts = new AsyncDisposableStack();
  let work: TempDir;
  let image = "";

  async function sh(script: string): Promise<string> {
    const { code, stdout, stderr } = await runAsTyped(script.replace("osctl image", `$& --from ${image}`), work.path);
    if (code !== 0) throw new Error(`${script}\n${stderr}`);
    return stdout;
  }

  beforeAll(async () => {
    work = parts.use(await tempDir("clouds"));
    image = parts.use(await ensureImage({ repository: ROOT })).directory;
    await sh("KEELSON_HOME=$PWD/home osctl cluster create prod --machines 3; ssh-keygen -q -N '' -t ed25519 -f mine");
    await sh(blockWith("--format vmdk"));
  }, scaled(STEP_MS));
  afterAll(() => parts.disposeAsync());

  it("lets in the key that OpenStack was given", async () => {
    await sh((await serveOpenStack(parts, work.path)) + blockWith("openstack server create"));
    const files = { kernel: imagePaths(image).kernel, disk: "uploaded", disc: "config-2.iso", key: "mine" };
    expect(await runOverSsh("hostname; sudo ls /etc/keelson/join.env", work.path, files)).toBe(
      "m1\n/etc/keelson/join.env\n",
    );
  });

  /** Imports `m1.vmdk` into a machine without a network. */
  async function imported(bus: Drive["bus"]): Promise<Server> {
    await sh(`qemu-img create -f qcow2 -F vmdk -b m1.vmdk ${bus}.qcow2 10G`);
    const drives = [{ bus, file: `../${bus}.qcow2`, format: "qcow2" }];
    return await Server.create({
      name: "m1",
      directory: work.join(bus),
      acceleration: "tcg",
      firmware: "bios",
      drives,
    });
  }

  it.each(["sata", "pvscsi"] as const)("configures itself from inside a VMDK on %s, and grows with it", async (bus) => {
    await using machine = await imported(bus);
    await machine.boot();
    await expect
      .poll(() => machine.output("hostname; df -BG --output=size /var"), { interval: 5_000, timeout: scaled(600_000) })
      .toMatch(/^m1\n.* 10G/s);
    expect(await machine.untilScreen(/This machine is/)).toContain("no network card with a driver");
  });

  it("names the remedy for a controller without a driver", async () => {
    await using machine = await imported("lsi");
    expect(await machine.bootUntil(/the disk is not found[^\n]*\n|Kernel panic/)).toContain("--flavor metal");
    await machine.screenshot("no-disk");
  });

  it("starts sshd without a key once it has settings", async () => {
    await using machine = await imported("nvme");
    await machine.boot();
    await machine.untilScreen(/This machine is/);
    const after = (script: string) => machine.output(`${script}; systemctl restart ssh; systemctl is-active ssh`);
    expect(await after("rm -rf /var/home/core/.ssh")).toBe("inactive\n");
    expect(await after("echo PasswordAuthentication yes | install -D /dev/stdin /etc/ssh/sshd_config.d/a.conf")).toBe(
      "active\n",
    );
  });

  it("starts updated although a unit of its file never finishes starting", async () => {
    await writeFile(work.join("hangs.bu"), HANGS);
    await sh("osctl image --format raw --config hangs.bu --output hangs");
    await using machine = await Server.create({
      name: "hangs",
      directory: work.path,
      acceleration: "tcg",
      firmware: "bios",
      drives: [{ bus: "nvme", file: "hangs" }],
    });
    await machine.boot();
    await expect
      .poll(() => machine.output("systemctl is-active hangs updated; date +%Z"), {
        interval: 5_000,
        timeout: scaled(600_000),
      })
      .toBe("activating\nactive\nJST\n");
  });

  it("has at most 135 MB when compressed", async () => {
    const megabytes = Number(await sh(`zstd -9 --long -c <${imagePaths(image).disk} | wc -c`)) / 1e6;
    process.stdout.write(`compressed: ${megabytes.toFixed(1)} MB\n`);
    expect(megabytes).toBeLessThanOrEqual(135);
  });
});
