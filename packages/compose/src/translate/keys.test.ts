import { expect, it } from "vitest";
import { formatServices, translateProject } from "../index.ts";
import { load, translate, web } from "../testing.ts";

/** The keys of the service, the expected text, and what follows the service in the file. */
type Case = [keys: string, expected: string, rest?: string];

const FILES = { "data/": "", "a.conf": "" };
const DB = "  db: {image: db}";
const constrain = (text: string) => `deploy: {placement: {constraints: [${text}]}}`;
const volume = (definition: string, expected: string): Case => [
  "volumes: [v:/v]",
  expected,
  `volumes: {v: {${definition}}}`,
];
const secret = (definition: string, expected: string): Case => [
  "secrets: [s]",
  expected,
  `secrets: {s: {${definition}}}`,
];

it.each<Case>([
  ["read_only: true", "PodmanArgs=--read-only=true"],
  ["security_opt: [no-new-privileges]", "PodmanArgs=--security-opt=no-new-privileges"],
  ["pull_policy: never", "Pull=never"],
  ["pull_policy: if_not_present", "Pull=missing"],
  ["pull_policy: always", "Image=web\n[X-Fleet]"],
  ["stop_grace_period: 1m500ms", "StopTimeout=61"],
  ["sysctls: [net.a=1]", "Sysctl=net.a=1"],
  ["ulimits: {nproc: 5, nofile: {soft: 1, hard: 2}}", "Ulimit=nproc=5\nUlimit=nofile=1:2"],
  ["devices: [{source: /dev/a, target: /dev/b}]", "AddDevice=/dev/a:/dev/b"],
  ['hostname: "{{.Node.Hostname}}-{{.Task.ID}}"', "HostName=%H-{{.Task.ID}}"],
  [String.raw`entrypoint: init "a b" c\ d`, 'Entrypoint=["init"]\nExec="a b" "c d"'],
  ['entrypoint: [""]\ncommand: [run]', 'Entrypoint=["run"]'],
  ["healthcheck: {disable: true}", "HealthCmd=none"],
  ["healthcheck: {test: [CMD, up], interval: 2s, retries: 0}", 'HealthInterval=2000ms\nHealthCmd=["CMD","up"]'],
  ["healthcheck: {test: up, interval: 10s, retries: 2, start_period: 1m}", "TimeoutStartSec=380"],
  ["deploy: {mode: global}\nports: [80:80]", "PublishPort=80:80/tcp"],
  ["deploy: {mode: replicated-job}\nrestart: always", "Type=oneshot\nRestart=on-failure"],
  ["restart: no", "Restart=no\nRemainAfterExit=yes"],
  ["logging: {driver: none}", "LogDriver=none"],
  ["deploy: {restart_policy: {delay: 2s}}", "RestartSec=2000ms"],
  ["deploy: {endpoint_mode: vip, update_config: {order: stop-first, failure_action: rollback}}", "Surge=false"],
  ["x-fleet: {Replicas: 2}\nscale: 3", "Replicas=2\nAlias=shop_web"],
  [constrain("node.hostname == m1"), "MachineID=id1"],
  [constrain("node.id == abc"), "MachineID=abc"],
  ["cpu_quota: 50000", "PodmanArgs=--cpus=0.5"],
  ["mem_limit: 1k", "Reserve=memory=0 cpu=0"],
  ["ports: [53:53/udp]", "PublishPort=53:53/udp"],
  ["ports: ['[::1]:90-91:80-81']", "PublishPort=[::1]:90-91:80-81/tcp"],
  ["ports: [443:443, 80:80]", "Port=80"],
  ["expose: [3000]\nx-fleet: {Host: a.example}", "Port=3000/http"],
  ["networks: {default: {aliases: [Front]}}", "Alias=front"],
  ["links: [db:store]", "After=db.service", DB],
  ["depends_on: {gone: {required: false}, db: }", "[Unit]\nAfter=db.service\n[Container]", DB],
  ["extra_hosts: {a: 192.0.2.1}", "AddHost=a:192.0.2.1"],
  ["extra_hosts: [a=192.0.2.1]", "AddHost=a:192.0.2.1"],
  ["dns: 192.0.2.1\ndns_search: example", "DNS=192.0.2.1\nDNSSearch=example"],
  ["volumes: [/cache]", "Volume=shop_web.cache.%i:/cache:rw"],
  ["volumes: [/etc/localtime:/etc/localtime:ro]", "Timezone=local"],
  ["volumes: [~/a:/a:rshared]", "Volume=/root/a:/a:rw,rshared"],
  ["volumes: [../up:/a]", "Volume=/var/lib/rkt/projects/shop/_parent/up:/a:rw"],
  ["volumes: [{type: tmpfs, target: /t, tmpfs: {size: 1m, mode: 0700}}]", "Tmpfs=/t:size=1m,mode=700"],
  ["volumes: [{type: tmpfs, target: /t, tmpfs: {mode: '1777'}}]", "Tmpfs=/t:mode=1777"],
  volume("driver: local, driver_opts: {o: bind, device: /srv}", "Volume=/srv:/v:rw"),
  volume("driver_opts: {type: nfs, device: 'nas:/v'}", "Volume=shop_v.volume:/v:rw"),
  secret("file: a.conf", "Secret=_secret.s,target=/run/secrets/s,uid=0,gid=0,mode=0444"),
  secret("external: {name: token}", "Secret=token,target=/run/secrets/s,uid=0,gid=0,mode=0444"),
  [
    "configs: [{source: c, mode: 0400}]",
    "Secret=_config.c,target=/c,uid=0,gid=0,mode=400",
    "configs: {c: {content: x}}",
  ],
])("translates %j to %j", (keys, lines, rest = "") => {
  const { units, errors } = translate(web(keys) + rest, FILES);
  expect(errors).toEqual([]);
  expect(`\n${units[0]}`).toContain(`\n${lines}\n`);
});

it.each<Case>([
  ["user: $NONE", "NONE is not set"],
  ["command: a && b", "ends at &"],
  ["command: []", "the command of the image runs"],
  ["healthcheck: {start_interval: 1s}", "no effect without test"],
  ["healthcheck: {test: up}\nx-fleet: {Schedule: daily}", "no effect in a job"],
  [constrain("node.role == manager"), "no effect with node.role"],
  ["deploy: {placement: {preferences: [spread: node.id]}}", "spread over one label"],
  ["ports: [80]", "write 80:80"],
  ["ports: [81-82:80/udp]", "only 81 is used"],
  ["volumes: [./gone:/a:ro]", "gets an empty directory"],
  ["volumes: [/srv/a.conf:/a]", "needs /srv/a.conf on the machine"],
  ["volumes: [/etc/timezone:/a]", "set the variable TZ"],
  ["volumes: [/srv:/a:cached]", "the option cached"],
  ["environment: {A: '{{.Task.ID}}'}", "template of Swarm"],
  ["environment: {a b: 1}", "the name of a variable"],
  ["environment: {a/b: 1}", "without encryption"],
])("accepts %j with the warning %j", (keys, message, rest = "") => {
  expect(translate(web(keys) + rest, FILES)).toMatchObject({
    errors: [],
    warnings: [expect.stringContaining(message)],
  });
});

it.each<Case>([
  ["image: again", "already defined in line 3"],
  ["unheard_of: 1", "check its indentation, or remove it"],
  ["init: maybe", "must be true or false"],
  ["hostname: [a]", "must be a text"],
  ["cap_add: {a: b}", "must be a list"],
  ["healthcheck: up", "must be a mapping"],
  ["stop_grace_period: long", "must be a duration"],
  ["mem_limit: lots", "must be a size"],
  ["extends: gone", "is not defined"],
  ["command: a 'b", "quote without an end"],
  ["entrypoint: []", "command must name the program"],
  ["pid: service:db", "another container"],
  ["runtime: nvidia", "is not supported"],
  ["healthcheck: {test: [up]}", "must begin with CMD"],
  ["x-fleet: {Project: a}", "use name: or -p"],
  [constrain("node.hostname == m9"), "fleetctl list-machines"],
  [constrain("node.labels.a != b"), "give machines metadata"],
  [constrain("nonsense"), "give machines metadata"],
  ["ports: [http]", "is a variable empty?"],
  ["links: [gone]", "is not defined"],
  ["volumes: [':/a']", "is not SOURCE:TARGET"],
  ["volumes: [{source: a}]", "needs a target"],
  ["volumes: [{type: npipe, target: /a}]", "use bind, volume or tmpfs"],
  ["volumes: [v:/v]", "must define"],
  volume("name: a b", "needs a name"),
  volume("driver_opts: {type: ext4, device: /dev/vdb}", "is not a network file system"),
  volume("driver_opts: {type: overlay, device: overlay}", "is not a network file system"),
  volume("driver_opts: {device: /dev/vdb}", "is not a network file system"),
  volume('driver_opts: {device: "a\\nb"}', "line break"),
  secret("environment: NONE", "which is not set"),
  secret("name: a", "needs file, environment, content or external"),
])("refuses %j with the error %j", (keys, message, rest = "") => {
  expect(translate(web(keys) + rest, FILES).errors).toEqual([expect.stringContaining(message)]);
});

it("gives each assignment the position in the file that set it", () => {
  const others = { "prod.yaml": "services: {web: {user: bob}}" };
  const [service] = translateProject(
    load(web("user: ann"), others, { paths: ["compose.yaml", "prod.yaml"] }),
    new Map(),
  );
  expect(service?.assignments.slice(0, 2)).toEqual([
    { section: "Container", name: "Image", value: "web", file: "compose.yaml", line: 3 },
    { section: "Container", name: "User", value: "bob", file: "prod.yaml", line: 1 },
  ]);
});

it("prints a shared .volume file once", () => {
  const volumes = "volumes: {v: {driver_opts: {type: nfs, o: addr=files, device: ':/v'}}}";
  const text = formatServices(
    translateProject(load(`${web("volumes: [v:/v]")}  db: {extends: web}\n${volumes}`), new Map()),
  );
  expect(text.match(/^(?:# |Device).*/gm)).toEqual([
    "# shop_v.volume",
    "Device=files:/v",
    "# web.container",
    "# db.container",
  ]);
});
