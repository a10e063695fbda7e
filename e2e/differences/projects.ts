// How a project's files are read, and how its images are built.
import type { Comparison } from "./comparison.ts";

export const PROJECTS: readonly Comparison[] = [
  {
    name: "variables",
    isQuick: true,
    compose: `services:
  web:
    image: box
    init: true
    command: sleep 3600
    env_file: web.env
    environment: { LINES: "a\\nb", PRICE: $$5, EMPTY: "", PLACE: "\${PLACE:-nowhere}", BOTH: file }`,
    files: { ".env": "PLACE='Zürich #1'\n", "web.env": 'BOTH=env\r\nQUOTED="a \\"b\\""\r\n' },
    script: `up; inside web 'printf "[%s]" "$LINES" "$PRICE" "\${EMPTY-unset}" "$PLACE" "$BOTH" "$QUOTED"'`,
    prints: '[a\nb][$5][][Zürich #1][file][a "b"]',
  },
  {
    name: "no-other-variables",
    compose: "services: { web: { image: box, init: true, command: sleep 3600 } }",
    script: "up; inside web 'env | cut -d= -f1 | sort | xargs'",
    prints: "HOME HOSTNAME PATH PWD SHLVL",
  },
  {
    name: "unset-variable",
    compose: "services: { web: { build: ., init: true, command: sleep 3600, environment: [DEBUG] } }",
    files: { Dockerfile: "FROM box\nENV DEBUG=1 KEPT=1\n" },
    script: `up; inside web 'echo \${DEBUG-unset} $KEPT'`,
    prints: "unset 1",
  },
  {
    name: "no-replicas",
    compose: `services:
  web: { image: box, init: true, command: sleep 3600 }
  admin: { image: box, init: true, command: sleep 3600, deploy: { replicas: 0 } }`,
    script: "up; inside web 'nslookup -type=a admin >/dev/null && echo known || echo unknown'",
    prints: "unknown",
  },
  {
    name: "name-of-sidecar",
    compose: `services:
  vpn: { image: box, init: true, command: sleep 3600 }
  app: { image: box, init: true, command: sleep 3600, network_mode: "service:vpn" }`,
    script: "up; inside app 'grep -qw app /etc/hosts || nslookup -type=a app >/dev/null && echo known || echo unknown'",
    prints: "unknown",
    difference: {
      subject: "The own name of a service with `network_mode: service:NAME`",
      prints: "known",
      underDocker: "It does not resolve.",
      underKeelson: "It resolves in that container, like the own name of every other service.",
    },
  },
  {
    name: "ended-name",
    compose: `services:
  web: { image: box, init: true, command: sleep 3600 }
  task: { image: box, command: echo done }`,
    script: `up; eventually 'logs task | grep -x done'; eventually "inside web '! nslookup -type=a task >/dev/null'"; inside web 'nslookup -type=a web | grep -c ^Name'`,
    prints: "done\n1",
  },
  {
    name: "default-bridge",
    compose: `services:
  db: { image: box, init: true, command: httpd -f -h /www, expose: [80], network_mode: bridge }
  web: { image: box, init: true, command: sleep 3600, network_mode: bridge, links: [db] }`,
    script: `up; eventually "inside web 'wget -qO- db'"; inside web 'echo \${DB_PORT_80_TCP_PORT:-none}'`,
    prints: "hello\n80",
    difference: {
      subject: "`network_mode: bridge`",
      prints: "hello\nnone",
      underDocker:
        "The container joins Docker's default bridge, where only `links` give it names, and variables such as `DB_PORT`.",
      underKeelson:
        "It joins a network with the project's other such services, and knows their names. `links` set no variables, and the deploy warns you.",
    },
  },
  {
    name: "hook-output",
    needsNewestCompose: true,
    compose: `services:
  web:
    image: box
    init: true
    command: "sh -c 'until [ -s /hook ] && [ ! -e /proc/$$(cat /hook) ]; do sleep 0.2; done; echo later; sleep 3600'"
    post_start: [{ command: "sh -c 'echo hook; echo $$$$ >/hook'" }]`,
    script: "up; eventually 'logs web | grep -qx later'; logs web | grep -cx hook || :",
    prints: "0",
    difference: {
      subject: "The output of `post_start` and `pre_stop`",
      prints: "1",
      underDocker: "It is not in the container's log.",
      underKeelson: "It is in the service's log, because no client may be there to show it.",
    },
  },
  {
    name: "silent-port",
    compose: `services:
  web: { image: box, init: true, command: sleep 3600, ports: ["8190:80"], x-fleet: { TimeoutStartSec: 10 } }`,
    script: "try_up && echo succeeds || echo fails",
    prints: "succeeds",
    difference: {
      subject: "A service that does not listen on its published port",
      prints: "fails",
      underDocker: "`up` succeeds.",
      underKeelson: "It [never becomes ready](compose.md#ports), so the deploy fails and says why.",
    },
  },
  {
    name: "docker-socket",
    compose: "services: { web: { image: box, volumes: [/var/run/docker.sock:/var/run/docker.sock] } }",
    script: "up; echo started",
    prints: "started",
    difference: {
      subject: "A mount of Docker's socket",
      refusal: /has Docker's socket/,
      remedy:
        "[Leave out a proxy or updater](compose.md#traefik-and-nginx-proxy) with `--without-docker-tools`. Otherwise, remove the mount.",
    },
  },
  {
    name: "negative-constraint",
    compose: "services: { web: { image: box, deploy: { placement: { constraints: [node.labels.disk != hdd] } } } }",
    script: "up; echo started",
    prints: "started",
    difference: {
      subject: "A placement constraint with `!=`",
      refusal: /compose.yaml:1: constraints/,
      remedy: "Label the machines that you want, and use `==`.",
    },
  },
  {
    name: "chosen-files",
    compose: "services: { web: { image: box, init: true, command: sleep 3600 } }",
    files: {
      ".env": "COMPOSE_FILE=compose.yaml:compose.prod.yaml\n",
      "compose.override.yaml": "services: { web: { environment: [STAGE=development] } }",
      "compose.prod.yaml": "services: { web: { environment: [STAGE=production] } }",
    },
    script: "up; inside web 'echo $STAGE'",
    prints: "production",
  },
  {
    name: "older-tag",
    compose: "services: { web: { build: ., init: true, command: sleep 3600 } }",
    files: { Dockerfile: "FROM box\nRUN echo built >/stamp\n" },
    script: "docker tag box $project-web:old; up; inside web 'cat /stamp'",
    prints: "built",
  },
];
