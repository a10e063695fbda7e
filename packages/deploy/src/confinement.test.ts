// The cluster checks the units that a project's credential sends. These tests give it the units that fleetctl really writes.
import { explainUnit } from "@keelson/services/definition";
import { expect, it } from "vitest";
import { defineService } from "./testing.ts";

async function explain(files: Readonly<Record<string, string>>): Promise<string | undefined> {
  const { options, image, runtime } = await defineService({ ...files, "a.conf": "text" });
  const container = {
    project: "shop",
    image,
    files: runtime.files.flatMap(({ entries }) => entries),
    secrets: runtime.secrets,
    isOwnDirectory: (path: string) => path.startsWith("/var/lib/rkt/volumes/shop_"),
    mayPublish: (port: number) => port >= 1_024,
  };
  return explainUnit(options, container, (data) => Buffer.from(data, "base64").toString());
}

const explainCompose = (keys: string) =>
  explain({
    "compose.yaml": `services: { web: { image: docker.io/library/web:1, ${keys} } }\nvolumes: { data: {}, other: { name: blog_data } }\nsecrets: { s: { external: true }, t: { content: x } }`,
  });

it.each([
  "command: [sh, -c, 'echo $$HOME 100%'], entrypoint: /init, user: '1000:1000', working_dir: /app",
  "environment: { A: b }, secrets: [s, t]",
  "volumes: [data:/data, /anonymous], tmpfs: /tmp, shm_size: 1g, read_only: true, init: true",
  "healthcheck: { test: curl localhost, interval: 5s, timeout: 1s, retries: 3, start_period: 9s }",
  "ports: ['5353:53/udp'], hostname: a, container_name: b, extra_hosts: ['c:10.0.0.1'], dns: 10.0.0.2",
  "cap_drop: [ALL], cap_add: [CHOWN], security_opt: [no-new-privileges], ulimits: { nofile: 1000 }, sysctls: [net.core.somaxconn=1024]",
  "mem_limit: 1g, mem_reservation: 100m, cpus: 0.5, pids_limit: 100, stop_signal: SIGINT, stop_grace_period: 1m, restart: on-failure",
  "cpu_shares: 1024",
  "userns_mode: auto, volumes: [data:/data]",
  "deploy: { mode: replicated-job }",
  "network_mode: bridge",
  "post_start: [{ command: a, user: root }], pre_stop: [command: b], tty: true, logging: { driver: none }, restart: 'no'",
])("allows %s", async (keys) => {
  expect(await explainCompose(keys)).toBeUndefined();
});

it.each([
  "privileged: true",
  "post_start: [{ command: a, privileged: true }]",
  "pre_stop: [{ command: a, privileged: true }]",
  "cap_add: [SYS_ADMIN]",
  "cap_add: [ALL]",
  "devices: [/dev/sda]",
  "pid: host",
  "ipc: host",
  "network_mode: host",
  "security_opt: ['seccomp:unconfined']",
  "security_opt: ['apparmor:unconfined']",
  "oom_score_adj: -1000",
  "volumes: ['/etc:/host:ro']",
  "volumes: ['../../other:/x']",
  "volumes: [other:/data]",
  "ports: ['22:22/udp']",
])("refuses %s", async (keys) => {
  expect(await explainCompose(keys)).toBeDefined();
});

it.each([
  ["cpu_shares: 100000", "cpu_shares"],
  ["cpuset: '0'", "cpuset"],
  ["oom_score_adj: -1000", "oom_score_adj"],
  ["volumes: ['/srv/data:/data']", '"/srv/data"'],
  ["devices: [/dev/sda]", "device"],
])("refuses %s in the words of the file", async (keys, words) => {
  expect(await explainCompose(keys)).toContain(words);
});

it.each([
  "ExecStartPre=/bin/touch /x",
  "ExecStartPost=/bin/true",
  "Environment=LD_PRELOAD=/x",
  "StandardOutput=file:/etc/passwd",
  "LaterKey=1",
])("refuses %s in [Service]", async (line) => {
  const unit = "[Container]\nImage=docker.io/library/web:1\n[X-Fleet]\nProject=shop\n[Service]\n";
  expect(await explain({ "web.container": unit })).toBeUndefined();
  expect(await explain({ "web.container": unit + line })).toBeDefined();
});
