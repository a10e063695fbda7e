import { gunzipSync } from "node:zlib";
import { expect, it } from "vitest";
import { readConfig } from "../config.ts";
import { decodeDataUrl } from "../data-url.ts";
import { Report } from "../report.ts";
import { adaptFiles } from "./adapt.ts";

/** Returns the files of a configuration after the translation, and what was said about them. */
function adapt(files: Readonly<Record<string, string>>) {
  const list = Object.entries(files).map(([path, text]) => ({
    path,
    contents: { source: `data:,${encodeURIComponent(text)}` },
  }));
  const { config } = readConfig(JSON.stringify({ ignition: { version: "3.4.0" }, storage: { files: list } }));
  if (config === undefined) throw new Error("the configuration of the test is wrong");
  const report = new Report();
  const { storage } = adaptFiles(config, gunzipSync, report);
  const text = (source = "") => new TextDecoder().decode(decodeDataUrl(source));
  return {
    files: Object.fromEntries(storage.files.map(({ path, contents }) => [path, text(contents.source)])),
    findings: report.findings.map(({ level, message }) => `${level}: ${message}`),
  };
}

const CONNECTIONS = "/etc/NetworkManager/system-connections";

it("translates a connection with a fixed address", () => {
  const { files, findings } = adapt({
    [`${CONNECTIONS}/eth1.nmconnection`]: `[connection]
id=eth 1
type=ethernet
interface-name=eth1
[ethernet]
mtu=9000
[ipv4]
address1=10.10.10.10/24,10.10.10.1
dns=10.10.10.1;1.1.1.1;
dns-search=example.com
route1=10.20.0.0/16,10.10.10.2,50
may-fail=false
method=manual
[ipv6]
method=disabled
`,
  });
  expect(files["/etc/systemd/network/10-eth_1.network"]?.split("\n")).toEqual([
    "[Match]",
    "Name=eth1",
    "",
    "[Link]",
    "MTUBytes=9000",
    "",
    "[Network]",
    "DHCP=no",
    "IPv6AcceptRA=no",
    "LinkLocalAddressing=no",
    "Address=10.10.10.10/24",
    "Gateway=10.10.10.1",
    "DNS=10.10.10.1",
    "DNS=1.1.1.1",
    "Domains=example.com",
    "",
    "[Route]",
    "Destination=10.20.0.0/16",
    "Gateway=10.10.10.2",
    "Metric=50",
    "",
  ]);
  expect(findings).toEqual([
    "warning: NetworkManager is not there: the connection becomes files in /etc/systemd/network",
  ]);
});

it("translates a VLAN on a bond of two devices", () => {
  const connection = (id: string, type: string, more: string) =>
    `[connection]\nid=${id}\ntype=${type}\ninterface-name=${id}\n${more}`;
  const { files } = adapt({
    [`${CONNECTIONS}/v`]: connection("bond0.100", "vlan", "[vlan]\nid=100\nparent=bond0\n"),
    [`${CONNECTIONS}/b`]: connection(
      "bond0",
      "bond",
      "[bond]\nmode=1\nmiimon=100\n[ipv4]\nmethod=disabled\n[ipv6]\nmethod=disabled\n",
    ),
    [`${CONNECTIONS}/e`]: connection("eth1", "802-3-ethernet", "master=bond0\nslave-type=bond\n"),
  });
  expect(files).toEqual({
    "/etc/systemd/network/10-bond0.100.netdev": "[NetDev]\nName=bond0.100\nKind=vlan\n\n[VLAN]\nId=100\n",
    "/etc/systemd/network/10-bond0.100.network":
      "[Match]\nName=bond0.100\n\n[Network]\nDHCP=yes\nIPv6AcceptRA=yes\n\n[DHCPv4]\nUseMTU=yes\n",
    "/etc/systemd/network/10-bond0.netdev":
      "[NetDev]\nName=bond0\nKind=bond\n\n[Bond]\nMode=active-backup\nMIIMonitorSec=100ms\n",
    "/etc/systemd/network/10-bond0.network":
      "[Match]\nName=bond0\n\n[Network]\nVLAN=bond0.100\nDHCP=no\nIPv6AcceptRA=no\nLinkLocalAddressing=no\n",
    "/etc/systemd/network/10-eth1.network": "[Match]\nName=eth1\n\n[Network]\nBond=bond0\n",
  });
});

it.each([
  ["[connection]\ntype=wifi\n", "connections of type wifi are not supported"],
  ["[connection]\ntype=ethernet\n[802-1x]\neap=tls\n", "802-1x.eap has no translation"],
  ["[connection]\ntype=ethernet\nmaster=br0\n", "the connection br0 is not in this configuration"],
])("refuses a connection that networkd cannot have: %j", (text, problem) => {
  expect(adapt({ [`${CONNECTIONS}/x`]: text }).findings).toEqual([expect.stringContaining(problem)]);
});

it("translates the settings of Zincati", () => {
  const periodic = `[updates]
strategy = "periodic"
[updates.periodic]
time_zone = "Europe/Berlin"
[[updates.periodic.window]]
days = [ "Sat" ]
start_time = "23:30"
length_minutes = 60
[[updates.periodic.window]]
days = [ "Sun" ]
start_time = "23:30"
length_minutes = 60
`;
  const lock =
    '[identity]\ngroup = "workers"\n[updates]\nstrategy = "fleet_lock"\n[updates.fleet_lock]\nbase_url = "http://x"\n';
  const { files, findings } = adapt({
    "/etc/zincati/config.d/55-a.toml": periodic,
    "/etc/zincati/config.d/60-b.toml": lock,
    "/etc/zincati/config.d/90-off.toml": "[updates]\nenabled = false\n",
  });
  expect(files).toEqual({
    "/etc/keelson/update.d/55-a.toml": `updates.strategy = "reboot"
updates.window.start = "23:30"
updates.window.length = "60m"
updates.window.days = ["Sat","Sun"]
updates.window.time_zone = "Europe/Berlin"
`,
    "/etc/keelson/update.d/60-b.toml": 'identity.group = "workers"\nupdates.strategy = "etcd-lock"\n',
    "/etc/keelson/update.d/90-off.toml": "updates.enabled = false\n",
  });
  expect(findings).toContain("warning: the lock for reboots is in etcd; no FleetLock server is asked");
  expect(adapt({ "/etc/zincati/config.d/a.toml": '[updates]\nstrategy = "never"\n' }).findings).toEqual([
    'error: the strategy "never" is not known: use immediate, periodic or fleet_lock',
  ]);
});
