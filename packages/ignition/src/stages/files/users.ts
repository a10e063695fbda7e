import { existsSync, lstatSync, readFileSync } from "node:fs";
import { chmod } from "node:fs/promises";
import { dirname, join } from "node:path";
import { makeDirectories } from "@keelson/host/files";
import { type Account, type AccountFiles, Accounts } from "../../core/accounts.ts";
import type { Config, ConfigUser } from "../../core/schema.ts";
import { type Owners, setOwner } from "./access.ts";
import { changeHome, createHome } from "./home.ts";
import type { Root } from "./root.ts";
import { writeWhole } from "./write.ts";

const DAY_MS = 86_400_000;
/** passwd is the last: a user exists when all the others are there. */
const FILES = [
  ["gshadow", 0o640],
  ["group", 0o644],
  ["shadow", 0o640],
  ["passwd", 0o644],
] as const;

/** Users and groups of a machine, as they are in its files. */
export class Users implements Owners {
  readonly #root: Root;
  readonly #accounts: Accounts;
  readonly #log: (message: string) => void;
  /** Users that exist and are named, as they were. */
  readonly #known = new Map<string, Account>();
  /** The files as they were when this object was created. */
  readonly before: AccountFiles;

  /** @param edit changes the files before users and groups are added to them */
  constructor(root: Root, log: (message: string) => void, edit = (files: AccountFiles): AccountFiles => files) {
    this.#root = root;
    this.#log = log;
    const read = (name: string) => {
      const path = root.resolve(`/etc/${name}`);
      return existsSync(path) ? readFileSync(path, "utf8") : "";
    };
    const names = ["passwd", "shadow", "group", "gshadow", "login.defs"] as const;
    this.before = Object.fromEntries(names.map((name) => [name, read(name)])) as Record<keyof AccountFiles, string>;
    const hasBash = ["/bin/bash", "/usr/bin/bash"].some((path) => existsSync(root.resolve(path)));
    // useradd(8) has the same default where nothing is installed yet.
    const shell = hasBash || !existsSync(root.resolve("/bin/sh")) ? "/bin/bash" : "/bin/sh";
    this.#accounts = new Accounts(edit(this.before), { shell, day: Math.floor(Date.now() / DAY_MS) });
  }

  uid(name: string): number {
    const account = this.#accounts.account(name);
    if (account === undefined) throw new Error(`user ${name} does not exist`);
    return account.uid;
  }

  gid(name: string): number {
    const id = this.#accounts.groupId(name);
    if (id === undefined) throw new Error(`group ${name} does not exist`);
    return id;
  }

  /** Returns where the SSH keys of a user are, and who owns them; undefined if the user does not exist. */
  keys(name: string): (Account & { readonly path: string }) | undefined {
    const hasFragments = process.env["IGNITION_WRITE_AUTHORIZED_KEYS_FRAGMENT"] === "true";
    const file = hasFragments ? "authorized_keys.d/ignition" : "authorized_keys";
    const account = this.#accounts.account(name);
    return account === undefined ? undefined : { ...account, path: join(account.home, ".ssh", file) };
  }

  /** The files with all changes. */
  get after(): AccountFiles {
    const texts = FILES.map(([name]) => [name, this.#accounts.text(name)]);
    return { ...this.before, ...(Object.fromEntries(texts) as Record<(typeof FILES)[number][0], string>) };
  }

  /** Creates, changes and removes what the configuration names, with home directories and folders for SSH keys. */
  async apply(passwd: Config["passwd"]): Promise<void> {
    this.ensure(passwd);
    await this.write(passwd);
  }

  /** Makes the changes in memory, so that new users and groups have their numbers. */
  ensure(passwd: Config["passwd"]): void {
    const { groups, users } = passwd;
    this.#accounts.reserve(passwd);
    for (const group of groups) this.#accounts.ensureGroup(group);
    for (const { name } of users) {
      const account = this.#accounts.account(name);
      if (account !== undefined) this.#known.set(name, account);
    }
    for (const user of users) {
      for (const group of this.#accounts.ensureUser(user))
        this.#log(`group ${group} did not exist and is created for ${user.name}`);
    }
  }

  /** Writes the changes to the machine. Files that stay the same are left alone. */
  async write({ users }: Config["passwd"]): Promise<void> {
    for (const user of users) if (user.shouldExist !== false) await this.#makeHome(user);
    const { after } = this;
    for (const [name, mode] of FILES) {
      if (after[name] === this.before[name]) continue;
      const path = this.#root.resolve(`/etc/${name}`);
      const found = lstatSync(path, { throwIfNoEntry: false });
      await writeWhole(path, after[name], found === undefined ? mode : found.mode & 0o7777, async (temporary) => {
        if (found !== undefined) await setOwner(temporary, found);
      });
    }
  }

  async #makeHome(user: ConfigUser): Promise<void> {
    const account = this.#accounts.account(user.name);
    if (account === undefined) return;
    const home = this.#root.resolve(account.home);
    const known = this.#known.get(user.name);
    if (known !== undefined) await changeHome(this.#root.resolve(known.home), known, home, account, this.#log);
    else if (user.noCreateHome !== true && !existsSync(home))
      await createHome(home, this.#root.resolve("/etc/skel"), account, this.#accounts.homeMode);
    if (user.sshAuthorizedKeys.length === 0) return;
    await this.#makeFolders(this.#root.resolve(this.keys(user.name)?.path ?? ""), home, account);
  }

  /** Makes the folders between a home directory and a file in it, which sshd accepts only if nobody else can write there. */
  async #makeFolders(path: string, home: string, account: Account): Promise<void> {
    const missing: string[] = [];
    for (let at = dirname(path); at.startsWith(`${home}/`) && !existsSync(at); at = dirname(at)) missing.unshift(at);
    await makeDirectories(dirname(path), 0o700);
    for (const folder of missing) {
      await chmod(folder, 0o700);
      await setOwner(folder, account);
    }
  }
}
