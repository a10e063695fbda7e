import { copyFile, readFile } from "node:fs/promises";
import { KEYRING } from "@keelson/image-builder/internal";
import { scaled, type TempDir, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { addFile, DebianArchive } from "../harness/debian-archive.ts";
import { DebianMachine } from "../harness/debian-machine.ts";
import { buildPackages, whyNoServers } from "../harness/debian-servers.ts";
import { whyNot } from "../harness/kinds.ts";
import { type Lan, whyNoLan } from "../harness/lan.ts";
import { LoadProbe } from "../harness/load-probe.ts";
import { blockWith } from "../harness/manual.ts";
import { ROOT } from "../harness/tools.ts";
import { NAMES, UpdatingSite } from "../harness/updating-site.ts";
import { waitFor } from "../harness/wait.ts";

// docs/guides/automatic-updates.md on a clean Debian, and a fix on its way to three VMs.
const reason = whyNot("qemu") ?? whyNoServers() ?? (await whyNoLan());
if (reason !== undefined) process.stdout.write(`skipped: automatic updates: ${reason}\n`);

const STEP_MS = 3_600_000;
const CVE = "CVE-2026-1234";
const block = (text: string) => blockWith(text, "guides/automatic-updates");

/** Minutes instead of a day. The builder gets only the processor time that the VMs leave, as if it were another host. */
const HASTE = `printf 'KEELSON_RELEASE_%s\\n' SOAK=2m ROLLOUT=1m NPM_REGISTRY=none FIRMWARE=uefi >>/etc/keelson/release.env
cd /etc/systemd/system; mkdir keelson-release.{timer,service}.d
printf '[Timer]\\nOnUnitInactiveSec=1min\\nAccuracySec=1s\\n' >keelson-release.timer.d/haste.conf
printf '[Service]\\nExecStart=\\nExecStart=sh -c "echo 10 >/proc/self/autogroup; exec osctl release"\\n' >keelson-release.service.d/nice.conf
systemctl daemon-reload`;

/** Boots a Debian in the network of the VMs and installs the packages. From then on, the archive is the only Debian that it knows. */
async function installBuilder(
  parts: AsyncDisposableStack,
  disk: TempDir,
  archive: DebianArchive,
  lan: Lan,
): Promise<DebianMachine> {
  await buildPackages(
    disk.join("packages"),
    ["node", "tools", "update", "builder"].map((name) => `keelson-${name}`),
  );
  const [, depends = ""] =
    /^Depends:(.*?)^\S/ms.exec(await readFile(`${ROOT}packaging/keelson-builder/control`, "utf8")) ?? [];
  const cached = ["libatomic1", ...depends.split(",").flatMap((each) => /^\s*(?!keelson)(\S+)/.exec(each)?.[1] ?? [])];
  const place = { name: "builder", netns: lan.namespace, containers: disk.path };
  const builder = parts.use(await DebianMachine.boot("trixie", disk.join("packages"), disk.path, place, cached));
  await copyFile(archive.keyring, disk.join("keyring.gpg"));
  await builder.run(`for path in /root /srv /var/cache/keelson; do mkdir -p $path /disk$path; mount --bind /disk$path $path; done
    cd; ln -s /packages/*.deb /packages/builder/*.deb .; ${block("apt-get install")}
    cp /disk/keyring.gpg ${KEYRING}; cp /disk/keyring.gpg /etc/apt/trusted.gpg.d; rm -f /etc/apt/sources.list.d/*
    echo 'deb http://${lan.addressOf("archive")}/debian trixie main' >/etc/apt/sources.list; apt-get update`);
  return builder;
}

it.skipIf(reason !== undefined)(
  "a fix reaches all machines by the timer alone, and a service answers throughout",
  { timeout: scaled(3 * STEP_MS) },
  async () => {
    await using parts = new AsyncDisposableStack();
    const [archive, disk] = [parts.use(await DebianArchive.start()), parts.use(await tempDir("builder"))];
    const machines = parts.use(await UpdatingSite.following(disk.join("root/out/image"), { archive: archive.port }));
    const { site, vms } = machines;
    const { timeline } = site;
    const builder = await installBuilder(parts, disk, archive, vms.lan);
    const type = async (text: string) => timeline.add("builder", await builder.run(`cd; exec 2>&1\n${block(text)}`));
    for (const text of ["osctl key", "systemd-creds", "update-server"]) await type(text);

    parts.defer(() => site.keepEvidence("release-story"));
    await machines.describe(
      blockWith("osctl cluster create"),
      (name) => (name === "m3" ? block("[identity]") : ""),
      "http://192.168.122.2:8080",
    );
    await machines.boot();
    await site.sh(`osctl cluster bootstrap; ${block("osctl user add")} cp builder.token ${disk.join("root")}`);
    const urls = await machines.deployWeb();
    await builder.run(HASTE);
    await type("osctl login");

    const waitForBuilder = (line: RegExp) =>
      waitFor(
        `${line} from the builder`,
        async () => {
          const journal = await builder.run("journalctl -q -o cat -t keelson-release --cursor-file /run/cursor");
          for (const text of journal.split("\n").filter(Boolean)) timeline.add("builder", text.trim());
          return timeline.find(line, "builder")[0] ?? timeline.find(/stopped at (build|gate|publish|withdraw)/)[0];
        },
        { timeoutMs: STEP_MS, everyMs: 5_000 },
      ).then(({ what }) => expect(what).toMatch(line));
    const lacking = async () => (await site.try(`osctl status --cve ${CVE}`)).stdout.match(/^m\d(?= .* open )/gm) ?? [];
    const untilLacking = async (...names: string[]) => {
      await expect.poll(lacking, { interval: 20_000, timeout: scaled(STEP_MS) }).toEqual(names);
      timeline.add("operator", `status --cve names ${names.join(", ")}`);
    };
    await waitForBuilder(/no news/);

    const probe = await LoadProbe.onHost(parts, timeline);
    const { failures } = await probe.during({ urls, rate: 2, isBalancer: true }, async () => {
      await archive.upload("netbase", `Fix ${CVE}.`, addFile("usr/share/netbase/fixed", "yes"));
      timeline.add("archive", `has the fix for ${CVE}`);
      await waitForBuilder(/write the notes/);
      await untilLacking("m1", "m2", "m3");
      await waitForBuilder(/is in testing/);
      await Promise.all([
        machines.follow("runs the fix", (status) => /^1\.0\.0\+\S+ idle$/.test(status), STEP_MS),
        waitForBuilder(/promote \S+ to stable/),
      ]);
    });

    const first = (what: RegExp, who: string) => timeline.find(what, who)[0]?.s ?? Number.NaN;
    expect(first(/promote \S+ to stable/, "builder") - first(/^1\.0\.0\+/, "m3")).toBeGreaterThan(100);
    for (const name of ["m1", "m2"])
      expect(first(/^1\.0\.0\+/, name)).toBeGreaterThan(first(/promote \S+ to stable/, "builder"));
    const shown = await site.eventually(block("--cve"));
    timeline.add("operator", `\n${shown}`);
    expect(shown.match(/ (stable|testing) +\S+ +0 +-$/gm)).toHaveLength(3);
    expect(await lacking()).toEqual([]);
    for (const name of NAMES) expect(await site.on(name, "cat /usr/share/netbase/fixed")).toBe("yes\n");
    expect(await site.on("m1", "curl -s --unix-socket /run/fleet.sock http://fleet/metrics")).toContain(
      "\nkeelson_os_open_cves 0\n",
    );
    await type("osctl release status");
    expect(failures).toEqual([]);
  },
);
