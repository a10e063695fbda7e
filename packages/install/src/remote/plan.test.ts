// The recorded server is a VM with Debian 13, a bond, a VLAN, and an md array on two further disks.
import { readFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { tempDir } from "@keelson/testkit";
import { describe, expect, it } from "vitest";
import { changeButane } from "./core/butane.ts";
import type { LiveFlavor, LiveManifest } from "./core/manifest.ts";
import { parseSurvey, type Survey } from "./core/survey.ts";
import { planRemoteInstall, type RemoteRequest } from "./plan.ts";

const RECORDED = readFileSync(new URL("../../test/testdata/survey-bond-raid.txt", import.meta.url), "utf8");
/** The recording lacks the first sectors of the disks. This one has GRUB's name and the signature of an MBR. */
const FIRST_SECTOR = `@keelson first-sectors\nvda ${Buffer.from("GRUB GRUB").toString("hex").padEnd(1_020, "0")}55aa`;
const SURVEY = parseSurvey(`Welcome, says a login script.\n${FIRST_SECTOR}\n${RECORDED}`);
const HEAD = "variant: keelson\nversion: 1.0.0\n";
const ENCRYPTED = `${HEAD}boot_device: { luks: { tpm2: true } }\n`;
const MIRRORED = `${HEAD}boot_device: { mirror: { devices: [/dev/sdb, /dev/sda] } }\n`;
const MB = 1e6;
const withFiles = (put: Record<string, string>) => changeButane(HEAD, { remove: [], put }, "m1.bu");
const guessed = (address: string) =>
  withFiles({ "/etc/systemd/network/10-lan.network": `[Network]\nAddress=${address}/24\n` });

interface Case {
  readonly survey?: Partial<Survey>;
  readonly request?: Partial<RemoteRequest>;
  readonly manifest?: Partial<LiveManifest>;
  readonly butane?: string;
}

async function plan({ survey, request, manifest, butane = HEAD }: Case = {}) {
  await using work = await tempDir("plan");
  await writeFile(work.join("m1.bu"), butane);
  const manifestOf = (flavor: LiveFlavor): LiveManifest => ({
    protocol: 1,
    version: "1.0.0",
    flavor,
    commit: "",
    kernelArguments: [],
    files: {
      vmlinuz: { bytes: 12 * MB, sha256: "" },
      "initrd.img": { bytes: (flavor === "vm" ? 190 : 280) * MB, sha256: "" },
    },
    drivers: { all: ["virtio_net", ...(flavor === "metal" ? ["r8169"] : [])], disks: ["virtio_blk", "virtio_scsi"] },
    updateKeys: ["release.key.pub"],
    updateServer: "https://updates.example",
    ...manifest,
  });
  return await planRemoteInstall(
    { ...SURVEY, ...survey },
    {
      butane: work.join("m1.bu"),
      disks: ["serial=DEBIAN1"],
      erase: [],
      leave: [],
      flavor: undefined,
      networkFrom: undefined,
      forgetData: [],
      isRecovery: false,
      findLiveFiles: async (flavor) => ({
        manifest: manifestOf(flavor),
        read: () => Promise.reject(new Error("too early")),
      }),
      ...request,
    },
  );
}

const MIRROR = { disks: ["serial=S4X1", "serial=S4X2"], erase: ["/dev/vda"] };

describe("the plan of an installation over SSH", () => {
  it("shows what is kept, deleted and created", async () => {
    expect((await plan({ request: MIRROR })).description.join("\n")).toMatchInlineSnapshot(`
      "  keep    203.0.113.7/24 via 203.0.113.2, 2001:db8::2/64 via fe80::1 on bond0
        keep    10.1.0.2/24 on bond0.4000
        keep    the name servers 203.0.113.2
        DELETE  md2 (ext4, "old", at /srv, 2 MB used) on S4X1 and S4X2
        DELETE  vda1 (ext4, "debian", at /, 542 MB used) on DEBIAN1
        ERASE   /dev/vda (6.4 GB, serial DEBIAN1)
        create  Keelson OS 1.0.0 (metal) on a mirror of /dev/sdb (6.4 GB, QEMU HARDDISK, serial S4X1) and /dev/sda (6.4 GB, QEMU HARDDISK, serial S4X2)
        update  from https://updates.example, which must publish the flavor metal"
    `);
  });

  it("warns if no disk can have started the running system", async () => {
    const { blocks } = parseSurvey(`\n${RECORDED}`);
    expect((await plan({ survey: { blocks } })).description.at(-1)).toContain(
      "no disk of this server has a boot loader",
    );
    expect((await plan()).description.join()).not.toContain("warning");
  });

  it("keeps a bond with its options and MAC address, and a VLAN with its MTU", async () => {
    const { network } = (await plan()).job;
    expect(
      Object.entries(network)
        .map(([name, text]) => `# ${name}\n${text}`)
        .join(""),
    ).toMatchInlineSnapshot(`
      "# 50-kept-eth0.network
      [Match]
      PermanentMACAddress=52:54:00:6c:00:01

      [Network]
      Bond=bond0
      # 50-kept-eth1.network
      [Match]
      PermanentMACAddress=52:54:00:6c:00:02

      [Network]
      Bond=bond0
      # 50-kept-bond0.netdev
      [NetDev]
      Name=bond0
      Kind=bond
      MACAddress=52:54:00:6c:00:01

      [Bond]
      Mode=active-backup
      MIIMonitorSec=100ms
      LACPTransmitRate=slow
      TransmitHashPolicy=layer2
      FailOverMACPolicy=none
      # 50-kept-bond0.network
      [Match]
      Name=bond0

      [Network]
      VLAN=bond0.4000
      DHCP=no
      IPv6AcceptRA=no
      Address=203.0.113.7/24
      DNS=203.0.113.2
      Address=2001:db8::2/64

      [Route]
      Destination=0.0.0.0/0
      Gateway=203.0.113.2

      [Route]
      Destination=::/0
      Gateway=fe80::1
      Metric=1024
      # 50-kept-bond0.4000.netdev
      [NetDev]
      Name=bond0.4000
      Kind=vlan

      [VLAN]
      Id=4000
      # 50-kept-bond0.4000.network
      [Match]
      Name=bond0.4000

      [Link]
      MTUBytes=1400

      [Network]
      DHCP=no
      IPv6AcceptRA=no
      Address=10.1.0.2/24
      # 80-lan.network.d/50-kept-spare-cards.conf
      # Cards that the old system did not use must not take the default route.
      [DHCPv4]
      RouteMetric=4096

      [IPv6AcceptRA]
      RouteMetric=4096
      "
    `);
  });

  it.each<[string, Case, LiveFlavor, string]>([
    ["a VM", {}, "vm", "memory"],
    ["a mirror with 1 GB of memory", { request: MIRROR }, "metal", "disk"],
    [
      "hardware",
      { survey: { isVirtual: false, memory: { totalBytes: 64e9, availableBytes: 60e9 } } },
      "metal",
      "memory",
    ],
    ["a VM with a card that vm lacks", { survey: { drivers: new Map([["eth0", "r8168"]]) } }, "metal", "disk"],
    ["the operator's choice", { request: { flavor: "metal" } }, "metal", "disk"],
  ])("chooses the flavor, and the place for its files, for %s", async (_, given, flavor, staging) => {
    expect(await plan(given)).toMatchObject({ live: { manifest: { flavor } }, staging });
  });

  it.each<[string, Case]>([
    ["is a container", { survey: { isContainer: true } }],
    ["architecture is aarch64", { survey: { architecture: "aarch64" } }],
    ["Secure Boot off for one boot, or start the provider's rescue system", { survey: { isLockedDown: true } }],
    ["does not allow starting another kernel", { survey: { isKexecDisabled: true } }],
    ["kexec-tools", { survey: { hasKexecProgram: false } }],
    ["copy of these volumes: db", { survey: { volumes: ["db", "web"] }, request: { forgetData: ["web"] } }],
    ["lacks the driver hpsa for vda", { survey: { drivers: new Map([["vda", "hpsa"]]) } }],
    ["need the flavor metal", { request: { ...MIRROR, flavor: "vm" } }],
    ["no live system of the flavor vm", { request: { findLiveFiles: async () => undefined } }],
    [
      "needs 652 MB of memory, but the server has 480 MB",
      { survey: { memory: { totalBytes: 480 * MB, availableBytes: 400 * MB } } },
    ],
    ["needs 468 MB of free memory", { survey: { memory: { totalBytes: 2e9, availableBytes: 300 * MB } } }],
    ["needs 940 MB of free memory", { survey: { temporaryBytes: 0 }, request: MIRROR }],
    ["through a tunnel", { survey: { ssh: { address: "100.64.0.9", port: 22 } } }],
    ["gives the machine the address 203.0.113.99", { butane: guessed("203.0.113.99") }],
    ["m1.bu has errors", { butane: `${HEAD}storage: [` }],
    ["has no TPM 2.0", { survey: { hasTpm: false }, butane: ENCRYPTED }],
    ["asks for a mirror", { butane: MIRRORED }],
    ["does not set boot_device.luks.tpm2", { request: { isRecovery: true } }],
  ])("refuses: %s", async (message, given) => {
    await expect(plan(given)).rejects.toThrow(message);
  });

  it("takes the disks of a mirror from the configuration, and touches none in a recovery", async () => {
    const { job } = await plan({ butane: MIRRORED, request: { disks: [], erase: ["/dev/vda"] } });
    expect(job.system.map(({ marks }) => marks[0])).toEqual(["serial S4X1", "serial S4X2"]);
    const recovery = await plan({ butane: ENCRYPTED, survey: { hasTpm: true }, request: { isRecovery: true } });
    expect(recovery).toMatchObject({
      job: { system: [], erased: [], isEncrypted: true },
      live: { manifest: { flavor: "metal" } },
    });
  });

  it("replaces the guessed network, unless the operator chooses the file", async () => {
    const butane = guessed("203.0.113.7");
    expect(Object.keys((await plan({ butane })).job.network)).not.toContain("10-lan.network");
    expect(Object.keys((await plan({ butane, request: { networkFrom: "file" } })).job.network)).toEqual([
      "10-lan.network",
    ]);
  });

  it("keeps the proved network in a rescue system, but not on other cards", async () => {
    const { job } = await plan();
    const butane = changeButane(HEAD, job.changes, "m1.bu");
    const addresses = [{ family: "inet", local: "203.0.113.7", prefixlen: 24, scope: "global", dynamic: true }];
    const links = SURVEY.links.flatMap((link) =>
      link.ifname.startsWith("eth")
        ? { ...link, master: undefined, addr_info: link.ifname === "eth0" ? addresses : [] }
        : [],
    );
    expect((await plan({ butane, survey: { links } })).job.network).toEqual(job.network);
    const other = links.map((link) => ({ ...link, permaddr: `02:00:00:00:00:0${link.ifname.at(-1)}` }));
    expect(Object.keys((await plan({ butane, survey: { links: other } })).job.network)).toEqual([
      "50-kept-eth0.network",
      "80-lan.network.d/50-kept-spare-cards.conf",
    ]);
  });

  it("gives a machine the release's update server unless it has one, and warns if it would get no updates", async () => {
    const added = async (given: Case) => Object.values((await plan(given)).job.changes.put).join("");
    expect(await added({})).toContain('base_url = "https://updates.example"');
    expect(
      await added({ butane: withFiles({ "/etc/keelson/update.env": "UPDATED_CINCINNATI_BASE_URL=http://own\n" }) }),
    ).not.toContain("base_url");
    const { description } = await plan({ manifest: { updateServer: undefined, updateKeys: [] } });
    expect(description.at(-1)).toMatch(/no updates until .* names an update server and a key/);
  });
});

it("reads the probes of the disks from a survey", () => {
  const superblock = Buffer.alloc(256);
  superblock.write("/srv", 136);
  const probes = `
@keelson not-blank
sdb
@keelson signatures
sda1 TYPE=ignored PART_ENTRY_TYPE=0xfd
@keelson superblocks
md2 ${superblock.toString("hex")}
@keelson physical-volumes
sda1 group -wi-ao----
sda1 group
sdb1 group -wi-------`;
  expect(parseSurvey(RECORDED + probes).blocks.slice(0, 2)).toMatchObject([
    {
      hasBytes: false,
      children: [
        {
          fstype: "linux_raid_member",
          parttype: "0xfd",
          volumeGroup: "group",
          hasInactiveVolumes: false,
          children: [{ lastMount: "/srv" }],
        },
      ],
    },
    { hasBytes: true, children: [{ volumeGroup: "group", hasInactiveVolumes: true }] },
  ]);
});

it.each([
  ["has not described itself", RECORDED.slice(0, RECORDED.length >> 1)],
  ["ip (iproute2) is missing or too old", RECORDED.replace(/(?<=@keelson links\n).*/, "")],
  [
    "ip (iproute2) is missing or too old",
    RECORDED.replace('"local":"203.0.113.7"', String.raw`"local":"203.0.113.7\nDNS=1.1.1.1"`),
  ],
])("refuses a survey: %s", (message, output) => {
  expect(() => parseSurvey(output)).toThrow(message);
});
