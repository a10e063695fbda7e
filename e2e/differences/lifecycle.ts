// When containers start, end and restart.
import type { Comparison } from "./comparison.ts";

/** A service that stays, and shows what the others have written to /data. */
const VIEWER = `view: { image: box, init: true, command: sleep 3600, volumes: [data:/data], healthcheck: { test: "true", interval: 1s } }`;
const withViewer = (services: string) => `volumes: { data: }\nservices:\n  ${VIEWER}\n${services}`;
/** Counts its starts in its own files, and fails when /crash appears. */
const CRASHER = `image: box
    init: true
    command: sh -c 'echo >>/starts; until rm /crash 2>/dev/null; do sleep 0.2; done; exit 1'
    healthcheck: { test: "true", interval: 1s }`;
const awaitStarts = (count: number) => `eventually 'inside web "wc -l </starts" | grep -x ${count}'`;
/** Nothing shows that a container will not start again. A restart would come after a second. */
const SETTLE = "sleep 4";

export const LIFECYCLE: readonly Comparison[] = [
  {
    name: "task",
    isQuick: true,
    compose: withViewer(`  base: { image: box, command: sh -c 'echo once >>/data/a', volumes: [data:/data] }
  checked: { image: box, command: sh -c 'echo once >>/data/b', volumes: [data:/data], healthcheck: { test: "false" }, ports: ["18301:80"] }`),
    script: `up; eventually 'inside view "test -s /data/a -a -s /data/b"'; ${SETTLE}; inside view 'cat /data/a /data/b'`,
    prints: "once\nonce",
  },
  {
    name: "long-task",
    compose: withViewer(`  seed: { build: ., volumes: [data:/data] }`),
    files: {
      Dockerfile: `FROM box\nCMD ["sh", "-c", "echo row >>/data/rows; until [ -e /data/go ]; do sleep 0.2; done; touch /data/done"]\n`,
    },
    script: `up; inside view 'touch /data/go'; eventually 'inside view "test -e /data/done"'; ${SETTLE}; inside view 'cat /data/rows'`,
    prints: "row",
  },
  {
    name: "task-again",
    compose: withViewer(`  seed: { image: box, command: sh -c 'echo >>/data/rows', volumes: [data:/data] }`),
    script: `up; ${SETTLE}; up; ${SETTLE}; inside view 'wc -l </data/rows'; restart seed; ${SETTLE}; inside view 'wc -l </data/rows'`,
    prints: "2\n3",
    difference: {
      subject: "A repeated deploy of a task that has completed",
      prints: "1\n2",
      underDocker: "The task runs again.",
      underKeelson:
        "It runs again only if it has changed, or with `fleetctl restart`, so that a deploy is safe to repeat.",
    },
  },
  {
    name: "failed-start",
    compose: withViewer(`  app: { image: box, command: sh -c 'echo run >>/data/runs; exit 3', volumes: [data:/data] }`),
    script: `try_up && echo succeeds || grep -o 'exited with status 3' "$log"; ${SETTLE}; inside view 'cat /data/runs'`,
    prints: "succeeds\nrun",
    difference: {
      subject: "A container that fails at its start",
      prints: "exited with status 3\nrun",
      underDocker: "`up --detach` succeeds, and the container stays stopped.",
      underKeelson: "The deploy fails and prints the container's log, like `up --wait`.",
    },
  },
  {
    name: "restart-limits",
    compose:
      withViewer(`  never: { image: box, restart: "no", volumes: [data:/data], command: &fail "sh -c 'echo >>/data/$$N; until [ -e /data/go ]; do sleep 0.2; done; exit 1'", environment: [N=never] }
  twice: { image: box, restart: "on-failure:2", volumes: [data:/data], command: *fail, environment: [N=twice] }
  always: { image: box, restart: always, volumes: [data:/data], command: "sh -c 'echo >>/data/always; until [ -e /data/go ]; do sleep 0.2; done; sleep 1'" }`),
    script: `up; inside view 'touch /data/go'
eventually 'inside view "test \\$(wc -l </data/twice) -ge 3 -a \\$(wc -l </data/always) -ge 3"'
${SETTLE}; inside view 'wc -l </data/never; wc -l </data/twice'`,
    prints: "1\n3",
  },
  {
    name: "crash-without-policy",
    compose: withViewer(`  web:
    image: box
    init: true
    volumes: [data:/data]
    command: sh -c 'echo >>/data/starts; until rm /data/crash 2>/dev/null; do sleep 0.2; done; exit 1'`),
    script: `up; inside view 'touch /data/crash'
for i in $(seq 30); do [ "$(inside view 'wc -l </data/starts')" = 1 ] || break; sleep 0.5; done; inside view 'wc -l </data/starts'`,
    prints: "1",
    difference: {
      subject: "A service without `restart` that crashes after it was ready",
      prints: "2",
      underDocker: "It stays stopped.",
      underKeelson:
        '[It is restarted](compose.md#restart), because it is probably a server. Write `restart: "no"` to prevent that.',
    },
  },
  {
    name: "kept-files",
    isQuick: true,
    compose: `services:\n  web:\n    ${CRASHER}\n    restart: always\n    environment: [VERSION]`,
    script: `export VERSION=1; up; inside web 'touch /crash'; ${awaitStarts(2)}
restart web; ${awaitStarts(3)}
VERSION=2; up; ${awaitStarts(1)}
inside web 'echo >>/starts'; down; up; ${awaitStarts(1)}`,
    prints: "2\n3\n1\n1",
  },
  {
    name: "initializing",
    compose: `services:
  db:
    build: .
    init: true
    command: sh -c 'sleep 4; exec httpd -f -h /etc'
    healthcheck: { test: "true", interval: 10s }
  web:
    image: box
    init: true
    command: sh -c 'wget -qO /answer http://db/hostname && exec sleep 3600'
    depends_on: { db: { condition: service_healthy } }`,
    files: { Dockerfile: "FROM box\nEXPOSE 80\n" },
    script: `up; eventually 'inside web "ls /answer"'`,
    prints: "/answer",
  },
  {
    name: "hooks",
    needsNewestCompose: true,
    compose: withViewer(`  web:
    image: box
    init: true
    healthcheck: { test: test -s /data/log, interval: 1s }
    restart: always
    user: "5"
    working_dir: /etc
    environment: [A=service, B=service]
    volumes: [data:/data]
    command: sh -c 'echo >>/tmp/starts; until rm /tmp/crash 2>/dev/null; do sleep 0.2; done; exit 1'
    post_start:
      - { command: "sh -c 'echo start $$(id -u) $$PWD $$A $$B >>/data/log; chmod 666 /data/log'", user: root, working_dir: /bin, environment: [B=hook] }
      - { command: "sh -c 'test 0x$$(sed -n s/^CapEff:.//p /proc/self/status) != 0x$$(sed -n s/^CapBnd:.//p /proc/1/status) && echo privileged >>/data/log'", user: root, privileged: true }
    pre_stop:
      - command: sh -c 'echo stop $$(id -u) $$PWD $$B >>/data/log'`),
    script: `up; inside web 'touch /tmp/crash'; eventually 'inside web "wc -l </tmp/starts" | grep -qx 2'; restart web; inside view 'cat /data/log'`,
    prints: "start 0 /bin service hook\nprivileged\nstop 5 /etc service\nstart 0 /bin service hook\nprivileged",
  },
  {
    name: "failed-hook",
    needsNewestCompose: true,
    compose:
      "services: { web: { image: box, command: sleep 3600, post_start: [command: sh -c 'echo broken; exit 4'] } }",
    script: `try_up || grep -o 'status 4' "$log" | uniq`,
    prints: "status 4",
  },
  {
    name: "failed-pre-stop",
    needsNewestCompose: true,
    compose: withViewer(`  web:
    image: box
    init: true
    command: sleep 3600
    volumes: [data:/data]
    pre_stop: [command: test -e /data/may-stop]`),
    script: `up; restart web && echo restarts || echo fails; inside view 'touch /data/may-stop'`,
    prints: "fails",
    difference: {
      subject: "A `pre_stop` that fails",
      prints: "restarts",
      underDocker: "The command fails, and the container keeps running.",
      underKeelson: "The failure is logged, and the container stops, because a reboot or a move cannot wait for it.",
    },
  },
  {
    name: "pre-start",
    needsNewestCompose: true,
    compose: `volumes: { data: }
services:
  web:
    image: box
    init: true
    command: sh -c 'echo web $$VERSION >>/data/log; sleep 3600'
    environment: [VERSION]
    volumes: [data:/data]
    healthcheck: { test: grep "web $$VERSION" /data/log, interval: 1s }
    pre_start:
      - command: sh -c 'echo first $$VERSION >>/data/log'
      - { image: box, command: sh -c 'echo second >>/data/log' }`,
    script: `export VERSION=1; up; up; eventually 'inside web "grep -q web /data/log"'
VERSION=2; up; eventually 'inside web "grep -q web.2 /data/log"'; inside web 'cat /data/log'`,
    prints: "first 1\nsecond\nweb 1\nfirst 2\nsecond\nweb 2",
  },
  {
    name: "pre-start-anonymous",
    needsNewestCompose: true,
    compose:
      "services: { web: { image: box, init: true, command: sleep 3600, volumes: [/cache], pre_start: [command: touch /cache/a] } }",
    script: "up; inside web 'ls /cache'",
    prints: "a",
    difference: {
      subject: "`pre_start` in a service with an anonymous volume",
      refusal: /anonymous volume/,
      remedy: "Give the volume a name.",
    },
  },
  {
    name: "hook-of-job",
    needsNewestCompose: true,
    compose: `services:
  task:
    image: box
    # The task ends only after its hook, which would otherwise be killed.
    command: "sh -c 'until [ -s /hook ] && [ ! -e /proc/$$(cat /hook) ]; do sleep 0.2; done'"
    post_start: [{ command: "sh -c 'echo $$$$ >/hook'" }]
  web: { image: box, init: true, command: sleep 3600, depends_on: { task: { condition: service_completed_successfully } } }`,
    script: "up; echo started",
    prints: "started",
    difference: {
      subject: "`post_start` or `pre_stop` in a [job](compose.md#jobs-and-restarts)",
      refusal: /cannot be used in a job/,
      remedy: "Add the hook to the job's command.",
    },
  },
];
