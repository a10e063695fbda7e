import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { readFile, rm } from "node:fs/promises";
import { join, relative, resolve } from "node:path";
import type { Profile } from "@keelson/admin-client";
import { decodeText } from "@keelson/cli";
import { createFile, makeDirectories, replaceFile } from "@keelson/host/files";
import { readOptional } from "@keelson/host/optional";
import { formatReleased, parseReleased, parseToken, type Token } from "@keelson/trust";
import { formatErrorChain } from "@keelson/types";
import * as z from "zod";
import type { Io } from "../io.ts";
import { butaneOf, type SiteMachine, type SiteSettings } from "./butane.ts";
import { translate } from "./translate.ts";

const INDEX = "cluster.json";
const JOIN_FILE = "/etc/keelson/join.env";

/** What `cluster.json` of a site has. The first machine is the one that bootstraps the cluster. */
export interface SiteIndex extends SiteSettings {
  readonly name: string;
  readonly machines: readonly SiteMachine[];
}

const SiteIndex: z.ZodType<SiteIndex> = z.looseObject({
  name: z.string(),
  machines: z.array(
    z.looseObject({ name: z.string(), role: z.enum(["server", "worker"]), address: z.string().optional() }),
  ),
  sshKeys: z.array(z.string()),
  gateway: z.string().optional(),
  dns: z.string().optional(),
  updateServer: z.string().optional(),
  maintenanceWindow: z.string().optional(),
});

/** The directory with a Butane file for each machine of a cluster, for version control. Tokens and the recovery file are in `secrets`, which git ignores. */
export class Site {
  readonly directory: string;
  #index: SiteIndex;

  constructor(directory: string, index: SiteIndex) {
    this.directory = resolve(directory);
    this.#index = index;
  }

  static exists(directory: string): boolean {
    return existsSync(join(directory, INDEX));
  }

  /** Opens the site of a cluster, and notes in the profile where it is. */
  static async open(profile: Profile, given?: string): Promise<Site> {
    const directory = given ?? profile.known.site;
    if (directory === undefined || !Site.exists(directory)) {
      throw new Error(
        `${directory === undefined ? "the cluster's directory is unknown" : `${directory} has no ${INDEX}`}: use --site to specify the directory that osctl cluster create wrote`,
      );
    }
    const index = SiteIndex.safeParse(parseReleased(decodeText(await readFile(join(directory, INDEX)), INDEX))).data;
    if (index?.name !== profile.known.name) {
      throw new Error(`${join(directory, INDEX)} is damaged, or does not belong to the cluster ${profile.known.name}`);
    }
    const site = new Site(directory, index);
    await profile.update({ site: site.directory });
    return site;
  }

  /** Opens the site of a cluster if this computer has it. A damaged one is reported, and does not stop the command. */
  static async find(profile: Profile, io: Io): Promise<Site | undefined> {
    const { site } = profile.known;
    if (site === undefined || !Site.exists(site)) return undefined;
    return await Site.open(profile).catch((error: unknown) => {
      io.err(`osctl: ${formatErrorChain(error)}\n`);
      return undefined;
    });
  }

  /** Opens the site for the files of a new machine. A cluster of `osctl cluster init` has none until one is named. */
  static async openForNewMachine(profile: Profile, given?: string): Promise<Site | undefined> {
    const { name, site } = profile.known;
    if (site === undefined && given === undefined) return undefined;
    if (site === undefined && given !== undefined && !Site.exists(given)) {
      await makeDirectories(given);
      await new Site(given, { name, machines: [], sshKeys: [] }).save();
    }
    return await Site.open(profile, given);
  }

  get machines(): readonly SiteMachine[] {
    return this.#index.machines;
  }

  get recoveryFile(): string {
    return this.#secret(`${this.#index.name}.recovery`);
  }

  /** Returns the path of the file with which a machine boots. */
  configOf(name: string): string {
    return this.#secret(`${name}.ign`);
  }

  /** Returns the path of the key that unlocks an encrypted machine without its TPM. */
  recoveryKeyFile(name: string): string {
    return this.#secret(`${name}.recovery-key`);
  }

  tokenFile(name: string): string {
    return this.#secret(`${name}.join`);
  }

  /** Gives an existing Butane file the address and role of a repeated `osctl cluster add`. @throws Error if the operator has to edit it */
  async correct(machine: SiteMachine): Promise<void> {
    const { name, address } = machine;
    const butane = join(this.directory, `${name}.bu`);
    const [text, before] = [await readOptional(butane), this.machines.find((one) => one.name === name)];
    if (text === undefined) return;
    if (before !== undefined && text === butaneOf(before, this.#index))
      return await replaceFile(butane, butaneOf(machine, this.#index));
    if (address === undefined || text.split(/[^\d./]+/).includes(address)) return;
    throw new Error(
      `${shown(butane)} exists without the address ${address}, and may contain your changes: correct the address there or delete the file, and repeat the command`,
    );
  }

  /** Writes a machine's files. A Butane file that exists is the operator's, and stays. */
  async put(machine: SiteMachine, token: string, io: Io): Promise<void> {
    const butane = join(this.directory, `${machine.name}.bu`);
    await this.writeSecret(this.tokenFile(machine.name), `KEELSON_JOIN=${token}\n`);
    if (!existsSync(butane)) await createFile(butane, butaneOf(machine, this.#index));
    await this.render(machine.name, io);
    const isKnown = this.machines.some(({ name }) => name === machine.name);
    const machines = isKnown
      ? this.machines.map((one) => (one.name === machine.name ? machine : one))
      : [...this.machines, machine];
    this.#index = { ...this.#index, machines };
  }

  /** Forgets a machine. Its Butane file stays. */
  async drop(name: string): Promise<void> {
    this.#index = { ...this.#index, machines: this.machines.filter((one) => one.name !== name) };
    for (const file of [this.configOf(name), this.tokenFile(name)]) await rm(file, { force: true });
    await this.save();
  }

  /** Returns the token of a machine, unless its file is gone. */
  async tokenOf(name: string): Promise<Token | undefined> {
    const file = this.tokenFile(name);
    return existsSync(file) ? parseToken(await readFile(file, "utf8")) : undefined;
  }

  /** Writes the file with which a machine boots. */
  async render(name: string, io: Io): Promise<void> {
    const text = await readFile(this.tokenFile(name), "utf8");
    const json = await translate(shown(join(this.directory, `${name}.bu`)), io, { path: JOIN_FILE, text });
    await this.writeSecret(this.configOf(name), `${json}\n`);
  }

  async writeSecret(path: string, text: string): Promise<void> {
    await makeDirectories(this.directory);
    await makeDirectories(this.#secret(""), 0o700);
    await replaceFile(this.#secret(".gitignore"), "*\n");
    await replaceFile(path, text, { mode: 0o600 });
  }

  async save(): Promise<void> {
    await replaceFile(join(this.directory, INDEX), `${formatReleased(this.#index, 2)}\n`);
  }

  #secret(name: string): string {
    return join(this.directory, "secrets", name);
  }
}

/** Returns a path as the user would type it. */
export function shown(path: string): string {
  const below = relative(".", path);
  return below.startsWith("..") ? path : below;
}

/** Returns the passphrase for a new recovery file: the given one, or else one that is kept in the profile until the operator moves it elsewhere. */
export async function passphraseFor(
  profileDirectory: string,
  given: string | undefined,
): Promise<{ passphrase: string; advice: string }> {
  const file = given ?? join(profileDirectory, "recovery.passphrase");
  if (given === undefined && !existsSync(file)) {
    await makeDirectories(profileDirectory, 0o700);
    await replaceFile(
      file,
      `${randomBytes(15)
        .toString("hex")
        .replace(/.{6}(?=.)/g, "$&-")}\n`,
      { mode: 0o600 },
    );
  }
  const advice = given === undefined ? ` Its passphrase is in ${file}: move it to your password manager.` : "";
  return { passphrase: await readFile(file, "utf8"), advice };
}
