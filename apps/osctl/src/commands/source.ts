import { FlagError } from "@keelson/cli";
import type { SourceOptions } from "@keelson/image-builder";
import { defaultCacheDir, FLAVOR_NAMES, type Flavor } from "@keelson/image-builder";
import { prepareNewestNode } from "@keelson/release";
import { type Command, Option } from "commander";
import type { Io } from "../io.ts";
import { stderrProgress } from "../progress.ts";

/** Flags of the commands that build an image. */
export interface SourceFlags {
  flavor?: Flavor;
  mirror?: string;
  securityMirror?: string;
  keyring?: string;
  debs?: string;
  suite?: string;
  snapshot?: string;
  cache?: string;
  updateLock?: boolean;
  updateNode?: boolean;
  npmRegistry?: string;
  nodeMirror?: string;
  nodeKeyring?: string;
  frozen?: boolean;
  version?: string;
  publicKey?: string[];
  kernelArguments?: string;
  extension?: string[];
  overlay?: string;
  initramfsInit?: string;
  verbose?: boolean;
}

export function flavorOption(fallback = "vm"): Option {
  return new Option(
    "--flavor <name>",
    `metal is for servers, arm64 for VMs with that CPU (default: ${fallback})`,
  ).choices(FLAVOR_NAMES);
}

export function mirrorOptions(): Option[] {
  return [
    new Option("--mirror <url>", "Debian mirror (default: that of this host's apt)"),
    new Option("--security-mirror <url>", "Debian's security archive, or none (default: that of this host's apt)"),
    new Option("--keyring <file>", "OpenPGP keys of mirrors that sign their own indexes (default: Debian's)"),
  ];
}

export function nodeOptions(): Option[] {
  return [
    new Option(
      "--npm-registry <url>",
      "registry that lists new versions of Node, or none (default: that of this host's npm)",
    ),
    new Option(
      "--node-mirror <url>",
      "mirror of Node's signed releases, or npm for the registry's unsigned package (default: nodejs.org)",
    ),
    new Option("--node-keyring <file>", "binary OpenPGP keys that sign Node (default: those of its known releasers)"),
  ];
}

export function addSourceOptions(command: Command): Command {
  for (const option of [...mirrorOptions(), ...nodeOptions()]) command.addOption(option);
  return command
    .addOption(flavorOption())
    .option("--suite <name>", "Debian suite (default: image/image.json)")
    .option("--snapshot <time>", "snapshot directory of both mirrors, such as 20260101T000000Z")
    .option("--cache <dir>", "directory of cached layers and commits (default: ~/.cache/keelson/image)")
    .option("--update-lock", "update image/packages.lock.json to the newest packages of the mirror")
    .option("--update-node", "download the newest release of Node's major version, and verify its signature")
    .option("--frozen", "install exactly the locked packages, or fail")
    .option("--debs <dir>", "take the locked packages from the directory debs of published versions")
    .option("--public-key <file...>", "public keys with which machines verify updates")
    .option("--kernel-arguments <words>", "additional kernel arguments")
    .option("--extension <file...>", "extensions that come with this version (see osctl extension)")
    .addOption(new Option("--overlay <dir>", "lay this folder's files over the root file system").hideHelp())
    .addOption(new Option("--initramfs-init <file>", "another first program of the initramfs").hideHelp())
    .option("--verbose", "print details");
}

export async function sourceOptions(flags: SourceFlags, io: Io): Promise<SourceOptions> {
  const progress = stderrProgress({ verbose: flags.verbose ?? false, write: (text) => io.err(text) });
  if (flags.updateNode && flags.flavor === "arm64")
    throw new FlagError("--update-node does not support the flavor arm64");
  const node = flags.updateNode
    ? await prepareNewestNode({ ...flags, signal: io.signal }, flags.cache ?? defaultCacheDir(), progress)
    : undefined;
  return {
    node,
    repository: io.repository,
    flavor: flags.flavor,
    mirror: flags.mirror,
    securityMirror: flags.securityMirror,
    keyring: flags.keyring,
    debs: flags.debs,
    suite: flags.suite,
    snapshot: flags.snapshot,
    cacheDir: flags.cache,
    updateLock: flags.updateLock ?? false,
    frozen: flags.frozen ?? false,
    version: flags.version,
    trust: flags.publicKey,
    kernelArguments: flags.kernelArguments,
    extensions: flags.extension,
    overlay: flags.overlay,
    initramfsInit: flags.initramfsInit,
    progress,
    signal: io.signal,
  };
}
