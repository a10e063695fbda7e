import { expect, it } from "vitest";
import { translateProject } from "../index.ts";
import { load, translate, web } from "../testing.ts";

const PLAIN = web('command: ["echo", "$$A 5%"]\nenvironment: {A: "1", B: "true", C: "a$$b"}\nports: ["22:22"]');

it("keeps values out of the unit, and systemd out of texts", () => {
  const { units, secrets, warnings, errors } = translate(PLAIN);
  expect(units[0]).toMatch(/^Exec=echo "\$\$A 5%%"\nSecret=_env.A,type=env,target=A\n.*^Listen=22:22\n/ms);
  expect(secrets).toMatchObject([{ text: "1" }, { text: "true" }, { text: "a$b" }]);
  expect([...warnings, ...errors]).toEqual([expect.stringContaining("every client")]);
});

it.each(
  Object.entries({
    CRLF: PLAIN.replaceAll("\n", "\r\n"),
    "a BOM": `\uFEFF${PLAIN}`,
    version: `---\nversion: 3.8\n${PLAIN}`,
    "lists, and 22:22 without quotes": web(
      "command: echo '$$A 5%'\nenvironment:\n- C=a$$b\n- A=1\n- B=true\nports:\n- 22:22",
    ),
    "numbers and booleans": PLAIN.replace('"1"', "1")
      .replace('"true"', "True")
      .replace('"22:22"', "{target: 22, published: 22}"),
    anchors: `x-env: &env {A: 1, B: 0}\n${PLAIN.replace('A: "1"', "<<: *env")}`,
  }),
)("gives the same result with %s", (_, text) => {
  expect(translate(text)).toEqual({ ...translate(PLAIN), warnings: [expect.stringContaining("every client")] });
});

const levels = (line: (i: number) => string) => Array.from({ length: 30 }, (_, i) => line(i)).join("\n");
it.each([
  ["10 MB", PLAIN + "#".repeat(10_000_000), "", /larger than 1 MiB/],
  [
    "aliases that multiply",
    `x-0: &a0 [a]\n${levels((i) => `x-${i + 1}: &a${i + 1} [*a${i}, *a${i}, *a${i}]`)}`,
    "",
    /^compose.yaml:\d+: aliases/,
  ],
  ["an alias of itself", "x: &a [*a]", "", /too deep/],
  ["variables that multiply", PLAIN, `A0=x\n${levels((i) => `A${i + 1}=$A${i}$A${i}`)}`, /^.env:22: variables/],
  ["a file that includes itself", "include: [compose.yaml]", "", /cycle/],
  ["a quote without an end", web('user: "a\ninit: true'), "", /^compose.yaml:4: invalid YAML/],
  ["tabs", "services:\n\tweb:", "", /^compose.yaml:2: .*Tabs/],
  ["nothing", "", "", /no service/],
])("refuses %s", (_, text, variables, message) => {
  expect(() => translate(text, { ".env": variables })).toThrow(message);
});

it("refuses all that cannot work at once, each with its line", () => {
  const lines = [
    ["enviroment: {}", "did you mean environment?"],
    ["volumes: [/var/run/docker.sock:/var/run/docker.sock]", "remove the mount"],
    ["network_mode: service:vpn", "must name a service"],
    ["deploy: {resources: {limits: {memroy: 1G}}}", "did you mean memory?"],
    ["depends_on: [db]", "needs --profile"],
    ["user: ${WHO:?}", "set it in .env"],
    ['hostname: "a\\nExec=evil"', "line break"],
    ["secrets: [token]", "must define"],
    ["env_file: none.env", "create it"],
  ] as const;
  const { errors } = translate(`${web(lines.map(([line]) => line).join("\n"))}  api: {user: a}`);
  for (const [i, remedy] of [...lines.map((line) => line[1]), "needs image or build"].entries())
    expect(errors.filter((error) => error.startsWith(`compose.yaml:${i + 4}:`))).toEqual([
      expect.stringContaining(remedy),
    ]);
});

it("translates the keys of Swarm, and warns of those without an effect", () => {
  const { units, warnings } = translate(
    web(`deploy:
  replicas: 3
  update_config: {order: start-first, delay: 10s}
  resources: {limits: {memory: 1G}, reservations: {cpus: "0.5"}}
  placement: {constraints: [node.labels.disk == ssd], preferences: [spread: node.labels.zone], max_replicas_per_node: 1}`),
  );
  expect(units[0]).toContain(
    "Replicas=3\nSurge=true\nMachineMetadata=disk=ssd\nSpread=zone\nConflicts=%p@*\nReserve=memory=0 cpu=0.5\n",
  );
  expect(warnings).toEqual([expect.stringMatching(/^compose.yaml:6: delay has no effect/)]);
});

it("makes a job of what another service waits for", () => {
  const { units } = translate(
    `${web("depends_on: {Migrate: {condition: service_completed_successfully}}")}  Migrate: {image: web}`,
  );
  expect(units).toEqual([expect.stringContaining("After=migrate.service"), expect.stringContaining("Type=oneshot")]);
});

it("keeps services on one machine that a chain of volumes or directories ties", () => {
  const service = (name: string, volumes: string) => `  ${name}: {image: x, volumes: [${volumes}]}\n`;
  const text = `volumes: {v: , w: }\nservices:\n${service("a", "v:/v")}${service("b", "v:/v, ./data:/d")}${service("c", "./data/sub:/s:ro")}${service("d", "w:/w, ./conf:/c:ro")}`;
  const { units, directories } = translate(text, { "data/": "", "conf/": "" });
  expect(units.map((unit) => /StateDirectory=.*\/(.*)/.exec(unit)?.[1])).toEqual([
    "shop.a",
    "shop.a",
    "shop.a",
    undefined,
  ]);
  expect(directories[2]).toEqual([
    "/var/lib/rkt/projects/shop/data ./data",
    "/var/lib/rkt/projects/shop/data/sub undefined",
  ]);
  expect(units[3]).toContain("Volume=shop_w:/w:rw\nVolume=./conf:/c:ro");
});

it("says where a writable directory is kept, also if it does not exist yet", () => {
  expect(translate(web("volumes: [./inbox:/a, ./data:/b]"), { "data/": "" }).warnings).toEqual([
    expect.stringContaining("creates ./inbox as /var/lib/rkt/projects/shop/inbox on a machine"),
    expect.stringContaining("copies ./data to /var/lib/rkt/projects/shop/data"),
  ]);
});

it("keeps the values of variables in commands out of the unit file", () => {
  const [unit] = translate(
    web("command: [serve, '--pass=${PASSWORD}', $$HOME]\nhealthcheck: {test: ping -a $PASSWORD}"),
    { ".env": "PASSWORD=hidden" },
  ).units;
  expect(unit).not.toContain("hidden");
  expect(unit).toMatch(/Exec=serve "?\$\{FLEET_WORD_0\}"? "?\$\$HOME/);
});

it("lets x-fleet set the time for a start, even with a health check", () => {
  const [unit] = translate(web("x-fleet: {TimeoutStartSec: 1h}\nhealthcheck: {test: ping}")).units;
  expect(unit?.match(/(?:\[Service\]\n)?TimeoutStartSec=.*/g)).toEqual(["[Service]\nTimeoutStartSec=1h"]);
});

it("keeps a proxy in the machine's network beside the application on its loopback port", () => {
  const { units } = translate(`services:
  proxy: {image: a, network_mode: host}
  app: {image: a, ports: ["127.0.0.1:8080:80"]}
  other: {image: a, ports: ["81:80"]}`);
  expect(units.map((unit) => unit.includes("StateDirectory=rkt/projects/.pins/shop.app"))).toEqual([true, true, false]);
});

it.each([
  ['"8080:80"', 1],
  ["{published: 8080, target: 80}", 1],
  ["{published: 8080, target: 80, mode: ingress}", 0],
  ["{published: 8080, target: 80, mode: host}", 0],
])("gives the port %s %i warnings about client addresses", (port, count) => {
  const { warnings } = translate(`services:\n  web:\n    image: web\n    ports: [${port}]\n`);
  expect(warnings).toEqual(Array(count).fill(expect.stringMatching(/^compose.yaml:4: .*every client/)));
});

it.each([
  ["parallelism: 2", "set Parallelism in x-fleet"],
  ["monitor: 1m", "set MinReadySec in x-fleet"],
])("names the setting that replaces %j in the warnings of a deploy", (key, remedy) => {
  const project = load(web(`deploy: {update_config: {${key}}}`));
  translateProject(project, new Map());
  expect(project.report.summary).toEqual([expect.stringContaining(remedy)]);
});
