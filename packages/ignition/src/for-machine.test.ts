import { expect, it } from "vitest";
import { readConfig } from "./core/config.ts";
import { decodeDataUrl } from "./core/data-url.ts";
import { Report } from "./core/report.ts";
import { checkBeforeInstalling, configForMachine } from "./for-machine.ts";

const unit = (name: string, contents: string, more = {}) => ({ name, contents, enabled: true, ...more });
const file = (path: string, inline: string) => ({ path, contents: { inline } });

function adapt(units: readonly object[], files: readonly object[] = [], filesystems: readonly object[] = []) {
  const butane = { variant: "fcos", version: "1.5.0", systemd: { units }, storage: { files, filesystems } };
  const { config, findings } = readConfig(JSON.stringify(butane));
  if (config === undefined) throw new Error(JSON.stringify(findings));
  const report = new Report();
  const { storage } = configForMachine(config, report);
  return {
    texts: storage.files.map(({ contents }) => new TextDecoder().decode(decodeDataUrl(contents.source ?? ""))).join(""),
    findings: report.findings
      .filter(({ message }) => !message.includes("is not there:"))
      .map(({ level, message }) => `${level}: ${message}`),
  };
}
const service = (lines: string, more = {}) => unit("a.service", `[Service]\n${lines}\n`, more);
const QUADLET = "/etc/containers/systemd";
const zincati = (text: string) => [file("/etc/zincati/config.d/a.toml", text)];

it.each<[string, object[], object[], RegExp[]]>([
  ["a program of the image", [service("ExecStart=/usr/bin/sysctl --system\nExecStartPost=ip link")], [], []],
  ["a missing program", [service("ExecStart=/usr/bin/wget x")], [], [/^error: the image has no wget: use curl/]],
  ["one whose failure is ignored", [service("ExecStart=-/usr/bin/jq")], [], [/^warning: the image has no jq/]],
  ["one in a unit that is off", [service("ExecStart=/usr/bin/jq", { enabled: false })], [], [/^warning: .* jq/]],
  ["one that the file brings", [service("ExecStart=jq")], [file("/usr/local/bin/jq", "")], []],
  [
    "one that an extension may bring",
    [service("ExecStart=/usr/bin/k3s")],
    [file("/etc/extensions/k3s.raw", "")],
    [/^warning: .* k3s/],
  ],
  [
    "podman in sh -c",
    [service("ExecStart=/bin/sh -c 'true && podman ps'")],
    [],
    [/^warning: the image has no podman: write/],
  ],
  [
    "a script",
    [],
    [file("/opt/a", "#!/bin/bash\n# git is needed\nx=$(jq . a)\nsudo rpm-ostree install y\necho git\n")],
    [/ jq:/, /no package manager/],
  ],
  [
    "podman beside a script",
    [service("ExecStartPre=-/bin/podman kill a\nExecStart=/opt/a")],
    [],
    [/^warning: .* no podman/],
  ],
  ["settings that nothing reads", [], [file("/etc/chrony.conf", "")], [/^warning: there is no chrony: set NTP=/]],
  ["an interpreter", [], [file("/opt/a", "#!/usr/bin/env python3\n")], [/^warning: the image has no python3/]],
  [
    "kernel modules",
    [],
    [file("/etc/modules-load.d/a.conf", "# x\nbr-netfilter\nnvidia\n")],
    [/^warning: .* module nvidia/],
  ],
  [
    "a missing unit",
    [unit("a.service", "[Unit]\nRequires=afterburn.service\n")],
    [],
    [/^error: Requires=afterburn.*\/etc\/environment/],
  ],
  [
    "units of the image, of Quadlet, of templates and of generators",
    [
      unit(
        "a@.service",
        "[Unit]\nRequires=network-online.target db.service a@%i.service var-x.mount systemd-fsck@x.service\n",
      ),
    ],
    [file(`${QUADLET}/db.container`, "[Container]\nImage=a.b/c\n")],
    [],
  ],
  [
    "a unit that does not exist",
    [{ name: "cockpit.socket", enabled: true }],
    [],
    [/^warning: there is no cockpit.socket/],
  ],
  [
    "a Quadlet file that rkt refuses",
    [],
    [file(`${QUADLET}/db.container`, "[Container]\nImage=a.b/c\nNetwork=x.network\n")],
    [/^error: .*db.container:3/],
  ],
  [
    "an image in an unknown variable",
    [service("EnvironmentFile=/etc/x\nExecStart=docker run ${IMAGE}")],
    [],
    [/^error: .*a.container:\d/],
  ],
  [
    "a number of Zincati in quotes",
    [],
    zincati('[[updates.periodic.window]]\nlength_minutes = "60"\n'),
    [/^error: .*length_minutes = "60" is not a positive/],
  ],
  [
    "an unknown setting of Zincati",
    [],
    zincati("[identity]\nwariness = 1\n"),
    [/^error: identity.wariness is no setting/],
  ],
  [
    "a setting without a translation",
    [],
    [file("/etc/NetworkManager/system-connections/a", "[connection]\nzone=dmz\n")],
    [/^warning: connection.zone/],
  ],
])("is checked against the image: %s", (_title, units, files, want) => {
  expect(adapt(units, files).findings).toEqual(want.map((pattern) => expect.stringMatching(pattern)));
});

it("refuses a file system that the image cannot create", () => {
  const formats = ["xfs", "btrfs"].map((format) => ({ device: `/dev/${format}`, format }));
  expect(adapt([], [], formats).findings).toEqual([expect.stringMatching(/^error: the image has no btrfs/)]);
});

it.each([
  [
    "Type=oneshot\nRemainAfterExit=yes\nExecStart=docker run job",
    [],
    /\[Service\]\nType=oneshot\nRemainAfterExit=yes\n$/,
  ],
  ["Type=oneshot\nRemainAfterExit=yes\nExecStart=docker run -itd web", [], /^\[Container\]\nImage=\S+\n$/],
  [
    'Environment=I=nginx:1 "F=-p 80:80"\nExecStart=docker run $F ${I}',
    [],
    /Image=docker.io\/library\/nginx:1\nPodmanArgs=-p 80:80\n/,
  ],
  [
    "Environment=I=a\nEnvironmentFile=/etc/a\nExecStart=docker run ${I}",
    ["[Service]\nEnvironment=I=b\n"],
    /Image=docker.io\/library\/b\n/,
  ],
])("translates %j", (lines, dropins, want) => {
  const { texts, findings } = adapt([
    service(lines, { dropins: dropins.map((contents) => ({ name: "a.conf", contents })) }),
  ]);
  expect([texts, findings]).toEqual([expect.stringMatching(want), []]);
});

it("keeps a second card from getting the default route", () => {
  const text =
    "[connection]\ninterface-name=b\n[ipv4]\nmethod=auto\nnever-default=true\ngateway=10.0.0.1\n[ipv6]\nroute-metric=5\n";
  const { texts } = adapt([], [file("/etc/NetworkManager/system-connections/b", text)]);
  expect(texts).toMatch(
    /IPv6AcceptRA=yes\n\n\[DHCPv4\]\nUseGateway=no\nUseMTU=yes\n\n\[IPv6AcceptRA\]\nRouteMetric=5\n$/,
  );
});

it.each([
  ["key", "key"],
  ["key\n", "key%0A"],
  ["key\n  ", "key%0A"],
])("a block that ends the file with %j", (end, want) => {
  const { config } = readConfig(
    `variant: fcos\nversion: 1.5.0\nstorage:\n  files:\n    - path: /a\n      contents:\n        inline: |\n          ${end}`,
  );
  expect(config?.storage.files[0]?.contents.source).toBe(`data:,${want}`);
});

it("refuses a placeholder as host, at its column after an embedded file", () => {
  const files = ["data:,embedded", "http://{{HOST}}/x"].map((source, i) => ({ path: `/${i}`, contents: { source } }));
  const text = JSON.stringify({ ignition: { version: "3.4.0" }, storage: { files } });
  expect(readConfig(text).findings).toMatchObject([
    { message: "unable to parse url", place: { at: { column: text.indexOf('"http') + 1 } } },
  ]);
});

it.each([
  ["an embedded file", '{ inline: \'{"ignition":{"version":"3.4.0"}}\' }'],
  ["a file that must be downloaded", "{ source: 'https://example.invalid/more.ign' }"],
])("refuses before an installation what merging %s cannot repair", async (_, merged) => {
  const { config } = readConfig(`variant: fcos\nversion: 1.5.0
ignition: { config: { merge: [${merged}] } }
storage: { files: [{ path: /usr/bin/tool }] }`);
  const report = new Report();
  if (config !== undefined) await checkBeforeInstalling(config, report);
  expect(report.findings).toMatchObject([{ level: "error", message: expect.stringContaining("read-only") }]);
});
