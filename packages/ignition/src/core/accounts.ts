import { CoreError } from "@keelson/types";
import type { Config, ConfigGroup, ConfigUser } from "./schema.ts";

/** The files with users and groups, and the limits of their ids. */
export interface AccountFiles {
  readonly passwd: string;
  readonly shadow: string;
  readonly group: string;
  readonly gshadow: string;
  readonly "login.defs": string;
}

export interface Account {
  readonly uid: number;
  readonly gid: number;
  readonly home: string;
}

/** What useradd(8) takes where its caller says nothing. */
export interface AccountDefaults {
  readonly shell: string;
  /** Days since 1970, for the last change of a password. */
  readonly day: number;
}

/** What useradd(8) gives to users without a group of their own, if there is no group `users`. */
const USERS_GID = 100;
const NO_PASSWORD = "*";
/** A name may not contain what separates fields, and must not look like an option. */
const NAME = /^[a-zA-Z_][\w.-]*\$?$/;

/** An account cannot exist as the configuration wants it. */
export class AccountError extends CoreError<"ERR_IGNITION_ACCOUNT"> {
  readonly code = "ERR_IGNITION_ACCOUNT";
}

/** Adds, changes and removes lines of passwd(5), shadow(5), group(5) and gshadow(5), as useradd(8) and its relatives do. */
export class Accounts {
  readonly #lines: Record<"passwd" | "shadow" | "group" | "gshadow", string[][]>;
  readonly #defs: ReadonlyMap<string, number>;
  readonly #defaults: AccountDefaults;
  readonly #reserved: Record<"passwd" | "group", ReadonlySet<number | undefined>> = {
    passwd: new Set(),
    group: new Set(),
  };

  constructor(files: AccountFiles, defaults: AccountDefaults) {
    const parse = (text: string) =>
      text
        .split("\n")
        .filter((line) => line !== "")
        .map((line) => line.split(":"));
    this.#lines = {
      passwd: parse(files.passwd),
      shadow: parse(files.shadow),
      group: parse(files.group),
      gshadow: parse(files.gshadow),
    };
    const defs = files["login.defs"].matchAll(/^\s*([A-Z_]+)\s+(\d+)\s*$/gm);
    this.#defs = new Map([...defs].map(([, name = "", value]) => [name, Number(value)]));
    this.#defaults = defaults;
  }

  /** Returns the text of a file with all changes. */
  text(file: "passwd" | "shadow" | "group" | "gshadow"): string {
    return this.#lines[file].map((fields) => `${fields.join(":")}\n`).join("");
  }

  account(name: string): Account | undefined {
    const fields = this.#find("passwd", name);
    return fields && { uid: Number(fields[2]), gid: Number(fields[3]), home: fields[5] ?? "/" };
  }

  /** Permissions of new home directories, see login.defs(5). */
  get homeMode(): number {
    const octal = (name: string) => {
      const digits = this.#defs.get(name);
      return digits === undefined ? undefined : Number.parseInt(String(digits), 8);
    };
    return octal("HOME_MODE") ?? 0o777 & ~(octal("UMASK") ?? 0o022);
  }

  groupId(name: string): number | undefined {
    const fields = this.#find("group", name);
    return fields && Number(fields[2]);
  }

  /** Returns the groups that have a user as a member, without its primary one. */
  groupsOf(name: string): readonly string[] {
    return this.#lines.group.filter((fields) => membersOf(fields).includes(name)).map(([group = ""]) => group);
  }

  /** Keeps the ids that users and groups name from others, which may be created first. */
  reserve({ groups, users }: Config["passwd"]): void {
    this.#reserved.passwd = new Set(users.map(({ uid }) => uid));
    this.#reserved.group = new Set(groups.map(({ gid }) => gid));
  }

  ensureGroup({ name, gid, passwordHash = "", shouldExist, system }: ConfigGroup): void {
    if (shouldExist === false) return this.#remove("group", "gshadow", name);
    checkName(name);
    const known = this.#find("group", name);
    if (known !== undefined) {
      if (gid !== undefined) known[2] = String(gid);
      if (passwordHash !== "") this.#ensureLine("gshadow", [name, passwordHash, "", ""])[1] = passwordHash;
      return;
    }
    const id = gid ?? this.#freeId("group", system === true);
    const taken = this.#lines.group.find((fields) => fields[2] === String(id));
    if (taken !== undefined) throw new AccountError(`group ${name}: the id ${id} belongs to ${taken[0]}`);
    this.#lines.group.push([name, "x", String(id), ""]);
    this.#ensureLine("gshadow", [name, passwordHash === "" ? NO_PASSWORD : passwordHash, "", ""]);
  }

  /** @returns groups that did not exist and were created, because the user shall be in them */
  ensureUser(user: ConfigUser): readonly string[] {
    const { name, shouldExist, gecos, homeDir = "", passwordHash, shell = "", uid } = user;
    if (shouldExist === false) {
      const isOwnGroup = this.groupId(name) === this.account(name)?.gid;
      this.#remove("passwd", "shadow", name);
      if (isOwnGroup) this.#remove("group", "gshadow", name);
      for (const file of ["group", "gshadow"] as const)
        for (const fields of this.#lines[file]) withoutMember(fields, name);
      return [];
    }
    checkName(name);
    const created = user.groups.filter((group) => this.groupId(group) === undefined);
    for (const group of created) this.ensureGroup({ ...newGroup(group), system: true });
    const known = this.#find("passwd", name);
    const fields = known ?? this.#newUser(user);
    if (known === undefined) this.#lines.passwd.push(fields);
    if (uid !== undefined) fields[2] = String(uid);
    if ((gecos ?? "") !== "") fields[4] = (gecos ?? "").replaceAll(/[:\n]/g, " ");
    if (homeDir !== "") fields[5] = homeDir;
    if (shell !== "") fields[6] = shell;
    if ((user.primaryGroup ?? "") !== "") fields[3] = String(this.#primaryGroup(user.primaryGroup ?? ""));
    const secret = this.#ensureLine("shadow", [
      name,
      NO_PASSWORD,
      String(this.#defaults.day),
      "0",
      "99999",
      "7",
      "",
      "",
      "",
    ]);
    if (passwordHash !== undefined) {
      secret[1] = passwordHash === "" ? NO_PASSWORD : passwordHash;
      secret[2] = String(this.#defaults.day);
    }
    // Without PAM, sshd refuses the keys of an account whose password starts with "!", as that of root does.
    if (user.sshAuthorizedKeys.length > 0 && /^![!*]*$/.test(secret[1] ?? "")) secret[1] = NO_PASSWORD;
    if (user.groups.length > 0) {
      for (const file of ["group", "gshadow"] as const) {
        for (const line of this.#lines[file]) {
          if (user.groups.includes(line[0] ?? "")) addMember(line, name);
          else withoutMember(line, name);
        }
      }
    }
    return created;
  }

  #newUser({ name, uid, homeDir = "", shell = "", system, noUserGroup, primaryGroup = "" }: ConfigUser): string[] {
    const id = uid ?? this.#freeId("passwd", system === true);
    const taken = this.#lines.passwd.find((fields) => fields[2] === String(id));
    if (taken !== undefined) throw new AccountError(`user ${name}: the id ${id} belongs to ${taken[0]}`);
    if (primaryGroup === "" && noUserGroup !== true && this.groupId(name) === undefined)
      this.ensureGroup({ ...newGroup(name), gid: this.#freeId("group", system === true, id) });
    const own = noUserGroup === true ? undefined : this.groupId(name);
    const gid = primaryGroup === "" ? (own ?? this.groupId("users") ?? USERS_GID) : this.#primaryGroup(primaryGroup);
    const home = homeDir === "" ? `/home/${name}` : homeDir;
    return [name, "x", String(id), String(gid), "", home, shell === "" ? this.#defaults.shell : shell];
  }

  #primaryGroup(group: string): number {
    const id = this.groupId(group) ?? (/^\d+$/.test(group) ? Number(group) : undefined);
    if (id === undefined) throw new AccountError(`group ${group} does not exist`);
    return id;
  }

  /** Returns the id that useradd(8) and groupadd(8) choose: the one after the highest, and for the system the one before the lowest. */
  #freeId(file: "passwd" | "group", isSystem: boolean, preferred?: number): number {
    const [min, max] = isSystem
      ? [this.#defs.get("SYS_UID_MIN") ?? 101, this.#defs.get("SYS_UID_MAX") ?? 999]
      : [this.#defs.get("UID_MIN") ?? 1000, this.#defs.get("UID_MAX") ?? 60_000];
    const used = new Set(this.#lines[file].map((fields) => Number(fields[2])));
    if (preferred !== undefined && !used.has(preferred)) return preferred;
    const inRange = [...used].filter((id) => id >= min && id <= max);
    const step = isSystem ? -1 : 1;
    let next = isSystem ? Math.min(max + 1, ...inRange) - 1 : Math.max(min - 1, ...inRange) + 1;
    while (this.#reserved[file].has(next)) next += step;
    if (next >= min && next <= max) return next;
    for (let id = min; id <= max; id++) if (!used.has(id) && !this.#reserved[file].has(id)) return id;
    throw new AccountError(`no id is free between ${min} and ${max}`);
  }

  #find(file: "passwd" | "shadow" | "group" | "gshadow", name: string): string[] | undefined {
    return this.#lines[file].find((fields) => fields[0] === name);
  }

  #ensureLine(file: "shadow" | "gshadow", line: string[]): string[] {
    const known = this.#find(file, line[0] ?? "");
    if (known !== undefined) return known;
    this.#lines[file].push(line);
    return line;
  }

  #remove(file: "passwd" | "group", secrets: "shadow" | "gshadow", name: string): void {
    for (const one of [file, secrets]) this.#lines[one] = this.#lines[one].filter((fields) => fields[0] !== name);
  }
}

function checkName(name: string): void {
  if (!NAME.test(name)) throw new AccountError(`${JSON.stringify(name)} is not a name for a user or a group`);
}

/** useradd(8) locks the password of a group that it creates. */
const newGroup = (name: string): ConfigGroup => ({ name, passwordHash: "!" });

const membersOf = (fields: readonly string[]): string[] => (fields[3] ?? "").split(",").filter((one) => one !== "");

function addMember(fields: string[] | undefined, name: string): void {
  if (fields !== undefined && !membersOf(fields).includes(name)) fields[3] = [...membersOf(fields), name].join(",");
}

function withoutMember(fields: string[], name: string): void {
  if (membersOf(fields).includes(name))
    fields[3] = membersOf(fields)
      .filter((one) => one !== name)
      .join(",");
}
