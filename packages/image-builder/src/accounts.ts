import type { Repo } from "@keelson/ostree";
import { ImageDefinitionError } from "./errors.ts";
import { readTexts } from "./read-commit.ts";

/** System users and groups: the lines of passwd(5) and group(5) by name. */
export interface Accounts {
  readonly passwd: ReadonlyMap<string, string>;
  readonly group: ReadonlyMap<string, string>;
}

const FIELDS = { passwd: 7, group: 4 } as const;
export const ACCOUNT_FILES = ["passwd", "group"] as const;

/** Parses the text of passwd or group. @throws {ImageDefinitionError} with the line that is wrong */
export function parseAccounts(kind: keyof typeof FIELDS, text: string, path: string): Map<string, string> {
  const lines = new Map<string, string>();
  const ids = new Map<string, string>();
  for (const [index, line] of text.split(/\r?\n/).entries()) {
    if (line.trim() === "" || line.startsWith("#")) continue;
    const [name = "", , id = ""] = line.split(":");
    const fail = (problem: string) => {
      throw new ImageDefinitionError(`${path}:${index + 1}: ${problem}`);
    };
    if (line.split(":").length !== FIELDS[kind] || name === "" || !/^\d+$/.test(id)) fail(`not a line of ${kind}(5)`);
    if (lines.has(name)) fail(`${name} occurs twice`);
    if (ids.has(id)) fail(`${name} has the id ${id} of ${ids.get(id)}`);
    lines.set(name, line);
    ids.set(id, name);
  }
  return lines;
}

/** Returns the users and groups of a commit. */
export async function accountsOf(repo: Repo, commit: string): Promise<Accounts> {
  const texts = await readTexts(repo, commit, "usr/etc", (name) => name === "passwd" || name === "group");
  return { passwd: linesByName(texts.get("passwd") ?? ""), group: linesByName(texts.get("group") ?? "") };
}

/** Returns the lines of passwd or group by name, without checks. */
export function linesByName(text: string): Map<string, string> {
  const lines = text.split("\n").filter((line) => line.includes(":"));
  return new Map(lines.map((line) => [line.slice(0, line.indexOf(":")), line]));
}

/** Reports whether an account has an id that was assigned on installation. Debian fixes the others, such as those of `root` and the group `users`. */
export function isAssigned(line: string): boolean {
  const id = Number(idOf(line));
  return id >= 100 && id < 1_000 && !line.startsWith("users:");
}

/** Returns the lines of `wanted` whose names are not in `present`. */
export function missingFrom(present: ReadonlyMap<string, string>, wanted: ReadonlyMap<string, string>): string[] {
  return [...wanted].filter(([name]) => !present.has(name)).map(([, line]) => line);
}

/** Describes users and groups whose id differs. Files in /var keep the numbers, so they would belong to somebody else. */
export function changedIds(before: Accounts, after: Accounts): string[] {
  return ACCOUNT_FILES.flatMap((kind) =>
    [...before[kind]].flatMap(([name, line]) => {
      const now = after[kind].get(name);
      if (now === undefined || idOf(now) === idOf(line)) return [];
      return [`${name} has the id ${idOf(now)} and had ${idOf(line)}: put "${line}" in image/${kind}`];
    }),
  );
}

function idOf(line: string): string {
  return line.split(":")[2] ?? "";
}

/**
 * Returns a sysusers.d(5) file with all accounts. systemd-sysusers adds the missing ones at boot: a machine whose /etc/passwd was changed keeps it over
 * updates, without the users that are new in the image.
 */
export function sysusersFile({ passwd, group }: Accounts): string {
  const groupNames = new Map([...group].map(([name, line]) => [idOf(line), name]));
  const groups = [...group].map(([name, line]) => `g ${name} ${idOf(line)}`);
  const users = [...passwd].map(([name, line]) => {
    const [, , uid, gid = "", comment = "", home, shell] = line.split(":");
    return `u ${name} ${uid}:${groupNames.get(gid) ?? gid} "${comment.replaceAll('"', "")}" ${home || "-"} ${shell || "-"}`;
  });
  const members = [...group].flatMap(([name, line]) =>
    (line.split(":")[3] ?? "")
      .split(",")
      .filter(Boolean)
      .map((user) => `m ${user} ${name}`),
  );
  return `${["# Made by the image's build from /etc/passwd and /etc/group.", ...groups, ...users, ...members].join("\n")}\n`;
}

/** Replaces the `x`, which refers to /etc/shadow, by `*`: no password is valid. */
export function withoutPassword(line: string): string {
  return line.replace(/^([^:]+):[^:]*/, "$1:*");
}

/** Adds the accounts to which only an earlier version has assigned ids. */
export function withEarlier(own: Accounts, earlier: Accounts = own): Accounts {
  const merge = (kind: keyof Accounts) =>
    linesByName(
      [...own[kind].values(), ...missingFrom(own[kind], earlier[kind]).filter(isAssigned).map(withoutPassword)].join(
        "\n",
      ),
    );
  return { passwd: merge("passwd"), group: merge("group") };
}
