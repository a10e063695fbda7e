import { hash } from "node:crypto";
import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { makeDirectories, replaceFile } from "@keelson/host/files";
import { readOptional } from "@keelson/host/optional";
import { checkName, FILES, formatReleased, nameOf, parseReleased, TrustDirectory } from "@keelson/trust";
import { parseJsonObject } from "@keelson/types";
import * as z from "zod";
import { AdminError } from "./errors.ts";
import { type ClientFiles, clusterNames, type Environment, homeOf, INDEX, MACHINE_VARIABLES } from "./places.ts";
import { Ca, KnownMachine } from "./schemas/cluster.ts";
import { Address, list } from "./schemas/common.ts";

/** An address of a machine other than the recorded one: a forwarded port, a tunnel, a DNS name. */
const Endpoint = Address.extend({
  /** The key of the machine there, once it has answered. */
  key: z.string().optional(),
  /** Whether the user has named it. Otherwise it is kept only until a recorded address answers. */
  isGiven: z.boolean(),
});
export type Endpoint = z.output<typeof Endpoint>;

/** What a user knows of a cluster, as of the last time that it answered. */
const Knowledge = z.object({
  name: z.string(),
  caBundle: list(Ca),
  revoked: list(z.string()),
  machines: list(KnownMachine),
  servers: list(Address),
  endpoints: list(Endpoint).optional(),
  /** The address that answered last. */
  reached: Address.optional(),
  /** When the cluster last answered. */
  checkedMs: z.number().optional(),
  /** Directory with the files of the machines. */
  site: z.string().optional(),
  /** The only project that the user may deploy. */
  project: z.string().optional(),
});
export type Knowledge = z.output<typeof Knowledge>;

const SavedKnowledge = Knowledge.extend({ version: z.literal(1) }).loose();

/** The value of `KEELSON_CREDENTIAL` is this prefix, followed by a {@link Credential} as JSON in base64url. */
const CREDENTIAL_PREFIX = "keelson-credential1.";
const Credential = z.object({ key: z.string().includes("PRIVATE KEY"), certificate: z.string(), known: Knowledge });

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

  /** Opens the profile in `KEELSON_CREDENTIAL`, or the one that `KEELSON_PROFILE` names, or the only one, or that of this machine. @throws AdminError */
  static async open(env: Environment): Promise<Profile> {
    if (env["KEELSON_CREDENTIAL"]) return await Profile.#ofCredential(env["KEELSON_CREDENTIAL"], env);
    const names = clusterNames(env);
    const name = env["KEELSON_PROFILE"] || (names.length === 1 ? names[0] : undefined);
    if (name !== undefined && names.includes(name)) return await Profile.#read(join(homeOf(env), name));
    if (name === undefined && names.length === 0 && existsSync(MACHINE_VARIABLES)) return await Profile.ofMachine();
    const remedy =
      names.length === 0
        ? "osctl cluster init or create makes one, and osctl login joins one; on a machine of a cluster, use sudo"
        : `set KEELSON_PROFILE to one of ${names.join(", ")}`;
    const problem = name === undefined ? "no cluster is chosen" : `there is no cluster ${name} in ${homeOf(env)}`;
    throw new AdminError(`${problem}: ${remedy}`);
  }

  /** The tools read their key from files, so a credential becomes a profile. That also keeps its renewed certificate for the next command. */
  static async #ofCredential(given: string, env: Environment): Promise<Profile> {
    const text = given.replaceAll(/\s|^["']|["']$/g, "").replace(/^KEELSON_CREDENTIAL=/, "");
    const json = Buffer.from(text.slice(CREDENTIAL_PREFIX.length), "base64url").toString();
    const { data } = Credential.safeParse(parseJsonObject(json));
    // The message never contains the text, which has the key.
    if (!text.startsWith(CREDENTIAL_PREFIX) || data === undefined)
      throw new AdminError(
        "KEELSON_CREDENTIAL is incomplete or damaged: copy the whole line that osctl user add --project printed",
      );
    const directory = join(homeOf(env), ".credentials", hash("sha256", text).slice(0, 16));
    if (existsSync(join(directory, INDEX))) return await Profile.#read(directory);
    const profile = new Profile(directory, data, data.known);
    await profile.create();
    return profile;
  }

  static async #read(directory: string): Promise<Profile> {
    const read = (name: string) => readFile(join(directory, name), "utf8");
    const [index, key, certificate] = await Promise.all([read(INDEX), read("client.key"), read("client.crt")]);
    const known = SavedKnowledge.safeParse(parseReleased(index)).data;
    if (known === undefined) {
      throw new AdminError(
        `${join(directory, INDEX)} is damaged or of a newer version: remove its directory, and use osctl login`,
      );
    }
    return new Profile(directory, { key, certificate }, known);
  }

  /** Opens the identity of this machine, for root. @throws AdminError */
  static async ofMachine(): Promise<Profile> {
    const directory = new TrustDirectory();
    const { key = "", own, caBundle, revoked = [], servers = [] } = (await directory.load()) ?? {};
    if (own === undefined || caBundle === undefined) throw new AdminError("this machine is not part of a cluster");
    const { trusted } = caBundle;
    const known = { name: nameOf(trusted[0]?.certificate ?? ""), caBundle: trusted, revoked, machines: [], servers };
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
      ? [FILES.caBundle, FILES.machine, FILES.machine]
      : ["ca.crt", "client.crt", "client.key"];
    return { ca: join(this.directory, ca), cert: join(this.directory, cert), key: join(this.directory, key) };
  }

  /** Returns the profile as one line for `KEELSON_CREDENTIAL`. Its certificate may expire, because the key is enough to get a new one. */
  toCredential(project: string): string {
    const known = { ...this.#known, revoked: [], machines: [], project };
    const credential: z.input<typeof Credential> = { key: this.key, certificate: this.#certificate, known };
    return CREDENTIAL_PREFIX + Buffer.from(JSON.stringify(credential)).toString("base64url");
  }

  /** Reads what fleetd may have renewed since the identity of this machine was opened. */
  async reload(): Promise<void> {
    const { known, certificate } = await Profile.ofMachine();
    const isCurrent = this.#known.machines.length > 0;
    await this.update(
      { caBundle: known.caBundle, servers: isCurrent ? this.#known.servers : known.servers },
      certificate,
    );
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
    await this.#write(this.files.ca, this.#known.caBundle.map((one) => one.certificate).join(""));
    if (certificate !== undefined) await this.#write(this.files.cert, certificate);
    await this.#write(join(this.directory, INDEX), `${formatReleased({ ...this.#known, version: 1 }, 2)}\n`);
  }

  async #write(path: string, text: string): Promise<void> {
    if ((await readOptional(path)) !== text) await replaceFile(path, text, { mode: 0o600 });
  }
}
