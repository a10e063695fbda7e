import { parseOptions, quoteWord } from "@keelson/unit";
import { expect, it } from "vitest";
import { explainUnit } from "./unit.ts";

const ISOLATION = "[Service]\nPrivateMounts=yes\nPrivateNetwork=yes\nDevicePolicy=closed\n";
const SENT = "%t/fleet/files/%n/files";
const PREPARE = "/usr/lib/rkt/rt-prepare %N";
const NETWORK = quoteWord(`--net=fleet.shop:IP=\${FLEET_ADDRESS}`);

/** Checks a unit of the project shop, which owns the directory /own and the port 8080. `variables` is the file with the words of its command. */
function explain(text: string, variables = ""): string | undefined {
  const container = {
    project: "shop",
    image: "web:1",
    files: [
      { path: "files/command", data: variables },
      { path: "files/site" },
      { path: "files/app.conf", data: "" },
      { path: "secrets/sent/value", data: "" },
    ],
    secrets: ["shop.key"],
    isOwnDirectory: (path: string) => path === "/own",
    mayPublish: (port: number) => port === 8080,
  };
  return explainUnit(parseOptions(text), container, (data) => data);
}

const withArguments = (args: string) =>
  `${ISOLATION}ExecStartPre=${PREPARE} ${NETWORK} web:1 ${args.split(" ").map(quoteWord).join(" ")}\n`;

it.for([
  "--init",
  "--user=0",
  "--net=none",
  "--port=80-tcp:8080",
  "--port=80-tcp:[::1]:8080",
  "--volume=v0,kind=tmpfs,size=1M",
  "--volume=v0,kind=tmpfs,rw,noexec,nosuid",
  "--volume=v0,kind=tmpfs,exec",
  "--volume=v0,kind=host,source=/own",
  `--volume=v0,kind=host,source=${SENT}/site,readOnly=true`,
  `--volume=v0,kind=host,source=${SENT}/app.conf,readOnly=true`,
  "--volume=v0,kind=host,source=/usr/share/keelson/postgres-pitr/pitr.sh,readOnly=true",
  "--mount=volume=v0,target=/data",
  "--secret=shop.key,type=env,target=KEY",
  "--secret=sent",
  "--caps-add=CAP_CHOWN,ipc_lock",
  "--sysctl=net.core.somaxconn=1024",
  "--hosts-entry=10.0.0.1=db",
  "-- serve --privileged 50%% $$HOME",
])("allows the arguments %s", (args) => {
  expect(explain(withArguments(args))).toBeUndefined();
});

it.for([
  "--user",
  "--insecure-options=all",
  "--constructor=x",
  "--volume=v0,kind=host,source=/usr/share/keelson/postgres-pitr/pitr.sh",
  "--net=host",
  "--port=22-tcp:22",
  "--port=22-tcp:[::8080]:22",
  "--volume=v0,kind=tmpfs,dev",
  "--volume=v0,kind=tmpfs,suid",
  "--volume=v0,kind=host,source=/etc",
  "--volume=v0,kind=other",
  `--volume=v0,kind=host,source=${SENT}/site`,
  `--volume=v0,kind=host,source=${SENT}/app.conf`,
  `--volume=v0,kind=host,source=${SENT}/command`,
  `--volume=v0,kind=host,source=${SENT}/site/unlisted,readOnly=true`,
  `--volume=v0,kind=host,source=${SENT}/../..,readOnly=true`,
  "--secret=blog.key",
  "--secret=shop.key,source=blog.key",
  "--caps-add=CHOWN,SYS_ADMIN",
  "--sysctl=kernel.panic=1",
])("refuses the flag %s, and names it", (flag) => {
  expect(explain(withArguments(flag))).toBe(flag);
});

it.for([
  ["StateDirectory=rkt/projects/.pins/shop.web", undefined],
  ["StateDirectory=rkt/projects/.pins/blog.web", "StateDirectory= in [Service]"],
  ["MemoryMax=1G", undefined],
  ["CPUWeight=101", "more than the usual share of the CPU (lower cpu_shares)"],
  ["[Unit]\nRequiresMountsFor=/var/lib/rkt/volumes/a /srv", 'the path "/srv" of the machine'],
  [
    `ExecStart=/usr/lib/rkt/rt-attach serve %N ${"0".repeat(64)} /usr/lib/rkt/rt-exec /var/lib/rkt/pods/named/%N web`,
    undefined,
  ],
  [`ExecStart=/usr/lib/rkt/rt-attach serve %N ${"0".repeat(64)} /bin/sh`, "ExecStart= in [Service]"],
  ["[Unit]\nRequiresMountsFor=/var/lib/rkt/../../../srv", 'the path "/var/lib/rkt/../../../srv" of the machine'],
  ["PrivateNetwork=no", "PrivateNetwork= in [Service]"],
  ["[Socket]\nListenStream=22", "ListenStream= in [Socket]"],
])("checks the line %s", ([line, problem]) => {
  expect(explain(`${ISOLATION}${line}\n`)).toBe(problem);
});

it.for([
  [`/usr/bin/env RKT_FLAGS=--timezone=UTC ${PREPARE} ${NETWORK} web:1`, undefined],
  [`/usr/bin/env LD_PRELOAD=/own/x ${PREPARE} ${NETWORK} web:1`, "a command on the machine"],
  ["/usr/bin/env", "a command on the machine"],
  ['/bin/sh "unfinished', "a command on the machine"],
  [`${PREPARE} ${NETWORK} 'web:1'`, "a command on the machine"],
  [`${PREPARE} ${NETWORK} other:1`, "another image than the one that it declares"],
  [`${PREPARE} web:1`, "a container outside the network of its project"],
  ["/usr/lib/rkt/rt-net add /var/lib/rkt/pods/named/%N", undefined],
  [`/bin/chown 1:1 ${SENT}/app.conf`, undefined],
  [`/bin/chmod 600 ${SENT}/app.conf`, undefined],
  [`/bin/chmod 4755 ${SENT}/app.conf`, "a command on the machine"],
  ["/bin/chown 1:1 /etc/passwd", "a command on the machine"],
  ["/usr/lib/rkt/rt-create directory /own 1:1", undefined],
  ["/usr/lib/rkt/rt-create volume /own 0:0", undefined],
  ["/usr/lib/rkt/rt-create existing /own", undefined],
  ["/usr/lib/rkt/rt-create existing /own /etc", "the path /own /etc of the machine"],
  [`/usr/lib/rkt/rt-create file /own 1:1 644 ${SENT}/app.conf`, undefined],
  [`/usr/lib/rkt/rt-create file /etc/new 1:1 644 ${SENT}/app.conf`, "the path /etc/new of the machine"],
  ...[`4755 ${SENT}/app.conf`, "644 /etc/shadow", "644", `644 ${SENT}/app.conf more`].map((rest) => [
    `/usr/lib/rkt/rt-create file /own 1:1 ${rest}`,
    "a writable copy of a directory (add :ro, or use a named volume)",
  ]),
  ["/usr/lib/rkt/rt-create directory /etc/new 1:1", "the path /etc/new of the machine"],
  [
    `/usr/lib/rkt/rt-create directory /own 1:1 ${SENT}/site`,
    "a writable copy of a directory (add :ro, or use a named volume)",
  ],
])("checks the command %s", ([command, problem]) => {
  expect(explain(`${ISOLATION}ExecStartPre=${command}\n`)).toBe(problem);
});

it.for([
  ['FLEET_WORD_1="hello"\n', undefined],
  ['FLEET_WORD_1="---"\n', "a command with ---, a specifier or a variable of the machine"],
  ['FLEET_WORD_1="hello"\nLD_PRELOAD="/own/x"\n', "EnvironmentFile= in [Service]"],
])("checks the variables %j", ([variables, problem]) => {
  expect(explain(`${withArguments(`-- \${FLEET_WORD_1}`)}EnvironmentFile=${SENT}/command\n`, variables)).toBe(problem);
});

it("refuses a container that would share the machine's network", () => {
  expect(explain(ISOLATION.replace("PrivateNetwork=yes\n", ""))).toBe("a container without PrivateNetwork=");
});

it.for([
  [`${PREPARE} --net=none web:1`, undefined],
  [`${PREPARE} ${NETWORK} web:1 -- --net=none`, "a container without PrivateNetwork="],
  [`${PREPARE} --net=none web:1\nExecStartPre=${PREPARE} ${NETWORK} web:1`, "a container without PrivateNetwork="],
  [
    `${PREPARE} --net=none web:1\nExecStartPre=/usr/lib/rkt/rt-net add /var/lib/rkt/pods/named/%N`,
    "a container without PrivateNetwork=",
  ],
])("needs PrivateNetwork= only for a container with a network: %s", ([command, problem]) => {
  expect(explain(`${ISOLATION.replace("PrivateNetwork=yes\n", "")}ExecStartPre=${command}\n`)).toBe(problem);
});

it("refuses a carriage return in a comment, after which systemd would find another setting", () => {
  const value = "a \\\n#\rb\rWants=evil.service\nc";
  const container = { project: "shop", image: "web:1", files: [], secrets: [] };
  const rights = { isOwnDirectory: () => false, mayPublish: () => false };
  expect(explainUnit([{ section: "Unit", name: "Description", value }], { ...container, ...rights }, String)).toBe(
    "a line break in Description=",
  );
});
