import { type AccountFiles, Accounts } from "../accounts.ts";
import type { Config, ConfigUser } from "../schema.ts";

type Passwd = Config["passwd"];

const NO_PASSWORD = "*";

/**
 * Takes back what the last configuration gave to users and the new one does not: groups and passwords. The accounts stay, since files may belong
 * to them and they may be older than the configuration.
 */
export function withoutGrants(files: AccountFiles, last: Passwd, next: Passwd): AccountFiles {
  const wanted = new Map(next.users.map((user) => [user.name, user]));
  const lost = new Set<string>();
  const locked = new Map<string, string>();
  for (const user of last.users) {
    const now: ConfigUser | undefined = wanted.get(user.name);
    for (const group of user.groups) if (now?.groups.includes(group) !== true) lost.add(`${group}:${user.name}`);
    const { passwordHash = "" } = user;
    if (passwordHash !== "" && now?.passwordHash === undefined) locked.set(user.name, passwordHash);
  }
  const leave = (text: string) =>
    editLines(text, (fields) => {
      const members = (fields[3] ?? "").split(",").filter((name) => name !== "" && !lost.has(`${fields[0]}:${name}`));
      return [...fields.slice(0, 3), members.join(","), ...fields.slice(4)];
    });
  const lock = (fields: readonly string[]) =>
    fields[1] !== undefined && fields[1] === locked.get(fields[0] ?? "") ? fields.with(1, NO_PASSWORD) : fields;
  return {
    ...files,
    group: lost.size === 0 ? files.group : leave(files.group),
    gshadow: lost.size === 0 ? files.gshadow : leave(files.gshadow),
    shadow: editLines(files.shadow, lock),
  };
}

const editLines = (text: string, edit: (fields: readonly string[]) => readonly string[]): string =>
  text.replace(/^.+$/gm, (line) => edit(line.split(":")).join(":"));

/** Users and groups of a configuration for a machine that runs, and what it cannot change there. */
export interface KeptAccounts {
  readonly passwd: Passwd;
  readonly messages: readonly string[];
}

/**
 * Leaves ids and home directories of existing accounts as they are, since files belong to the numbers and processes use the directories. Users
 * also stay in groups that somebody else has added them to.
 */
export function keepAccounts(files: AccountFiles, passwd: Passwd): KeptAccounts {
  const accounts = new Accounts(files, { shell: "", day: 0 });
  const messages: string[] = [];
  const keep = <T>(subject: string, what: string, now: T | undefined, wanted: T | undefined): T | undefined => {
    if (now === undefined || wanted === undefined || wanted === "" || now === wanted) return wanted;
    messages.push(
      `${subject} keeps its ${what} ${String(now)}: only the first boot can change it to ${String(wanted)}`,
    );
    return now;
  };
  const groups = passwd.groups.map((group) => ({
    ...group,
    gid: keep(`group ${group.name}`, "id", accounts.groupId(group.name), group.gid),
  }));
  const users = passwd.users.map((user) => {
    const account = accounts.account(user.name);
    if (account === undefined || user.shouldExist === false) return user;
    return {
      ...user,
      uid: keep(`user ${user.name}`, "id", account.uid, user.uid),
      homeDir: keep(`user ${user.name}`, "home directory", account.home, user.homeDir),
      groups: [...new Set([...user.groups, ...accounts.groupsOf(user.name)])],
    };
  });
  return { passwd: { groups, users }, messages };
}

/** Something that changes for a user or a group. */
export interface AccountChange {
  readonly subject: string;
  readonly does: "add" | "change" | "remove" | "keep";
  readonly details: readonly string[];
}

/** Describes the differences between two states of the account files, never with a password. */
export function accountChanges(before: AccountFiles, after: AccountFiles): readonly AccountChange[] {
  const changes = [
    ...compare("group", recordsOf(before.group), recordsOf(after.group), describeGroup),
    ...compare("user", recordsOf(before.passwd), recordsOf(after.passwd), describeUser),
  ];
  const details = new Map(changes.map((change) => [change.subject, change]));
  for (const [kind, file] of [
    ["group", "gshadow"],
    ["user", "shadow"],
  ] as const) {
    const [old, now] = [recordsOf(before[file]), recordsOf(after[file])];
    for (const [name, fields] of now) {
      const subject = `${kind} ${name}`;
      const known = details.get(subject);
      if (old.get(name)?.[1] === fields[1] || known?.does === "add") continue;
      const text = fields[1] === NO_PASSWORD ? "can no longer log in with a password" : "its password changes";
      details.set(subject, { subject, does: "change", details: [...(known?.details ?? []), text] });
    }
  }
  return [...details.values()];
}

type Records = ReadonlyMap<string, readonly string[]>;

const recordsOf = (text: string): Records =>
  new Map(
    text
      .split("\n")
      .filter((line) => line !== "")
      .map((line) => line.split(":"))
      .map((fields) => [fields[0] ?? "", fields]),
  );

function compare(
  kind: string,
  before: Records,
  after: Records,
  describe: (old: readonly string[], now: readonly string[]) => readonly string[],
): readonly AccountChange[] {
  const changes: AccountChange[] = [];
  for (const [name, now] of after) {
    const old = before.get(name);
    const details = describe(old ?? [], now);
    if (old === undefined) changes.push({ subject: `${kind} ${name}`, does: "add", details });
    else if (details.length > 0) changes.push({ subject: `${kind} ${name}`, does: "change", details });
  }
  const removed = [...before.keys()].filter((name) => !after.has(name));
  return [...changes, ...removed.map((name) => ({ subject: `${kind} ${name}`, does: "remove", details: [] }) as const)];
}

const field = (name: string, old: string | undefined, now: string | undefined): readonly string[] =>
  old === now || now === "" || now === undefined
    ? []
    : [old === undefined || old === "" ? `${name} ${now}` : `${name} ${old} -> ${now}`];

function describeGroup(old: readonly string[], now: readonly string[]): readonly string[] {
  const members = (fields: readonly string[]) => (fields[3] ?? "").split(",").filter((name) => name !== "");
  const joins = members(now).filter((name) => !members(old).includes(name));
  const leaves = members(old).filter((name) => !members(now).includes(name));
  return [
    ...field("id", old[2], now[2]),
    ...(joins.length === 0 ? [] : [`with ${joins.join(", ")}`]),
    ...(leaves.length === 0 ? [] : [`without ${leaves.join(", ")}`]),
  ];
}

const describeUser = (old: readonly string[], now: readonly string[]): readonly string[] => [
  ...field("id", old[2], now[2]),
  ...field("group id", old[3], now[3]),
  ...field("name", old[4], now[4]),
  ...field("home", old[5], now[5]),
  ...field("shell", old[6], now[6]),
];

/** Names the users and groups that the last configuration had and the new one does not. Removing them is a decision of the operator. */
export function forgottenAccounts(last: Passwd, next: Passwd): readonly AccountChange[] {
  const left = (kind: string, old: readonly Named[], now: readonly Named[]) =>
    old
      .filter(({ name, shouldExist }) => shouldExist !== false && !now.some((one) => one.name === name))
      .map(
        ({ name }): AccountChange => ({
          subject: `${kind} ${name}`,
          does: "keep",
          details: ["it stays, since files may belong to it; should_exist: false removes it"],
        }),
      );
  return [...left("group", last.groups, next.groups), ...left("user", last.users, next.users)];
}

interface Named {
  readonly name: string;
  readonly shouldExist?: boolean | undefined;
}
