// Configurations on the root file system of the image, with its systemd, networkd and updated.
import { mkdir, readFile, symlink, writeFile } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { run } from "@keelson/host/command";
import { readImageContents } from "@keelson/ignition";
import { ensureImage, type PinnedImage, whyNotBuild } from "@keelson/image-builder";
import { SystemdContainer } from "@keelson/linux";
import { scaled, startProcess, type TempDir, tempDir } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";

const ROOT = resolve(import.meta.dirname, "../../..");
const RECORD = join(ROOT, "packages/ignition/src/gen/image-contents.ts");

const problem = whyNotBuild();
if (problem !== undefined) process.stdout.write(`skipped: configurations on the image: ${problem}\n`);

/** The network of Proxmox: a fixed address, and no DHCP. */
const NETWORK = `version: 1
config:
  - { type: physical, name: ens18, subnets: [{ type: static, address: 192.0.2.10/24, gateway: 192.0.2.1, dns_nameservers: [192.0.2.1] }] }
`;

const FIXED = "type=ethernet\n[ipv4]\nmethod=manual\naddress1=192.0.2.10/24\ndns=192.0.2.1";

const indent = (text: string) => text.replaceAll(/^/gm, " ".repeat(10));
const file = (path: string, text: string) =>
  `    - path: ${path}\n      contents:\n        inline: |\n${indent(text)}\n`;
const connection = (name: string, text: string) =>
  file(`/etc/NetworkManager/system-connections/${name}`, `[connection]\nid=${name}\ninterface-name=${name}\n${text}`);
const AUTOMATIC =
  "method=auto\nnever-default=true\nroute-metric=7\nignore-auto-routes=true\nignore-auto-dns=true\ndhcp-send-hostname=false";

const USER_DATA = `variant: fcos
version: 1.5.0
ignition: { config: { merge: [{ source: "http://files.example:8080/more.ign" }] } }
storage:
  files:
${connection("ens19", `type=ethernet\nautoconnect=false\n[ipv4]\n${AUTOMATIC}\n[ipv6]\n${AUTOMATIC}`)}\
${connection("br0", "type=bridge\nautoconnect=false\n[bridge]\npriority=4096\nforward-delay=4\nhello-time=1\nmax-age=6\nageing-time=9\n[ipv4]\nmethod=manual\naddress1=198.51.100.2/24,198.51.100.1\nroute-metric=900")}\
${file("/etc/zincati/config.d/window.toml", '[identity]\nrollout_wariness = 0.5\n[agent.timing]\nsteady_interval_secs = 60\n[updates]\nstrategy = "periodic"\n[updates.periodic]\ntime_zone = "Asia/Kolkata"\n[[updates.periodic.window]]\ndays = ["Sat", "sunday"]\nstart_time = "2:30"\nlength_minutes = 60')}\
${file("/etc/vconsole.conf", "KEYMAP=de")}\
${file("/etc/resolv.conf", "nameserver 192.0.2.1")}`;
const MORE = {
  ignition: { version: "3.4.0" },
  storage: { files: [{ path: "/etc/tool", contents: { source: "http://files.example:8080/tool" } }] },
};
const SERVER = `require("node:http")
  .createServer((request, response) => response.end(request.url === "/tool" ? "downloaded" : ${JSON.stringify(JSON.stringify(MORE))}))
  .listen(8080, "192.0.2.1", () => console.log("listening"));`;

describe.skipIf(problem !== undefined)("the image", () => {
  let image: PinnedImage;
  beforeAll(async () => {
    image = await ensureImage({ repository: ROOT });
  }, scaled(900_000));
  afterAll(async () => await image?.[Symbol.asyncDispose]());

  it("has the programs, units and modules that ignition knows of (UPDATE=1 records them)", async () => {
    const lists = Object.entries({ ...readImageContents(join(image.directory, "rootfs")) }).map(([name, names]) => {
      const lines = [...names]
        .toSorted()
        .join(" ")
        .replaceAll(/(.{1,120})(?: |$)/g, "$1\n");
      return `export const ${name.toUpperCase()} = \`\n${lines}\`;\n`;
    });
    const text = `// What the image has. Written by: UPDATE=1 npm test -- apps/ignition/test/image.slow.test.ts\n${lists.join("")}`;
    if (process.env["UPDATE"] === "1") await writeFile(RECORD, text);
    const words = (all: string) => new Set(all.split(/\s+/));
    expect([...words(await readFile(RECORD, "utf8")).symmetricDifference(words(text))]).toEqual([]);
  });

  it.each([
    { from: "the platform", network: NETWORK, userData: USER_DATA },
    { from: "its file", network: "", userData: USER_DATA + connection("ens18", FIXED) },
  ])(
    "downloads by name at its first boot with an address from $from, and keeps that when the file is applied again",
    { timeout: scaled(300_000) },
    async (cidata) => {
      await using dir = await tempDir("first-boot");
      await using parts = new AsyncDisposableStack();
      const netns = await startNetwork(dir, parts);
      const machine = await startNewMachine(dir, join(image.directory, "rootfs"), netns, cidata);
      parts.defer(() => machine.kill());
      const sh = async (script: string, input = "") => {
        const { stdout, stderr } = await machine.exec(["sh", "-c", script], {
          check: false,
          input,
          timeoutMs: 120_000,
        });
        return stdout + stderr;
      };
      await expect
        .poll(() => sh("journalctl -o cat -u keelson-configure"), { timeout: scaled(200_000), interval: 1_000 })
        .toContain("machine is configured");
      await sh("systemctl is-system-running --wait");
      expect(await sh("cat /etc/tool /etc/vconsole.conf /etc/resolv.conf; ls /run/systemd/network")).toBe(
        "downloadedKEYMAP=de\nnameserver 192.0.2.1\n",
      );
      // The programs that read the translations accept them.
      expect(await sh("journalctl -o cat -u systemd-networkd")).not.toMatch(
        /\/systemd\/network\/.*(?:ignoring|invalid|unknown)/i,
      );
      expect(await sh("updated --check-config >/dev/null; echo $?")).toBe("0\n");

      expect(await sh("osctl apply --dry-run -", cidata.userData)).toContain("No changes.");
      // As on a machine that an earlier release has configured.
      expect(await sh("rm /var/lib/ignition/platform.ign && osctl apply --dry-run -", cidata.userData)).toContain(
        "No changes.",
      );
    },
  );
});

/** Starts a name server and a web server in one network namespace. Returns the name of a second one, whose card `ens18` reaches them. */
async function startNetwork(dir: TempDir, parts: AsyncDisposableStack): Promise<string> {
  const [outside, inside] = ["lan", "machine"].map((name) => `first-boot-${name}-${process.pid}`) as [string, string];
  for (const name of [outside, inside]) {
    await run(["ip", "netns", "add", name]);
    parts.defer(async () => {
      await run(["ip", "netns", "del", name]);
    });
  }
  const commands = [
    `link add lan type veth peer name ens18 netns ${inside}`,
    "address add 192.0.2.1/24 dev lan",
    "link set lan up",
  ];
  for (const command of commands) await run(["ip", "-n", outside, ...command.split(" ")]);
  const start = (...argv: string[]) => parts.use(startProcess("ip", ["netns", "exec", outside, ...argv]));
  const dns = [
    "--no-daemon",
    "--no-resolv",
    "--conf-file=/dev/null",
    `--pid-file=${dir.join("pid")}`,
    "--local=/example/",
  ];
  await start("dnsmasq", ...dns, "--host-record=files.example,192.0.2.1").waitForLine(/started/);
  await start(process.execPath, "-e", SERVER).waitForLine(/listening/);
  return inside;
}

/** Starts the image as a new machine in a container, with a disk of NoCloud. */
async function startNewMachine(
  dir: TempDir,
  rootfs: string,
  netns: string,
  cidata: { network: string; userData: string },
): Promise<SystemdContainer> {
  const files = {
    "cidata/meta-data": "local-hostname: given\n",
    "cidata/network-config": cidata.network,
    "cidata/user-data": cidata.userData,
    "layer/var/lib/keelson/new": "",
    // A deployment has the defaults of /etc there.
    "layer/usr/etc/vconsole.conf": "",
    // No cloud is asked.
    "layer/usr/lib/keelson/metadata.json": "{}",
    "layer/usr/lib/systemd/system/.keep": "",
  };
  for (const [path, text] of Object.entries(files)) {
    await mkdir(dirname(dir.join(path)), { recursive: true });
    await writeFile(dir.join(path), text);
  }
  for (const unit of ["etcd", "fleetd", "updated"])
    await symlink("/dev/null", dir.join(`layer/usr/lib/systemd/system/${unit}.service`));
  await run([
    "mkfs.ext4",
    "-q",
    "-L",
    "cidata",
    "-O",
    "^has_journal",
    "-d",
    dir.join("cidata"),
    dir.join("cidata.img"),
    "2M",
  ]);
  const hostname = "/proc/sys/kernel/hostname";
  return await SystemdContainer.start({
    lowerdirs: [dir.join("layer"), rootfs],
    hostname: "localhost",
    netns,
    arguments: ["--unit=keelson-configure.target"],
    binds: [
      { source: dir.join("cidata.img"), target: "/dev/disk/by-label/cidata" },
      { source: hostname, target: hostname },
    ],
  });
}
