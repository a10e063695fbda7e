import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { makeDirectories, replaceFile } from "@keelson/host/files";
import { type Address, type Authority, checkName, FILES, type KeyId, nameOf, TrustDirectory } from "@keelson/trust";
import { parseJsonObject } from "@keelson/types";
import type { KnownMachine } from "./calls.ts";
import { DeskError } from "./errors.ts";
import { type ClientFiles, clusterNames, type Environment, homeOf, INDEX, MACHINE_VARIABLES } from "./places.ts";

/** An address at which a machine has answered, other than the one that the cluster has recorded: a forwarded port, a tunnel, a DNS name. */
export interface Endpoint extends Address {
  /** The key of the machine there, once it has answered. */
  readonly key?: KeyId | undefined;
  /** Whether the user has named it. Otherwise it is kept only until a recorded address answers. */
  readonly isGiven: boolean;
}

/** What a user knows of a cluster, as of the last time that it answered. */
export interface Knowledge {
  readonly name: string;
  readonly authorities: readonly Authority[];
  readonly revoked: readonly KeyId[];
  readonly machines: readonly KnownMachine[];
  /** Addresses of the voters. */
  readonly servers: readonly Address[];
  readonly endpoints?: readonly Endpoint[];
  /** The address that answered last. */
  readonly reached?: Address;
  /** When the cluster last answered. */
  readonly checkedMs?: number;
  /** Directory with the files of the machines. */
  readonly site?: string;
}

/** A user's key and certificate for one cluster, and what is known of it. */
export class Profile {
  readonly directory: string;
  readonly key: string;
  /** Whether this is the identity of a machine, which fleetd keeps. */
  readonly isMachine: boolean;
  #certificate: string;
  #known: Knowledge;

  constructor(
    directory: string,
    own: { readonly key: string; readonly certificate: string },
    known: Knowledge,
    isMachine = false,
  ) {
    this.directory = directory;
    this.key = own.key;
    this.isMachine = isMachine;
    this.#certificate = own.certificate;
    this.#known = known;
  }

  /** Returns the directory of the profile for a cluster. @throws TrustError for an invalid name */
  static directoryOf(env: Environment, name: string): string {
    return join(homeOf(env), checkName(name));
  }

  /** Opens the profile that `KEELSON_PROFILE` names, or else the only one, or else that of this machine. @throws DeskError */
  static async open(env: Environment): Promise<Profile> {
    const names = clusterNames(env);
    const name = env["KEELSON_PROFILE"] || (names.length === 1 ? names[0] : undefined);
    if (name !== undefined && names.includes(name)) return await Profile.#read(join(homeOf(env), name));
    if (name === undefined && names.length === 0 && existsSync(MACHINE_VARIABLES)) return await Profile.#ofMachine();
    const remedy =
      names.length === 0
        ? "osctl cluster create makes one, and osctl login joins one; on a machine of a cluster, use sudo"
        : `set KEELSON_PROFILE to one of ${names.join(", ")}`;
    const problem = name === undefined ? "no cluster is chosen" : `there is no cluster ${name} in ${homeOf(env)}`;
    throw new DeskError(`${problem}: ${remedy}`);
  }

  static async #read(directory: string): Promise<Profile> {
    const read = (name: string) => readFile(join(directory, name), "utf8");
    const [index, key, certificate] = await Promise.all([read(INDEX), read("client.key"), read("client.crt")]);
    const known = parseJsonObject(index);
    if (
      known?.["version"] !== 1 ||
      !["authorities", "revoked", "machines", "servers"].every((list) => Array.isArray(known[list]))
    ) {
      throw new DeskError(
        `${join(directory, INDEX)} is damaged or of a newer version: remove its directory, and use osctl login`,
      );
    }
    return new Profile(directory, { key, certificate }, known as unknown as Knowledge);
  }

  static async #ofMachine(): Promise<Profile> {
    const directory = new TrustDirectory();
    const { key = "", own, authorities, revoked = [], servers = [] } = (await directory.load()) ?? {};
    if (own === undefined || authorities === undefined) throw new DeskError("this machine is not part of a cluster");
    const { trusted } = authorities;
    const known = { name: nameOf(trusted[0]?.certificate ?? ""), authorities: trusted, revoked, machines: [], servers };
    return new Profile(directory.path, { key, certificate: own.certificate }, known, true);
  }

  get known(): Knowledge {
    return this.#known;
  }

  get certificate(): string {
    return this.#certificate;
  }

  get files(): ClientFiles {
    const [ca, cert, key] = this.isMachine
      ? [FILES.authorities, FILES.machine, FILES.machine]
      : ["ca.crt", "client.crt", "client.key"];
    return { ca: join(this.directory, ca), cert: join(this.directory, cert), key: join(this.directory, key) };
  }

  /** Writes a new profile. It exists with its last file. */
  async create(): Promise<void> {
    await makeDirectories(this.directory, 0o700);
    await this.#write(this.files.key, this.key);
    await this.update({}, this.#certificate);
  }

  /** Notes what is new, and a new certificate. */
  async update(changes: Partial<Knowledge>, certificate?: string): Promise<void> {
    this.#known = { ...this.#known, ...changes };
    this.#certificate = certificate ?? this.#certificate;
    if (this.isMachine) return;
    await this.#write(this.files.ca, this.#known.authorities.map((one) => one.certificate).join(""));
    if (certificate !== undefined) await this.#write(this.files.cert, certificate);
    await this.#write(join(this.directory, INDEX), `${JSON.stringify({ ...this.#known, version: 1 }, null, 2)}\n`);
  }

  async #write(path: string, text: string): Promise<void> {
    if ((await readFile(path, "utf8").catch(() => undefined)) !== text) await replaceFile(path, text, { mode: 0o600 });
  }
}
