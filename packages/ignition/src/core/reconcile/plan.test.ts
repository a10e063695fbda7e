import { expect, it } from "vitest";
import type { AccountFiles } from "../accounts.ts";
import { readConfig } from "../config.ts";
import { decodeDataUrl } from "../data-url.ts";
import type { Config } from "../schema.ts";
import { withoutGrants } from "./accounts.ts";
import { countsOf, formatPlan } from "./format.ts";
import { type ChangeInput, hasChanges, planChange } from "./plan.ts";
import { nodesOf, pathOf } from "./plan-nodes.ts";
import type { FoundNode, NodeState, UnitState, WantedNode } from "./state.ts";

const ROOT = { uid: 0, gid: 0 };
const NO_ACCOUNTS: AccountFiles = { passwd: "", shadow: "", group: "", gshadow: "", "login.defs": "" };

function read(text: string): Config {
  const { config, findings } = readConfig(`variant: keelson\nversion: 1.0.0\n${text}`);
  if (config === undefined) throw new Error(findings[0]?.message);
  return config;
}

/** What a configuration writes. The text of a file is its hash, too. */
function nodes(config: Config): ReadonlyMap<string, WantedNode> {
  const states = nodesOf(config, { keys: () => undefined }).map((step): [string, WantedNode] => {
    const path = pathOf(step);
    if (step.does === "link") return [path, { is: "link", mode: 0o777, ...ROOT, target: step.link.target ?? "", step }];
    if (step.does === "directory") return [path, { is: "directory", mode: 0o755, ...ROOT, step }];
    const text = new TextDecoder().decode(decodeDataUrl(step.file.contents.source ?? "data:,"));
    return [path, { is: "file", mode: step.file.mode ?? 0o644, ...ROOT, sha256: text, text, step }];
  });
  return new Map(states);
}

const file = (text: string, mode = 0o644): FoundNode => ({
  is: "file",
  mode,
  ...ROOT,
  sha256: text,
  text,
  isPrivate: mode === 0o600,
});

const unit = (name: string, more: Partial<UnitState> = {}): UnitState => ({
  names: [name],
  activity: "active",
  fileState: "enabled",
  files: [`/etc/systemd/system/${name}`],
  settings: "",
  ...more,
});

interface Machine extends Partial<Omit<ChangeInput, "next" | "found">> {
  /** Differences from what the last configuration wrote; undefined: it is gone. */
  readonly found?: Readonly<Record<string, FoundNode | undefined>>;
}

/** Plans the way from one configuration to another, on a machine that is as the first one left it but for what is given. */
function plan(last: string | undefined, next: string, { found = {}, ...machine }: Machine = {}) {
  const old = last === undefined ? undefined : read(last);
  const written = old === undefined ? new Map<string, WantedNode>() : nodes(old);
  const now = new Map(
    [...written].map(([path, node]): [string, FoundNode] => [path, { ...node, isPrivate: node.mode === 0o600 }]),
  );
  for (const [path, node] of Object.entries(found)) {
    if (node === undefined) now.delete(path);
    else now.set(path, node);
  }
  const record: Record<string, NodeState> = Object.fromEntries(written);
  return planChange({
    applied: old && { config: old, nodes: record },
    next: read(next),
    found: now,
    wanted: nodes(read(next)),
    defaults: new Map(),
    accounts: { before: NO_ACCOUNTS, after: NO_ACCOUNTS },
    units: [],
    ownUnits: new Set(),
    self: undefined,
    kernelArguments: undefined,
    ...machine,
  });
}

const files = (...entries: readonly string[]) =>
  `storage: { files: [${entries.map((one) => `{ ${one} }`).join(", ")}] }`;
const units = (...entries: readonly string[]) =>
  `systemd: { units: [${entries.map((one) => `{ ${one} }`).join(", ")}] }`;
const A = "path: /etc/a, contents: { inline: one }";

it("finds no change on a machine that is as it was written", () => {
  const config = `${files(A)}\n${units('name: a.service, enabled: true, contents: "[Install]"')}`;
  const result = plan(config, config, { units: [unit("a.service")] });
  expect(hasChanges(result)).toBe(false);
  expect(countsOf(result)).toBe("0 added, 0 changed, 0 removed");
});

interface Case extends Machine {
  readonly name: string;
  readonly last?: string;
  readonly next?: string;
  readonly shows: string;
}

const CASES: readonly Case[] = [
  { name: "a new file", next: files(A), shows: "+ /etc/a\n" },
  {
    name: "changed lines",
    last: files('path: /etc/a, contents: { inline: "x\\ny\\nz\\n" }'),
    next: files('path: /etc/a, contents: { inline: "x\\nY\\nz\\n" }'),
    shows: "~ /etc/a\n    - y\n    + Y\n",
  },
  {
    name: "never the content of a secret",
    last: files("path: /etc/a, mode: 0600, contents: { inline: geheim }"),
    next: files("path: /etc/a, mode: 0600, contents: { inline: secret }"),
    shows: "~ /etc/a\n    its content changes; it is not shown, since others may not read it\n",
  },
  {
    name: "never the content of a file that becomes readable",
    last: files("path: /etc/a, mode: 0600, contents: { inline: geheim }"),
    next: files("path: /etc/a, contents: { inline: secret }"),
    shows: "~ /etc/a\n    mode 0600 -> 0644\n    its content changes; it is not shown, since others may not read it\n",
  },
  {
    name: "no control characters",
    last: files(A),
    next: files('path: /etc/a, contents: { inline: "\\e[2J" }'),
    shows: "~ /etc/a\n    - one\n    + \\u{1b}[2J\n",
  },
  {
    name: "a file that was changed by hand",
    last: files(A),
    next: files(A),
    found: { "/etc/a": file("mine") },
    shows:
      "~ /etc/a (drift: it was changed by hand)\n    - mine\n    + one\n    a copy of the old one stays in /var/lib/ignition/replaced\n",
  },
  {
    name: "a file that was removed by hand",
    last: files(A),
    next: files(A),
    found: { "/etc/a": undefined },
    shows: "+ /etc/a\n    it was removed by hand\n",
  },
  {
    name: "a file of an unknown machine",
    next: files(A),
    found: { "/etc/a": file("old") },
    shows: "~ /etc/a\n    - old\n    + one\n    a copy of the old one stays in /var/lib/ignition/replaced\n",
  },
  { name: "a file that is no longer in the configuration", last: files(A), shows: "- /etc/a\n" },
  {
    name: "a changed file that is no longer in the configuration",
    last: files(A),
    found: { "/etc/a": file("mine") },
    shows: "! /etc/a\n    it was changed by hand, so it stays\n",
  },
  {
    name: "directories with nothing else in them",
    last: "storage: { directories: [{ path: /srv }, { path: /srv/a }, { path: /srv/b }], files: [{ path: /srv/a/x }] }",
    found: {
      "/srv": { is: "directory", mode: 0o755, ...ROOT, isPrivate: false, entries: [] },
      "/srv/a": { is: "directory", mode: 0o755, ...ROOT, isPrivate: false, entries: ["x"] },
      "/srv/b": { is: "directory", mode: 0o755, ...ROOT, isPrivate: false, entries: ["data"] },
    },
    shows: "- /srv/a/x\n- /srv/a\n",
  },
  {
    name: "a unit that does not exist",
    last: units("name: docker.service, enabled: true"),
    next: units("name: docker.service, enabled: true"),
    shows: "Not changed by this command:\n  unit docker.service does not exist, so it cannot be enabled\n",
  },
  {
    name: "differences of disks",
    last: "storage: { filesystems: [{ device: /dev/vdb, format: ext4, path: /data }] }",
    next: "storage: { filesystems: [{ device: /dev/vdb, format: xfs, path: /data }] }",
    shows:
      "Not changed by this command:\n  file system on /dev/vdb differs: change it by hand, or install the machine again\n",
  },
  {
    name: "kernel arguments of the next start",
    next: "kernel_arguments: { should_exist: [nosmt], should_not_exist: [quiet] }",
    kernelArguments: {
      commandLine: "quiet",
      change: { added: ["nosmt"], removed: ["quiet"] },
      isKept: false,
      isRunning: true,
    },
    shows:
      "~ kernel arguments\n    with nosmt\n    without quiet\n\nOnly at the next start of the machine:\n  kernel arguments\n",
  },
  {
    name: "kernel arguments that an update would lose",
    next: "kernel_arguments: { should_exist: [quiet] }",
    kernelArguments: { commandLine: "quiet", isKept: false, isRunning: true },
    shows: "~ kernel arguments\n    as they are now, also after updates\n",
  },
  {
    name: "kernel arguments that the boot loader does not pass on",
    next: "kernel_arguments: { should_exist: [nosmt, a b], should_not_exist: [quiet] }",
    kernelArguments: { commandLine: "a quiet b", isKept: true, isRunning: true },
    shows: `Not changed by this command:
  kernel arguments: nosmt is missing, a b is missing, quiet is there; the kernel was not started with those of the boot entry: change them where it is started, such as in the settings of the virtual machine
`,
  },
  {
    name: "nothing for kernel arguments that wait for a start",
    next: "kernel_arguments: { should_exist: [nosmt] }",
    kernelArguments: { commandLine: "quiet", isKept: true, isRunning: false },
    shows: "",
  },
];

it.each(CASES)("shows $name", ({ last, next = "", shows, ...machine }) => {
  const text = formatPlan(plan(last, next, machine));
  expect(text.slice(0, text.lastIndexOf("Plan:")).replace(/\n$/, "")).toBe(shows);
});

const service = (name: string, text = "[Service]", enabled = "enabled: true, ") =>
  `name: ${name}, ${enabled}contents: "${text}"`;
const container = (text: string) =>
  files(`path: /etc/containers/systemd/web.container, contents: { inline: "${text}" }`);

interface EffectCase extends Machine {
  readonly name: string;
  readonly last?: string;
  readonly next?: string;
  readonly runs: readonly string[];
  readonly later?: readonly string[];
}

const EFFECTS: readonly EffectCase[] = [
  {
    name: "starts a new unit",
    next: units(service("a.service")),
    runs: ["systemctl daemon-reload", "systemctl enable a.service", "systemctl start a.service"],
  },
  {
    name: "does not enable the service of a container, which is generated",
    next: `${container("x")}\n${units("name: web.service, enabled: true")}`,
    runs: ["systemctl daemon-reload", "systemctl start web.service"],
  },
  {
    name: "leaves a new unit that is not enabled",
    next: units(service("a.service", "x", "")),
    runs: ["systemctl daemon-reload"],
  },
  {
    name: "restarts only the unit that changed",
    last: units(service("a.service"), service("b.service")),
    next: units(service("a.service", "new"), service("b.service")),
    units: [unit("a.service"), unit("b.service")],
    runs: ["systemctl daemon-reload", "systemctl restart a.service"],
  },
  {
    name: "ends a removed unit before its file is gone",
    last: units(service("a.service")),
    units: [unit("a.service")],
    runs: ["systemctl stop a.service", "systemctl disable a.service", "systemctl daemon-reload"],
  },
  {
    name: "returns to the unit of the system",
    last: units(service("etcd.service")),
    units: [unit("etcd.service")],
    ownUnits: new Set(["etcd.service"]),
    runs: ["systemctl daemon-reload", "systemctl preset etcd.service", "systemctl restart etcd.service"],
    later: ["etcd.service runs or not, as the presets of the system say"],
  },
  {
    name: "stops a masked unit",
    last: units("name: a.service"),
    next: units("name: a.service, mask: true"),
    units: [unit("a.service", { fileState: "static" })],
    runs: ["systemctl stop a.service", "systemctl daemon-reload"],
  },
  {
    name: "ends a unit that is no longer enabled",
    last: units(service("a.service")),
    next: units(service("a.service", "[Service]", "enabled: false, ")),
    units: [unit("a.service")],
    runs: ["systemctl stop a.service", "systemctl disable a.service"],
  },
  {
    name: "restarts running instances of a template",
    last: units(service("a@.service", "x", "")),
    next: units(service("a@.service", "y", "")),
    units: [unit("a@1.service"), unit("a@2.service", { activity: "inactive", fileState: "disabled" })],
    runs: ["systemctl daemon-reload", "systemctl restart a@1.service"],
  },
  {
    name: "restarts units that name a changed file, and not those that name a longer path",
    last: files(A),
    next: files("path: /etc/a, contents: { inline: two }"),
    units: [
      unit("a.service", { settings: "/etc/a (ignore_errors=no)" }),
      unit("b.service", { settings: "{ path=/bin/x ; argv[]=/bin/x --config=/etc/a ; }" }),
      unit("c.service", { settings: "argv[]=/bin/x /etc/a.conf /etc/a/b /x/etc/a" }),
      unit("d.service", { settings: "/etc/a", activity: "inactive" }),
    ],
    runs: ["systemctl restart a.service b.service"],
  },
  {
    name: "starts a new container",
    next: container("[Install]\\nWantedBy=default.target"),
    runs: ["systemctl daemon-reload", "systemctl start web.service"],
  },
  {
    name: "restarts a container whose folder has a changed file",
    last: `storage: { files: [{ path: /etc/caddy/Caddyfile, contents: { inline: one } }, { path: /etc/containers/systemd/web.container, contents: { inline: "Volume=/etc/caddy:/etc/caddy" } }] }`,
    next: `storage: { files: [{ path: /etc/caddy/Caddyfile, contents: { inline: two } }, { path: /etc/containers/systemd/web.container, contents: { inline: "Volume=/etc/caddy:/etc/caddy" } }] }`,
    units: [unit("web.service", { fileState: "generated", files: ["/etc/containers/systemd/web.container"] })],
    runs: ["systemctl restart web.service"],
  },
  {
    name: "knows the service of a container by its file",
    last: container("ServiceName=site\\n"),
    units: [unit("site.service", { fileState: "generated", files: ["/etc/containers/systemd/web.container"] })],
    runs: ["systemctl stop site.service", "systemctl daemon-reload"],
  },
  {
    name: "sets the host name, kernel settings, networks and the SSH server",
    next: files(
      'path: /etc/hostname, contents: { inline: "m2\\n" }',
      "path: /etc/sysctl.d/a.conf",
      "path: /etc/systemd/network/a.network",
      "path: /etc/ssh/sshd_config.d/a.conf",
    ),
    units: [unit("ssh.service"), unit("systemd-networkd.service")],
    runs: ["hostname m2", "/usr/lib/systemd/systemd-sysctl", "networkctl reload", "systemctl restart ssh.service"],
  },
  {
    name: "starts the SSH server with the first key",
    next: files("path: /var/home/core/.ssh/authorized_keys"),
    units: [unit("ssh.service", { activity: "inactive" })],
    runs: ["systemctl start ssh.service"],
  },
  {
    name: "starts the SSH server with its first settings",
    next: files("path: /etc/ssh/sshd_config.d/a.conf"),
    units: [unit("ssh.service", { activity: "inactive" })],
    runs: ["systemctl start ssh.service"],
  },
  {
    name: "leaves an SSH server alone that is switched off",
    next: files("path: /var/home/core/.ssh/authorized_keys"),
    units: [unit("ssh.service", { activity: "inactive", fileState: "disabled" })],
    runs: [],
  },
  {
    name: "names what waits for the next start",
    last: files("path: /etc/sysctl.d/a.conf"),
    next: `storage: { files: [{ path: /etc/fstab }], links: [{ path: /etc/localtime, target: ../usr/share/zoneinfo/Europe/Berlin }] }`,
    runs: ["systemctl daemon-reload"],
    later: [
      "mount options of the root directory in /etc/fstab",
      "time zone of programs that are running now",
      "kernel settings as they are without /etc/sysctl.d/a.conf",
    ],
  },
  {
    name: "does not restart the unit that runs it, nor the bus",
    last: units(service("apply.service", "x"), service("dbus.service", "x")),
    next: units(service("apply.service", "y"), service("dbus.service", "y")),
    units: [unit("apply.service"), unit("dbus.service")],
    self: "apply.service",
    runs: ["systemctl daemon-reload"],
    later: ["restart of apply.service, which runs this command", "new settings of dbus.service"],
  },
];

it.each(EFFECTS)("$name", ({ last, next = "", runs, later = [], ...machine }) => {
  const result = plan(last, next, machine);
  expect(result.commands.map((command) => command.join(" "))).toEqual(runs);
  expect(result.later).toEqual(later);
});

it("completes an interrupted run: knows its files, and runs what is left and still makes sense", () => {
  const [last, next] = [files(A), files("path: /etc/a, contents: { inline: three }")];
  const config = read(last);
  const two = file("two");
  const left = [
    ["systemctl", "daemon-reload"],
    ["systemctl", "restart", "a.service", "gone.service"],
    ["hostname", "m1"],
  ] as const;
  const result = plan(last, next, {
    applied: {
      config,
      nodes: { "/etc/a": file("one"), "/etc/b": file("b") },
      unfinished: { nodes: { "/etc/a": two, "/etc/c": two }, commands: left },
    },
    found: { "/etc/a": two, "/etc/c": two },
    units: [unit("a.service"), unit("gone.service", { files: [], activity: "inactive" })],
  });
  expect(result.nodes.map(({ path, does, isDrift }) => [path, does, isDrift])).toEqual([
    ["/etc/a", "change", false],
    ["/etc/c", "remove", false],
  ]);
  expect(result.commands).toEqual([
    ["systemctl", "daemon-reload"],
    ["hostname", "m1"],
    ["systemctl", "restart", "a.service"],
  ]);
});

it("describes accounts without passwords, and takes back what the last configuration gave", () => {
  const before: AccountFiles = {
    ...NO_ACCOUNTS,
    passwd: "core:x:500:500::/home/core:/bin/sh\n",
    shadow: "core:$y$geheim:1::::::\nother:$y$other:1::::::\n",
    group: "sudo:x:27:core,other\nops:x:28:core\n",
    gshadow: "sudo:*::core,other\n",
  };
  const last = read(
    'passwd: { users: [{ name: core, groups: [sudo, ops], password_hash: "$y$geheim" }, { name: old }] }',
  );
  const next = read("passwd: { users: [{ name: core, groups: [ops] }] }");
  const after = withoutGrants(before, last.passwd, next.passwd);
  expect(after.gshadow).toBe("sudo:*::other\n");
  const text = formatPlan(
    planChange({
      applied: { config: last, nodes: {} },
      next,
      found: new Map(),
      wanted: new Map(),
      defaults: new Map(),
      accounts: { before, after: { ...after, passwd: `${after.passwd}new:x:1000:28::/home/new:/bin/sh\n` } },
      units: [],
      ownUnits: new Set(),
      self: undefined,
      kernelArguments: undefined,
    }),
  );
  expect(text).toBe(`\
~ group sudo
    without core
+ user new
    id 1000
    group id 28
    home /home/new
    shell /bin/sh
~ user core
    can no longer log in with a password
! user old
    it stays, since files may belong to it; should_exist: false removes it

Plan: 1 to add, 2 to change, 0 to remove.
`);
});
