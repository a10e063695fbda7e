// `docker compose config` judges our reading. KEELSON_COMPOSE_FILES names a list of further files, one a line.
import { readFileSync, statSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { condaProgram, runProcess, tempDir } from "@keelson/testkit";
import { parseGoDuration } from "@keelson/types";
import { parseSize } from "@keelson/unit";
import { describe, expect, it } from "vitest";
import { type ComposeHost, loadProject } from "../src/index.ts";
import type { Node } from "../src/node.ts";

const compose = await condaProgram("docker-compose");
if (!compose.ok) process.stdout.write(`skipped: ${compose.reason}\n`);
const env = { HOME: "/home/user", SHELL_ONLY: "shell", BOTH: "shell", EMPTY: "" };
const host: ComposeHost = {
  env,
  readText: (path) => readFileSync(path, "utf8"),
  stat(path) {
    const found = statSync(path, { throwIfNoEntry: false });
    return found && { size: found.size, isDirectory: found.isDirectory() };
  },
};

/** Values that Compose adds or leaves out as defaults, and keys that it resolves. */
const DEFAULTS =
  /^(?:ports\.\d+\.(?:mode=ingress|protocol=tcp)|depends_on\..*\.(?:required=true|restart=.*)|.*create_host_path=true|.*\.selinux=.|(?!environment)[^=]*=(?:false|0|)|(?:build|env_file|x-.*)\b.*|secrets\.\d+\.target=\/run\/secrets\/.*)$/s;

/** Returns a service as lines such as `ports.0.target=80`, with one spelling for each value. */
function linesOf(value: unknown, path = ""): string[] {
  if (value === null) return [];
  if (typeof value === "object")
    return Object.entries(value)
      .flatMap(([key, child]) => linesOf(child, path === "" ? key : `${path}.${key}`))
      .filter((line) => !DEFAULTS.test(line))
      .sort();
  const text = typeof value === "string" ? value : JSON.stringify(value);
  if (path === "healthcheck.test") return linesOf(["CMD-SHELL", text], path);
  if (/^devices\.\d+$/.test(path))
    return linesOf(
      { source: text.split(":")[0], target: text.split(":")[1] ?? text, permissions: text.split(":")[2] ?? "rwm" },
      path,
    );
  if (path.startsWith("extra_hosts")) return [`extra_hosts=${text.replace(/[:=]/, "=")}`];
  if (/^(?:environment|labels|deploy\.labels|logging)/.test(path)) return [`${path}=${text}`];
  if (/(?:interval|timeout|period|delay|window|monitor)$/.test(path)) return [`${path}=${parseGoDuration(text).ms}`];
  if (/(?:memory|size|mem\w+)$/.test(path)) return [`${path}=${parseSize(text)}`];
  return [
    `${path}=${path.endsWith("cpus") ? Number(text) : /^volumes.*(?:source|target)$/.test(path) ? join(text, ".") : text}`,
  ];
}

/** Expands what we leave to the translation: relative paths, ranges of ports, and the order that `links` and the like imply. */
function expanded(service: Node): unknown {
  const plain = JSON.parse(JSON.stringify(service));
  for (const [i, mount] of (service.peek("volumes")?.items ?? []).entries()) {
    const source = mount.peek("type")?.text === "bind" ? mount.peek("source") : undefined;
    if (source !== undefined)
      plain.volumes[i].source = source.text.startsWith("~")
        ? env.HOME + source.text.slice(1)
        : resolve(source.filePath);
  }
  plain.ports = (plain.ports ?? []).flatMap((port: { target: string; published: string }) => {
    const [from = 0, to] = port.target.split("-").map(Number);
    return to === undefined
      ? port
      : Array.from({ length: to - from + 1 }, (_, i) => ({
          ...port,
          target: from + i,
          published: Number.parseInt(port.published, 10) + i || null,
        }));
  });
  for (const name of [
    ...(plain.links ?? []),
    ...(plain.volumes_from ?? []),
    ...(plain.network_mode?.match(/(?<=^service:).*/) ?? []),
  ])
    plain.depends_on = { [name.split(":")[0]]: { condition: "service_started" }, ...plain.depends_on };
  return plain;
}

/** Returns whether both have accepted the files. Without any paths, both choose the files of the directory `cwd`. */
async function compare(paths: readonly string[], cwd?: string, more = {}): Promise<boolean> {
  const args = [
    "-i",
    ...Object.entries({ ...env, ...more }).map((pair) => pair.join("=")),
    join(compose.ok ? compose.bin : "", "docker-compose"),
    ...paths.flatMap((path) => ["-f", path]),
    "config",
    "--format",
    "json",
  ];
  const { code, stdout, stderr } = await runProcess("env", args, { cwd });
  if (code !== 0) {
    process.stdout.write(`Compose refuses ${paths[0] ?? cwd}: ${stderr.trim().split("\n").at(-1)}\n`);
    return false;
  }
  const theirs = JSON.parse(stdout.replaceAll("$$", "$"));
  const ours = loadProject({ ...host, env: { ...env, ...more } }, { paths: cwd === undefined ? paths : [cwd] });
  expect([...ours.report.errors]).toEqual([]);
  expect([ours.name, ...[...ours.services.keys()].sort()]).toEqual([
    theirs.name,
    ...Object.keys(theirs.services).sort(),
  ]);
  for (const [name, service] of ours.services)
    expect({ [name]: linesOf(expanded(service)) }).toEqual({ [name]: linesOf(theirs.services[name]) });
  return true;
}

const web = (lines: string) => `services:\n  web:\n    image: web\n${lines.replaceAll(/^/gm, "    ")}\n`;
const CASES: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  scalars: {
    "compose.yaml": web(
      "environment: {A: 1, B: 1.10, C: true, D: False, E: yes, F: 0755, G: 0x1f, H: 1_000, I: 22:22, J: '010', K: -5, L: 1e3, M: ~, N: '', O: 1.2.3, P: 089, BOTH: }",
    ),
  },
  variables: {
    ".env": "BOTH=file\nFILE=file",
    "compose.yaml": web(
      'environment:\n- A=$BOTH ${FILE}x $$BOTH $$$BOTH $NONE\n- B=${EMPTY:-a} ${EMPTY-b} ${NONE-${FILE:-c}}\n- C=${EMPTY:+a} ${EMPTY+b} ${FILE:?x}\n- D=5$ $1 a=b\n- E=${NONE:-{"a":1}}\n- SHELL_ONLY\n- NONE',
    ),
  },
  "files of variables": {
    "a.env": `\uFEFF# comment\r\nexport A=1\r\nB = two words # comment\nC="a\\nb \\"$A\\" \\$A"\nD='$A\\n'\nE="two\nlines" # c\nF=a#b\nG=\nH: yaml\nSHELL_ONLY\nI=\${A}$$\nJ=old\nK=old`,
    "b.env": 'J="$A" # raw',
    "compose.yaml": web(
      "env_file: [a.env, {path: b.env, format: raw}, {path: none, required: false}]\nenvironment: [K=own]",
    ),
  },
  commands: {
    "compose.yaml": web(
      `entrypoint: /init --x="a b" '' c\\ d\ncommand: >\n  sh -c "echo \\"a\\" 'b' $$HOME &&\n  true" && dropped`,
    ),
  },
  "ports and mounts": {
    "compose.yaml": `${web("ports: [22:22, 80, '53:53/udp', '127.0.0.1:81:80', '[::1]:82:80', 90-91:80-81, {target: 1, published: 2, mode: host}]\nvolumes: [/a, data:/b/, './c:/c:ro,z', ../d:/d, ~/e:/e, '/f:/f:rshared']")}volumes: {data: }`,
  },
  "anchors and profiles": {
    ".env": "COMPOSE_PROFILES=a,b\nN=x",
    "compose.yaml":
      "name: app-$N\nx-a: &a {image: a, user: a}\nx-b: &b {image: b, init: true}\nservices:\n  one: {user: own, <<: [*a, *b]}\n  two: {<<: *a, profiles: [b], hostname: $COMPOSE_PROJECT_NAME}\n  three: {<<: *b, profiles: [c]}",
  },
  overrides: {
    "compose.yaml": web(
      "command: [a, a]\nenvironment: {A: 1, B: 1, C: 1}\nports: [80:80, 81:81]\nvolumes: [./a:/a, ./b:/b]\ndns: 10.0.0.1\ncap_add: [KILL]\nuser: a\nhealthcheck: {test: [CMD, a], interval: 90s}",
    ),
    "sub/compose.prod.yaml": web(
      "command: c\nenvironment: {B: 2, C: !reset null}\nports: [80:80, 82:81]\nvolumes: [./c:/a:ro]\ndns: [10.0.0.2]\ncap_add: !override [CHOWN]\nuser: !reset\nhealthcheck: {test: b}",
    ),
  },
  "extends and include": {
    "sub/base.yaml": "services:\n  base: {image: base, volumes: [./x:/x], environment: [A=1]}",
    "sub/.env": "TAG=2",
    "sub/db.yaml": "services:\n  db: {image: 'db:$TAG', volumes: [./y:/y]}",
    "compose.yaml": `include: [sub/db.yaml]\n${web("extends: {file: sub/base.yaml, service: base}\nenvironment: {B: 2}\ndepends_on: [db]")}  more: {extends: web, user: a}`,
  },
  "lines without indentation": {
    "compose.yaml": web(`command: [\n"a",\n"b"\n]\nentrypoint: "sh -c\n'x'\n"\nuser: "a"# comment`),
  },
};

/** Each file leaves its name in the environment of the service. */
const mark = (...names: string[]) =>
  Object.fromEntries(
    names.map((name) => [name, web(`environment: {"${name}": "$A$B", LAST: "${name}"}\nvolumes: [./x:/x]`)]),
  );
const STAGES = mark("compose.yaml", "compose.override.yaml", "prod.yaml", "sub/test.yaml");
const PRODUCTION = { ...STAGES, ".env": "COMPOSE_FILE=compose.yaml:prod.yaml\nA=a" };
const OVERRIDES = [
  "compose.override.yml",
  "compose.override.yaml",
  "docker-compose.override.yml",
  "docker-compose.override.yaml",
];
const USUAL = ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];
/** The files of a directory, and variables of the shell. */
const CHOICES: [string, Record<string, string>, Record<string, string>?][] = [
  ...USUAL.map((name, i): [string, Record<string, string>] => [
    `${name} first`,
    mark(...USUAL.slice(i), ...OVERRIDES.slice(i)),
  ]),
  ["an override file with another stem", mark("compose.yaml", "docker-compose.override.yml")],
  ["COMPOSE_FILE in .env", PRODUCTION],
  ["COMPOSE_FILE in the shell, too", PRODUCTION, { COMPOSE_FILE: "prod.yaml:compose.yaml" }],
  ["COMPOSE_FILE with a variable", { ...STAGES, ".env": "COMPOSE_FILE=./${STAGE}.yaml" }, { STAGE: "prod" }],
  ["COMPOSE_PATH_SEPARATOR", { ...STAGES, ".env": "COMPOSE_PATH_SEPARATOR=,\nCOMPOSE_FILE=compose.yaml,prod.yaml" }],
  [
    "a first file in a subdirectory",
    { ...STAGES, ".env": "COMPOSE_FILE=sub/test.yaml:prod.yaml\nA=outer", "sub/.env": "A=inner\nB=$A" },
  ],
  [
    "COMPOSE_ENV_FILES",
    { ...PRODUCTION, one: "COMPOSE_FILE=prod.yaml\nB=1", two: "B=2" },
    { COMPOSE_ENV_FILES: "one,two" },
  ],
  ["COMPOSE_DISABLE_ENV_FILE", PRODUCTION, { COMPOSE_DISABLE_ENV_FILE: "true" }],
];

async function writeFiles(files: Readonly<Record<string, string>>) {
  const directory = await tempDir("My.App");
  for (const [name, text] of Object.entries(files)) {
    await mkdir(dirname(directory.join(name)), { recursive: true });
    await writeFile(directory.join(name), text);
  }
  return directory;
}

describe.skipIf(!compose.ok)("docker compose config agrees", () => {
  it.for(CHOICES)("on the files of a directory with %s", async ([, files, variables]) => {
    await using directory = await writeFiles(files);
    expect(await compare([], directory.path, variables)).toBe(true);
  });

  it.each(["", "compose.yaml:", "compose.yaml:gone.yaml", "sub"])("that COMPOSE_FILE=%s is an error", async (value) => {
    await using directory = await writeFiles({ ...STAGES, ".env": `COMPOSE_FILE=${value}` });
    expect(await compare([], directory.path)).toBe(false);
    expect(() => loadProject(host, { paths: [directory.path] })).toThrow("COMPOSE_FILE names");
  });

  it("that named files take the place of COMPOSE_FILE", async () => {
    await using directory = await writeFiles(PRODUCTION);
    expect(await compare([directory.join("compose.yaml")])).toBe(true);
  });

  it.each(Object.entries(CASES))("on %s", async (_, files) => {
    await using directory = await writeFiles(files);
    expect(
      await compare(Object.keys(files).flatMap((name) => (name.includes("compose.") ? directory.join(name) : []))),
    ).toBe(true);
  });

  const list = process.env["KEELSON_COMPOSE_FILES"];
  it.each(list === undefined ? [] : readFileSync(list, "utf8").trim().split("\n"))("on %s", async (path) => {
    await compare([path]);
  });
});
