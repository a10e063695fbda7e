// Sets everything up and runs one of the repository's commands on the Node that the workspace pins.
// Plain JavaScript for any Node >= 20: this is the only file that runs before anything is installed.
//
//   node scripts/bootstrap.mjs COMMAND [arguments], where COMMAND is one of package.json's scripts
//   node scripts/bootstrap.mjs install
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { accessSync, existsSync, mkdirSync, constants as modes, readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { constants, homedir } from "node:os";
import { dirname, join } from "node:path";
import { createInterface } from "node:readline/promises";
import { fileURLToPath } from "node:url";

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const [command = "help", ...args] = process.argv.slice(2);
const manifest = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
// pnpm runs `prepare` of package.json after each installation, with this variable if it is set. `prepare` is for npm and yarn.
delete process.env.npm_config_user_agent;

// Debian packages for virtual machines and their image. Packages are installed only as root on Debian.
const VM_PACKAGES = [
  "mmdebstrap",
  "debian-archive-keyring",
  "e2fsprogs",
  "erofs-utils",
  "binutils",
  "xz-utils",
  "qemu-system-x86",
  "iproute2",
  "util-linux",
  "procps",
];
const SYSTEMD_PACKAGES = ["systemd", "dbus"];
// Boot loaders of the image, and programs that write them.
const LOADER_PACKAGES = ["dosfstools", "mtools", "fdisk", "grub-common", "grub-pc-bin", "ovmf"];
// Programs that make the packages of `npm run dist`.
const DIST_PACKAGES = ["binutils", "binutils-aarch64-linux-gnu", "patchelf", "zstd"];
// Programs that index and sign the files of `npm run release`.
const RELEASE_PACKAGES = ["apt-utils", "gpg", "gpg-agent", "gpgv"];
// Programs that tests and benches run beside ours.
const UPSTREAM_PACKAGES = [
  "ostree",
  "skopeo",
  "umoci",
  "podman",
  "crun",
  "catatonit",
  "containernetworking-plugins",
  "iptables",
  "busybox-static",
  "qemu-utils",
  "python3-etcd3",
  "python3-etcd3gw",
  "dnsmasq-base",
  "openssh-client",
  "restic",
  "rsync",
  "swtpm",
];
// Programs that people run to start the image elsewhere: 6 MB.
const PAGE_PACKAGES = ["cloud-image-utils", "virtinst", "xorriso"];
const ALL_PACKAGES = [...VM_PACKAGES, ...SYSTEMD_PACKAGES, ...LOADER_PACKAGES, ...DIST_PACKAGES, ...UPSTREAM_PACKAGES];
// Programs that only tests run. The browser opens the web page: 100 MB to download, 300 MB installed.
const TEST_PACKAGES = [
  "btrfs-progs",
  "chromium-headless-shell",
  "curl",
  "fish",
  "lintian",
  "lua-check",
  "openssl",
  "shellcheck",
  "strace",
  "zsh",
];
// The databases and the file system that the tests of volumes copy.
const VOLUME_PACKAGES = ["mariadb-client-core", "mariadb-server-core", "postgresql", "xfsprogs"];
// For the long group arm64.
const ARM64_PACKAGES = ["arch-test", "qemu-efi-aarch64", "qemu-system-arm", "qemu-user-static"];
const MEDIA_PACKAGES = [...VM_PACKAGES, ...LOADER_PACKAGES, "qemu-utils", "xorriso"];
// A release has images unless the command names only other parts.
const releasesImages =
  args.some((arg) => /^(images|arm64-disk)$/.test(arg)) ||
  !args.some((arg) => /^(apt|archives|client|examples|libraries|manual|keelson-[a-z]+)$/.test(arg));
const PACKAGES = {
  setup: [...ALL_PACKAGES, ...PAGE_PACKAGES, ...RELEASE_PACKAGES, ...TEST_PACKAGES, ...VOLUME_PACKAGES],
  test: args[0] === "vms" ? [...VM_PACKAGES, ...LOADER_PACKAGES] : args.includes("arm64") ? ARM64_PACKAGES : [],
  bench: [...ALL_PACKAGES, "nghttp2-client"],
  dist: DIST_PACKAGES,
  release:
    args.length === 0 || args.includes("--help")
      ? []
      : [
          ...RELEASE_PACKAGES,
          ...DIST_PACKAGES,
          ...(releasesImages ? MEDIA_PACKAGES : []),
          ...(args.includes("arm64-disk") ? ARM64_PACKAGES : []),
        ],
  start: args.includes("--vm")
    ? [...VM_PACKAGES, ...LOADER_PACKAGES]
    : args.includes("--container")
      ? [...VM_PACKAGES, ...SYSTEMD_PACKAGES, ...LOADER_PACKAGES]
      : [],
};

function say(text) {
  process.stderr.write(`keelson: ${text}\n`);
}

function fail(text) {
  say(text);
  process.exit(1);
}

function run(file, argv, options = {}) {
  const result = spawnSync(file, argv, { cwd: root, stdio: ["ignore", 2, 2], ...options });
  if (result.error) fail(`cannot run ${file}: ${result.error.message}`);
  return result.status ?? 1;
}

/** Ends with `text`, or with its cause if npm cannot write to a directory that it needs. */
function failInstall(text) {
  const retry = `npm ${command === "start" ? "" : "run "}${command}`;
  const advice = [
    [root, "give it to your user (chown -R), or make a clone of your own"],
    [homedir(), `npm keeps its cache there. Use another one: HOME=$(mktemp -d) ${retry}`],
  ];
  for (const [directory, remedy] of advice) {
    try {
      accessSync(directory, modes.W_OK);
    } catch {
      fail(`${directory} cannot be written: ${remedy}`);
    }
  }
  fail(text);
}

/** Runs a package manager, and prints its output only if it fails: its notices concern this repository, not the user. */
function install(file, argv, failure) {
  const { status, error, stdout, stderr } = spawnSync(file, argv, { cwd: root, encoding: "utf8" });
  if (status === 0) return;
  process.stderr.write(error === undefined ? stdout + stderr : `${error.message}\n`);
  failInstall(failure);
}

/** Installs the pinned pnpm into .tools, and returns the folder of its program. */
function ensurePnpm() {
  const version = manifest.packageManager.replace("pnpm@", "");
  const bin = join(root, ".tools/node_modules/.bin");
  const installed = join(root, ".tools/node_modules/pnpm/package.json");
  if (existsSync(installed) && JSON.parse(readFileSync(installed, "utf8")).version === version) return bin;
  say(`installing pnpm ${version} into .tools`);
  // By default npm waits five minutes for a server that does not respond before it asks again.
  const flags = ["--no-save", "--no-audit", "--no-fund", "--fetch-timeout=30000"];
  const argv = ["install", "--prefix", ".tools", ...flags, `pnpm@${version}`];
  try {
    mkdirSync(join(root, ".tools"), { recursive: true });
  } catch (error) {
    failInstall(error.message);
  }
  install(
    "npm",
    argv,
    "npm could not install pnpm: see above. A registry or proxy is set with: npm config set registry URL",
  );
  return bin;
}

/** Installs the packages of the workspace at the first run, and when the lock file has changed. */
function ensureWorkspace(pnpmBin) {
  const hash = createHash("sha256");
  for (const file of ["pnpm-lock.yaml", "pnpm-workspace.yaml", "package.json"])
    hash.update(readFileSync(join(root, file)));
  const stamp = join(root, "node_modules/.keelson-stamp");
  const want = hash.digest("hex");
  if (existsSync(stamp) && readFileSync(stamp, "utf8") === want) return;
  say("installing npm packages and Node (a minute the first time)");
  const argv = ["install", "--frozen-lockfile", "--loglevel=error", "--reporter=append-only"];
  install(join(pnpmBin, "pnpm"), argv, "pnpm could not install the workspace: see above");
  writeFileSync(stamp, want);
}

/** Asks a question on the terminal. Without a terminal the answer is yes. */
async function confirm(question) {
  if (!process.stdin.isTTY) return true;
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  const closed = once(terminal, "close").then(() => "n");
  const answer = await Promise.race([terminal.question(`keelson: ${question} [Y/n] `).catch(() => "n"), closed]);
  terminal.close();
  return /^(y|$)/i.test(answer.trim());
}

const isDebian = process.platform === "linux" && existsSync("/usr/bin/dpkg-query");

/** Installs missing Debian packages as root; otherwise prints the command that installs them. Returns whether all are installed. */
async function ensureDebianPackages(names) {
  if (names.length === 0) return true;
  if (!isDebian) return false;
  const query = spawnSync("dpkg-query", ["-W", "-f", "${db:Status-Abbrev}${Package}\n", ...names], {
    encoding: "utf8",
  });
  const present = new Set(
    query.stdout
      .split("\n")
      .filter((line) => line.startsWith("ii"))
      .map((line) => line.slice(3).trim()),
  );
  const missing = [...new Set(names)].filter((name) => !present.has(name));
  if (missing.length === 0) return true;
  const list = missing.join(" ");
  if (process.getuid() !== 0 || !(command === "setup" || (await confirm(`install the Debian packages ${list}?`)))) {
    say(
      `what needs these Debian packages is skipped. To install them: sudo apt-get install --no-install-recommends ${list}`,
    );
    return false;
  }
  say(`installing Debian packages: ${list}`);
  const env = { ...process.env, DEBIAN_FRONTEND: "noninteractive" };
  run("apt-get", ["-qq", "update"], { env });
  const tryInstall = (packages) =>
    run("apt-get", ["-qq", "install", "--no-install-recommends", ...packages], {
      env,
      stdio: ["ignore", "ignore", 2],
    }) === 0;
  if (tryInstall(missing)) return true;
  // apt-get installs none if this release of Debian lacks one of them.
  const failed = missing.filter((name) => !tryInstall([name]));
  if (failed.length > 0)
    say(`what needs these packages is skipped, since apt cannot install them: ${failed.join(" ")}`);
  return failed.length === 0;
}

/** Unpacks the program of Debian's docker-registry. The installed package would serve on port 5000 of all addresses. */
function ensureRegistry() {
  if (["/usr/bin", "/usr/local/bin"].some((folder) => existsSync(join(folder, "docker-registry")))) return true;
  if (!isDebian || process.getuid() !== 0) {
    say("what needs docker-registry is skipped. To unpack it into /usr/local/bin, on Debian: sudo npm run setup");
    return false;
  }
  say("unpacking docker-registry into /usr/local/bin");
  const script = `work=$(mktemp -d); trap 'rm -r "$work"' EXIT; chmod 1777 "$work"; cd "$work"
    apt-get -qq download docker-registry || { apt-get -qq update; apt-get -qq download docker-registry; }
    dpkg-deb -x docker-registry_*.deb tree; install tree/usr/bin/docker-registry /usr/local/bin`;
  return run("sh", ["-ec", script]) === 0;
}

if (Number(process.versions.node.split(".")[0]) < 20)
  fail(`this is Node ${process.versions.node}: install Node 20 or newer`);
// npm keeps the flags before `--`, and the cluster would start without them.
const kept = ["container", "machines", "once"].find((flag) => process.env[`npm_config_${flag}`] !== undefined);
if (command === "start" && kept !== undefined)
  fail(`npm has not passed --${kept} on: write -- before the flags, as in npm start -- --${kept}`);
const script = command === "keelson" ? join(root, "apps/keelson/src/main.ts") : join(root, `scripts/${command}.ts`);
if (!["install", "setup"].includes(command) && !existsSync(script)) {
  const names = Object.keys(manifest.scripts).filter((name) => manifest.scripts[name].includes("bootstrap.mjs"));
  fail(`there is no command ${command}: try ${names.join(", ")}`);
}
const pnpmBin = ensurePnpm();
ensureWorkspace(pnpmBin);
if (command === "install") process.exit();
const hasPackages = await ensureDebianPackages(PACKAGES[command] ?? []);
const hasRegistry = !["setup", "bench"].includes(command) || ensureRegistry();
if (command === "setup") process.exit(hasPackages && hasRegistry ? 0 : 1);

const nodeBin = dirname(createRequire(join(root, "package.json")).resolve("node/package.json")) + "/bin";
const env = { ...process.env, PATH: [nodeBin, join(root, "node_modules/.bin"), pnpmBin, process.env.PATH].join(":") };
// npm's own variables would change what the tools do.
for (const key of Object.keys(env))
  if (/^npm_(?!config_(registry|proxy|https_proxy|cafile)$)/.test(key)) delete env[key];
// As bin/run does, which has the reason.
if (command === "keelson") env.NODE_COMPILE_CACHE ??= join(root, "out/start/compiled");

// The child gets the terminal and its signals; this process only passes its exit code on.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => {});
const { spawn } = await import("node:child_process");
const child = spawn(join(nodeBin, "node"), [script, ...args], {
  cwd: process.env.INIT_CWD && command === "keelson" ? process.env.INIT_CWD : root,
  stdio: "inherit",
  env,
});
process.on("SIGTERM", () => child.kill("SIGTERM"));
child.on("exit", (code, signal) => process.exit(signal ? 128 + constants.signals[signal] : code));
