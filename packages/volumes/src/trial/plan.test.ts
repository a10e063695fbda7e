import { expect, it } from "vitest";
import { planTrial, type TrialMachine } from "./plan.ts";

const [NAMED, UNNAMED] = ["/var/lib/rkt/volumes/db.1", "/var/lib/rkt/volumes/.units/db@1/%2Fdata"];
const MACHINE: TrialMachine = {
  specifiers: { runtimeDirectory: "/run" },
  copies: new Map([
    [NAMED, "/copy/named"],
    [UNNAMED, "/copy/unnamed"],
  ]),
  inspect: (path) =>
    path.endsWith(".sock")
      ? "special"
      : path.endsWith(".conf")
        ? "file"
        : /(?:variables|missing)$/.test(path)
          ? undefined
          : "directory",
};

function plan(flags: string, lines = "", path = NAMED) {
  const content = `[Unit]\nRequires=other.service\n[Service]\n${lines}
ExecStartPre=/usr/bin/env "RKT_FLAGS=--network-of=vpn --timezone=UTC" /usr/lib/rkt/rt-prepare %N image ${flags}
ExecStartPre=/usr/lib/rkt/rt-net add /var/lib/rkt/pods/named/%N
ExecStart=/usr/lib/rkt/rt-exec /var/lib/rkt/pods/named/%N db quiet\n`;
  return planTrial(
    content,
    { unit: "db@1.service", mounts: [{ name: "db", path }], livePaths: [], hasDependencies: false, timeoutMs: 1 },
    MACHINE,
  );
}

function listMounts(result: ReturnType<typeof plan>): string[] {
  return typeof result === "string" ? [result] : result.prepare.filter((flag) => /^--(?:volume|mount)=/.test(flag));
}

it("takes the arguments of root's scripts from no other command, and not from the container's", () => {
  const before = "ExecStartPre=/usr/lib/rkt/rt-create file /a 0:0 644 /b/rt-prepare x --insecure-options=seccomp";
  expect(plan("-- /rt-exec x ../../../../volumes/db.1", before)).toMatchObject({
    prepare: expect.arrayContaining(["image"]),
    exec: ["db", "quiet"],
  });
});

it("keeps the AppArmor profile, but no other annotation", () => {
  const result = plan("--annotation=rkt.container-name=db --annotation=rkt.apparmor=own");
  expect(typeof result !== "string" && result.prepare.filter((flag) => flag.startsWith("--annotation"))).toEqual([
    "--annotation=rkt.apparmor=own",
  ]);
});

it("keeps the container's own settings, but not its network, host commands or dependencies", () => {
  const lines = 'ExecStartPre=/bin/rm /srv/lock\nRestart=always\nStateDirectory=db\nMemoryMax=1G\nEnvironment="A=%n b"';
  expect(
    plan("--net=host --port=80-tcp:80 --health-on-failure=restart --oom-score-adj=-500 -- run --port=%i", lines),
  ).toEqual({
    settings: ["MemoryMax=1G", 'Environment="A=db@1.service b"'],
    prepare: [
      "--timezone=UTC",
      "image",
      "--net=none",
      "--oom-score-adj=1000",
      "--environment=FLEET_RESTORE_TEST=1",
      "--health-interval=2s",
      "--health-startup-interval=2s",
      "--",
      "run",
      "--port=1",
    ],
    exec: ["db", "quiet"],
    withheld: [],
  });
});

it.each([
  ["/var/lib/rkt/volumes/db.%i", "host,source=/copy/named"],
  [`${NAMED}//sub/,readOnly=true`, "host,source=/copy/named/sub,readOnly=true"],
  [`${NAMED}0`, "empty"],
  ["/var/lib/rkt/volumes/missing", "empty"],
  ["/srv/missing", undefined],
  ["/srv/static,readOnly=true", "host,source=/srv/static,readOnly=true"],
  ["/etc/db.conf", "host,source=/etc/db.conf,readOnly=true"],
  ["%t/fleet/files/%n/files/init", "host,source=/run/fleet/files/db@1.service/files/init,readOnly=true"],
  ["/run/postgresql,readOnly=true", "empty"],
  ["/srv/app.sock,readOnly=true", undefined],
])("mounts %s as %s", (source, kind) => {
  const mount = "--mount=volume=v0,target=/data";
  expect(listMounts(plan(`--volume=v0,kind=host,source=${source} ${mount}`))).toEqual(
    kind === undefined ? [] : [`--volume=v0,kind=${kind}`, mount],
  );
});

it.each(["", "--mount=volume=v0,target=/data"])(
  "mounts the copy of an unnamed volume, given the flags '%s'",
  (flags) => {
    expect(listMounts(plan(flags, "", UNNAMED))).toEqual([
      "--volume=unnamed0,kind=host,source=/copy/unnamed",
      "--mount=volume=unnamed0,target=/data",
    ]);
  },
);

it.each([
  ["", "Type=oneshot", "is a job"],
  ["", "EnvironmentFile=%t/fleet/files/%n/variables", "has not been started"],
  ["--insecure-options=all-run", "", "privileges"],
  ["--device=/dev/sdb", "", "privileges"],
  ["--pid=host", "", "privileges"],
  ["--caps-add=CAP_SYS_ADMIN", "", "privileges"],
])("makes no copy of a unit with '%s%s'", (flags, lines, reason) => {
  expect(plan(flags, lines)).toContain(reason);
});

it("runs a saved release on its own files, and changes the owners of no others", () => {
  const content = `[Service]
Environment=RKT_SECRETS_DIRECTORY=%t/fleet/files/%n/secrets
ExecStartPre=/bin/chown 999:999 "%t/fleet/files/%n/files/a key"
ExecStartPre=/bin/chmod 600 %t/fleet/files/%n/files/key /srv/key
ExecStartPre=/bin/chmod 600 %t/fleet/files/%n/../other/key
ExecStartPre=/usr/lib/rkt/rt-prepare %N image --volume=v0,kind=host,source=%t/fleet/files/%n/files/init
ExecStart=/usr/lib/rkt/rt-exec /var/lib/rkt/pods/named/%N db\n`;
  const user = { unit: "db@1.service", mounts: [], livePaths: [], hasDependencies: false, timeoutMs: 1 };
  const result = planTrial(content, { ...user, saved: { content, filesName: "copy" } }, MACHINE);
  expect(result).toMatchObject({
    settings: [
      "Environment=RKT_SECRETS_DIRECTORY=/run/fleet/files/copy/secrets",
      'ExecStartPre=/bin/chown 999:999 "/run/fleet/files/copy/files/a key"',
    ],
  });
  expect(listMounts(result)).toEqual(["--volume=v0,kind=host,source=/run/fleet/files/copy/files/init,readOnly=true"]);
});
