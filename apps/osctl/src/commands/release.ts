import { readFile } from "node:fs/promises";
import { dirname } from "node:path";
import { parseEnv } from "node:util";
import { decodeText, describeCommand, EXIT, FlagError, parseSwitch, variableOfSetting } from "@keelson/cli";
import { run } from "@keelson/host/command";
import { ignoreMissing, pathExists } from "@keelson/host/optional";
import { defaultCacheDir } from "@keelson/image-builder";
import {
  askMachines,
  changeHolds,
  promoteVersion,
  ReleaseDirectory,
  ReleaseError,
  type ReleaseOptions,
  rebuildVersion,
  releaseStatus,
  runRelease,
  stopsOf,
  withdrawVersion,
} from "@keelson/release";
import { Command, InvalidArgumentError, Option } from "commander";
import { command, durationMs, type MachineFlags, outputOption, printJson } from "../admin/common.ts";
import { PUBLISHING_HELP } from "../help/publishing.ts";
import type { Io } from "../io.ts";
import { stderrProgress } from "../progress.ts";
import { printable } from "../terminal.ts";
import { hasProfile } from "./place.ts";
import { printReleaseStatus } from "./release-text.ts";
import { count } from "./retire.ts";
import { flavorOption, mirrorOptions, nodeOptions, type SourceFlags } from "./source.ts";

/** Variables for the timer and for a person alike. */
const SETTINGS_FILE = "/etc/keelson/release.env";
const CREDENTIAL = "/etc/credstore.encrypted/keelson-release.key";
const FIRMWARES = ["bios", "uefi"] as const;

interface ReleaseFlags
  extends Pick<
    ReleaseOptions,
    "mirror" | "securityMirror" | "keyring" | "npmRegistry" | "nodeMirror" | "nodeKeyring" | "keep"
  > {
  readonly repo: string;
  readonly key?: string;
  readonly cache?: string;
  readonly soak: string;
  readonly rollout: string;
  readonly batch: string;
  readonly firmware: ReleaseOptions["firmwares"];
  readonly withoutCanaries?: boolean;
  readonly hold?: readonly string[];
  readonly unhold?: readonly string[];
  readonly force?: boolean;
  readonly dryRun?: boolean;
  readonly verbose?: boolean;
}

export function releaseCommand(io: Io): Command {
  const release = describeCommand(new Command("release"), PUBLISHING_HELP.release);
  for (const option of settings()) release.addOption(option.env(variableOfSetting("KEELSON_RELEASE_", option.name())));
  release
    .option(
      "--hold <package>",
      "keep a Debian package at its current version, in this run and all later runs; the kernel is linux-image (repeatable)",
      collectNames,
    )
    .option("--unhold <package>", "update a held package again (repeatable)", collectNames)
    .option("--force", "build a version even if no update is due, or if the same inputs have already failed today")
    .option("--dry-run", "show what would be done, without doing it")
    .option("--verbose", "print detailed progress")
    .action((flags: ReleaseFlags) => runAll(io, flags));

  const flags = () => release.opts<ReleaseFlags>();
  release.hook("preAction", (_, chosen) => {
    if (chosen !== release && (flags().hold ?? flags().unhold) !== undefined)
      throw new FlagError("--hold and --unhold cannot be used with a subcommand of osctl release");
  });
  const change = async (what: (directory: ReleaseDirectory) => Promise<void>) => {
    if (flags().dryRun) throw new FlagError("--dry-run cannot be used with a subcommand of osctl release");
    using directory = await ReleaseDirectory.open(flags().repo, await readKey(flags()));
    await what(directory);
    printReleaseStatus(io, await releaseStatus(directory.root));
  };
  const commands = [
    command("status", PUBLISHING_HELP.status)
      .addOption(outputOption())
      .action(async ({ output }: MachineFlags) => {
        const status = await releaseStatus(flags().repo);
        (output === "json" ? printJson : printReleaseStatus)(io, status);
        if (stopsOf(status).length > 0) process.exitCode = EXIT.failed;
      }),
    command("promote <version>", PUBLISHING_HELP.promote).action((version: string) =>
      change((directory) => promoteVersion(directory, version, commonOptions(io, flags()))),
    ),
    command("withdraw <version> [reason]", PUBLISHING_HELP.withdraw).action(
      (version: string, reason: string | undefined) =>
        change((directory) => withdrawVersion(directory, version, reason || "by an operator")),
    ),
    command("rebuild <version>", PUBLISHING_HELP.rebuild)
      .addOption(flavorOption())
      .action(async (version: string, { flavor = "vm" }: SourceFlags) =>
        io.out(
          `the build gives ${version} again: commit ${await rebuildVersion(flags().repo, version, flavor, commonOptions(io, flags()))}\n`,
        ),
      ),
  ];
  for (const each of commands) release.addCommand(each.configureHelp({ showGlobalOptions: true }));
  return release;
}

/** Sets the variables of the settings file that the environment lacks. Empty ones, and a switch that is off, count as unset. */
export async function loadReleaseSettings(env: NodeJS.ProcessEnv, path = SETTINGS_FILE): Promise<void> {
  const bytes = await readFile(path).catch(ignoreMissing);
  const known = settings().map((option) => variableOfSetting("KEELSON_RELEASE_", option.name()));
  for (const [name, value] of Object.entries(parseEnv(bytes === undefined ? "" : decodeText(bytes, path)))) {
    if (name.startsWith("KEELSON_RELEASE_") && !known.includes(name))
      throw new FlagError(`${path}: ${name} is not a known setting; see osctl release --help`);
    if (value) env[name] ??= value;
  }
  // commander takes any value for true.
  if (parseSwitch(env["KEELSON_RELEASE_WITHOUT_CANARIES"] ?? "") !== true)
    delete env["KEELSON_RELEASE_WITHOUT_CANARIES"];
}

function settings(): Option[] {
  return [
    new Option("--repo <dir>", "directory that the update server serves").default("/srv/updates"),
    new Option("--key <file>", `private key to sign with (default: the systemd credential ${CREDENTIAL})`),
    new Option("--soak <duration>", "how long all canaries must be healthy on a version before it is promoted").default(
      "24h",
    ),
    new Option(
      "--rollout <duration>",
      "period over which a version is rolled out to machines on the stable stream",
    ).default("6h"),
    new Option(
      "--batch <duration>",
      "updates without security fixes wait until the newest version is this old",
    ).default("30d"),
    new Option("--without-canaries", "if there are no canaries, promote a version once the soak time has passed"),
    new Option("--firmware <kinds>", "firmware of the test VMs: bios, uefi, or both separated by a comma")
      .argParser(firmwares)
      .default(FIRMWARES, FIRMWARES.join()),
    new Option("--keep <n>", "number of versions that each stream keeps").argParser(count).default(100),
    ...mirrorOptions(),
    ...nodeOptions(),
    new Option("--cache <dir>", "directory for builds and VMs (default: ~/.cache/keelson)"),
  ];
}

async function runAll(io: Io, flags: ReleaseFlags): Promise<void> {
  const { withoutCanaries = false, force: isForced = false, dryRun: isDryRun = false } = flags;
  const options = {
    ...flags,
    ...commonOptions(io, flags),
    repository: io.repository,
    firmwares: flags.firmware,
    soakS: durationMs(flags.soak) / 1_000,
    batchS: durationMs(flags.batch) / 1_000,
    withoutCanaries,
    isForced,
    isDryRun,
    machines: async () => {
      if (hasProfile()) return await askMachines(process.env, io.signal);
      if (withoutCanaries) return [];
      throw new ReleaseError(
        "cannot check the canaries because you are not logged in to a cluster: run osctl login, or use --without-canaries",
      );
    },
  };
  using directory = await ReleaseDirectory.open(flags.repo, await readKey(flags), isDryRun);
  await changeHolds(directory, flags);
  await runRelease(directory, options);
  for (const [step, reason] of stopsOf(directory.state)) {
    io.err(`osctl: stopped at ${step}: ${printable(reason)}\n`);
    process.exitCode = EXIT.failed;
  }
}

function commonOptions(io: Io, { cache = dirname(defaultCacheDir()), rollout, verbose = false }: ReleaseFlags) {
  return {
    cacheDir: cache,
    rolloutS: durationMs(rollout) / 1_000,
    progress: stderrProgress({ verbose, write: (text) => io.err(text) }),
    signal: io.signal,
  };
}

async function readKey({ key }: ReleaseFlags): Promise<string> {
  if (key !== undefined) return await readFile(key, "utf8");
  if (!(await pathExists(CREDENTIAL)))
    throw new ReleaseError(
      `no signing key was found. Use --key, or store the key with: systemd-creds encrypt release.key ${CREDENTIAL}`,
    );
  return (await run(["systemd-creds", "decrypt", CREDENTIAL, "-"])).stdout;
}

function collectNames(text: string, earlier: readonly string[] = []): string[] {
  return [
    ...earlier,
    ...text
      .toLowerCase()
      .trim()
      .split(/[\s,]+/),
  ];
}

function firmwares(text: string): ReleaseOptions["firmwares"] {
  const names = new Set(
    text
      .toLowerCase()
      .trim()
      .split(/[\s,]+/),
  );
  const chosen = FIRMWARES.filter((name) => names.has(name));
  if (chosen.length === names.size) return chosen;
  throw new InvalidArgumentError("Use bios, uefi or bios,uefi.");
}
