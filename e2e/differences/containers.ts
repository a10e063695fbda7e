// What a process finds in its container.
import type { Comparison } from "./comparison.ts";

const idle = (keys: string) =>
  `{ image: box, init: true, command: sleep 3600, healthcheck: { test: "true", interval: 1s }, ${keys} }`;
const refused = (name: string, keys: string, subject: string, refusal: RegExp, remedy: string): Comparison => ({
  name,
  compose: `services: { web: ${idle(keys)} }`,
  script: "up; echo started",
  prints: "started",
  difference: { subject, refusal, remedy },
});

export const CONTAINERS: readonly Comparison[] = [
  {
    name: "process",
    isQuick: true,
    compose: `services:
  web: ${idle(`user: "5:6", group_add: ["7"], cap_add: [NET_ADMIN], read_only: true, tmpfs: [/a, "/b:exec"]`)}`,
    script: `up; inside web 'grep -E "^(Groups|CapEff|CapAmb)" /proc/1/status | tr -s "\\t " " " | sed "s/ $//"; ls /.dockerenv
for d in /a /b /tmp; do cp /bin/true $d 2>/dev/null && { $d/true 2>/dev/null && echo runs || echo noexec; } || echo read-only; done'`,
    prints: "Groups: 6 7\nCapEff: 0000000000000000\nCapAmb: 0000000000000000\n/.dockerenv\nnoexec\nruns\nread-only",
  },
  {
    name: "terminals",
    compose: `services:
  shell: { image: box, command: sh, tty: true, stop_signal: SIGKILL, environment: [A=1] }
  reader: { image: box, command: cat, stdin_open: true, init: true }
  writer: { image: box, init: true, tty: true, command: "sh -c 'test -t 0 -a -t 1 && echo $$TERM; sleep 3600'" }`,
    script: `up; inside shell 'readlink /proc/1/fd/0'; inside reader 'pidof cat >/dev/null && echo waits'; eventually 'logs writer | grep -o xterm'`,
    prints: "/dev/pts/0\nwaits\nxterm",
  },
  {
    name: "no-log",
    compose: `services: { web: { image: box, init: true, command: "sh -c 'echo private; touch /said; sleep 3600'", logging: { driver: none } } }`,
    script: `up; eventually 'inside web "ls /said"'; logs web | grep -c private || :`,
    prints: "/said\n0",
  },
  {
    name: "error-stream",
    compose: `services: { web: { image: box, init: true, command: "sh -c 'echo out; echo err >&2; sleep 3600'" } }`,
    script: `up; eventually 'logs web | grep -qx err'
if [ -n "$($compose ps --quiet)" ]; then docker logs "$($compose ps --quiet)" 2>/dev/null; else logs web; fi`,
    prints: "out",
    difference: {
      subject: "Standard error of a service",
      prints: "out\nerr",
      underDocker: "`docker logs` keeps it apart from standard output.",
      underKeelson: "The journal has both as one stream, which keeps the lines in their order.",
    },
  },
  {
    name: "default-capabilities",
    compose: `services: { web: ${idle("user: root")} }`,
    script: "up; inside web 'mknod /null c 1 3 2>/dev/null && echo allowed || echo denied'",
    prints: "allowed",
    difference: {
      subject: "The capabilities `NET_RAW`, `MKNOD` and `AUDIT_WRITE`",
      prints: "denied",
      underDocker: "A container has them by default.",
      underKeelson: "It needs [`cap_add`](compose.md#cap_add), because with `NET_RAW` it could forge its address.",
    },
  },
  {
    // Entrypoints do this with the variable PUID. It would fail in a user namespace, which is one reason why services have none by default.
    name: "large-user-id",
    compose: `services: { web: ${idle("volumes: [data:/data]")} }\nvolumes: { data: }`,
    script: `up; inside web 'chown 100000 /data; echo big:x:100000:0::/:/bin/sh >>/etc/passwd; su big -c "touch /data/a"; stat -c %u /data/a'`,
    prints: "100000",
  },
  {
    name: "shared-processes",
    compose: `services: { db: ${idle("user: root")}, web: { image: box, command: sleep 3600, stop_signal: SIGKILL, pid: "service:db" } }`,
    script: "up; echo started",
    prints: "started",
    difference: {
      subject: "`pid` or `ipc` that names another service",
      refusal: /pid cannot be that of another container/,
      remedy: "Remove the key, or run both programs in one container.",
    },
  },
  refused("host-uts", "uts: host", "`uts`", /uts is not supported/, "Set `hostname` instead."),
  {
    ...refused(
      "label-file",
      "label_file: web.labels, labels: [traefik.enable=false]",
      "`label_file` in a service that also has labels for Traefik",
      /label_file is not read/,
      "Move the labels into `labels`.",
    ),
    files: { "web.labels": "a=b\n" },
    needsNewestCompose: true,
  },
];
