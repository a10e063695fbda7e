import { isIPv4 } from "node:net";
import { basename, join, resolve } from "node:path";
import { ownName, Profile, signAdmin } from "@keelson/admin-client";
import { clusterNames } from "@keelson/admin-client/places";
import { FlagError } from "@keelson/cli";
import { readText } from "@keelson/cli/input";
import { replaceFile } from "@keelson/host/files";
import * as trust from "@keelson/trust";
import { type Command, Option } from "commander";
import type { Io } from "../io.ts";
import { checkGateway, hostOf, type SiteMachine } from "./butane.ts";
import { describeWindow, normalizeWindow } from "./maintenance-window.ts";
import { passphraseFor, Site, shown } from "./site.ts";

export const SERVERS_MAX = 7;
const CA_KEY_FILE = "authority.key";
const MACHINES_MAX = 1_000;

/** The flags of all commands that make a new cluster. */
export interface NewClusterFlags {
  readonly name?: string;
  readonly user: string;
  readonly passphraseFile?: string;
  readonly sshKey?: string;
  readonly gateway?: string;
  readonly dns?: string;
  readonly updateServer?: string;
  /** Not set for an adopted cluster, whose machines keep their settings. */
  readonly maintenanceWindow?: string;
}

export interface CreateFlags extends NewClusterFlags {
  readonly machines?: number;
  readonly servers?: number;
  readonly addresses?: string;
}

/** Adds the flags of a command that makes a new cluster. */
export function withNewClusterFlags(made: Command): Command {
  return made
    .option("--name <name>", "name of the cluster (default: the name of the directory)")
    .addOption(new Option("--user <name>", "your user name in the cluster").default(ownName(), "your login name"))
    .option(
      "--passphrase-file <file>",
      "read the recovery file's passphrase from this file (default: a random passphrase, saved in your profile)",
    )
    .option("--ssh-key <file>", "public SSH keys for the user 'core' (default: none, and the SSH server stays off)")
    .option("--update-server <url>", "server from which the machines get OS updates")
    .option(
      "--gateway <address>",
      "gateway for machines with a static address (default: the first address in their subnet)",
    )
    .option("--dns <address>", "DNS server for machines with a static address (default: the gateway)");
}

/** Returns where a profile has the CA's key, until the first machine has it. */
export function caKeyFile({ directory }: Pick<Profile, "directory">): string {
  return join(directory, CA_KEY_FILE);
}

/** `osctl cluster create`: writes files only. */
export async function createCluster(directory: string, flags: CreateFlags, io: Io): Promise<void> {
  const machines = machinesOf(flags);
  const servers = machines.flatMap(({ role, address }) =>
    role === "server" && address ? trust.parseAddresses(hostOf(address)) : [],
  );
  const { site, profile, advice } = await newCluster(directory, flags, async (made, ca) => {
    for (const [i, machine] of machines.entries()) {
      const token =
        i === 0 ? { ...trust.newSecret(), id: trust.FIRST_TOKEN, servers: [] } : { ...trust.newSecret(), servers };
      await made.put(machine, trust.formatToken({ ...token, ca }), io);
    }
  });
  const start =
    servers.length > 0
      ? "osctl cluster bootstrap"
      : `osctl cluster bootstrap ${machines.map(({ name }) => `ADDRESS-OF-${name}`).join(" ")}`;
  const files = machines.map(
    ({ name, role, address }) => `     ${shown(site.configOf(name))}  (${role}, ${address ?? "DHCP"})\n`,
  );
  io.out(`The cluster ${profile.known.name} has a Butane file for each machine in ${shown(site.directory)}. Next:
  1. Boot a machine with each of these files:
${files.join("")}  2. export KEELSON_PROFILE=${profile.known.name}
  3. ${start}
${describeWindow(flags.maintenanceWindow)}
${advice}\n`);
}

/** Makes the CA, the recovery file, the site and the operator's profile. `addMachines` receives the site and the id of the CA. */
export async function newCluster(
  directory: string,
  flags: NewClusterFlags,
  addMachines?: (site: Site, ca: string) => Promise<void>,
) {
  const name = trust.checkName(flags.name ?? basename(resolve(directory)));
  const home = Profile.directoryOf(process.env, name);
  // Either would lose the keys of a cluster that may be running.
  if (Site.exists(directory))
    throw new Error(
      `${directory} has a cluster already. Choose another directory, or use osctl cluster add to add a machine to that cluster.`,
    );
  if (clusterNames(process.env).includes(name))
    throw new Error(`you have a cluster ${name} already: choose another --name, or remove ${home}`);
  const site = new Site(directory, { name, machines: [], ...(await settingsOf(flags)) });
  const [key, own] = [trust.newPrivateKey(), trust.newPrivateKey()];
  const ca = { id: trust.keyIdOf(key), certificate: trust.caCertificate(name, key, Date.now()) };
  const certificate = signAdmin({ ...ca, key }, own, trust.checkName(flags.user));
  const { passphrase, advice } = await passphraseFor(home, flags.passphraseFile);
  await site.writeSecret(site.recoveryFile, trust.encodeRecovery({ ...ca, key }, passphrase));
  await addMachines?.(site, ca.id);
  const profile = new Profile(
    home,
    { key: own, certificate },
    { name, caBundle: [ca], revoked: [], machines: [], servers: [], site: site.directory },
  );
  await profile.create();
  await replaceFile(caKeyFile(profile), key, { mode: 0o600 });
  await site.save();
  return {
    site,
    profile,
    advice: `Keep a copy of ${shown(site.recoveryFile)} elsewhere: you will need it to regain access if you lose this computer.${advice}`,
  };
}

async function settingsOf({ sshKey, gateway, dns, updateServer, maintenanceWindow = "none" }: NewClusterFlags) {
  for (const [flag, value] of Object.entries({ gateway, dns })) {
    if (value !== undefined && !isIPv4(value)) throw new FlagError(`--${flag} ${value} is not an IPv4 address`);
  }
  if (updateServer !== undefined && !/^https?:\/\/[^\s"'\\$]+$/.test(updateServer))
    throw new FlagError(`--update-server ${updateServer} is not an http or https URL`);
  const lines = sshKey === undefined ? [] : (await readText(sshKey)).split(/\r?\n/).map((line) => line.trim());
  const sshKeys = lines.filter((line) => line !== "" && !line.startsWith("#"));
  if (!sshKeys.every((line) => /(?:^|\s)(?:ssh|ecdsa|sk)-\S+ AAAA/.test(line)))
    throw new FlagError(`--ssh-key ${sshKey} is not a file of public keys, such as id_ed25519.pub`);
  return { sshKeys, gateway, dns, updateServer, maintenanceWindow: normalizeWindow(maintenanceWindow) };
}

function machinesOf(flags: CreateFlags): SiteMachine[] {
  const addresses =
    flags.addresses
      ?.split(/[\s,]+/)
      .filter(Boolean)
      .map(parseAddress) ?? [];
  const { machines: count = addresses.length || 3, servers = count < 3 ? 1 : 3 } = flags;
  if (count < 1 || count > MACHINES_MAX) throw new FlagError(`--machines must be from 1 to ${MACHINES_MAX}`);
  if (servers < 1 || servers > Math.min(count, SERVERS_MAX))
    throw new FlagError(`--servers must be from 1 to ${Math.min(count, SERVERS_MAX)}`);
  if (addresses.length > 0 && new Set(addresses.map(hostOf)).size !== count)
    throw new FlagError(`--addresses needs ${count} different addresses, one for each machine`);
  for (const address of addresses) checkGateway(address, flags);
  return Array.from({ length: count }, (_, i) => ({
    name: `m${i + 1}`,
    role: i < servers ? "server" : "worker",
    address: addresses[i],
  }));
}

/** Parses `ADDRESS[/PREFIX][@INTERFACE]`, and adds the prefix 24 if there is none. The interface is a name or a MAC address. @throws FlagError */
export function parseAddress(text: string): string {
  const [, host = "", bits = "24", device = ""] =
    /^([\d.]+)(?:\/([1-9]|[12]\d|3[0-2]))?(@(?:[\w.-]{1,15}|[\da-f]{2}(?::[\da-f]{2}){5}))?$/i.exec(text) ?? [];
  if (isIPv4(host)) return `${host}/${bits}${device}`;
  throw new FlagError(
    `${JSON.stringify(text)} is not an address such as 192.168.122.11, 10.0.0.11/16 or 10.0.0.11@eno1`,
  );
}
