import { existsSync } from "node:fs";
import type { AccountFiles } from "../../core/accounts.ts";
import type { Config } from "../../core/schema.ts";
import { type Journal, PATH_STEP } from "../journal.ts";
import { removeHome } from "./home.ts";
import type { Root } from "./root.ts";
import { parseOriginal } from "./state.ts";
import { Users } from "./users.ts";

/** What attempts to apply a configuration may have changed, as it was before the first one. */
interface Original {
  readonly files: AccountFiles;
  /** Users and groups that an attempt has named. */
  readonly names: readonly string[];
  /** Home directories that did not exist, or only because of files in them. */
  readonly homes: readonly string[];
}

/** Creates the users and groups of a configuration, as if no interrupted attempt with another configuration had changed any. */
export async function applyUsers(
  root: Root,
  passwd: Config["passwd"],
  journal: Journal,
  log: (message: string) => void,
): Promise<Users> {
  let users = new Users(root, log);
  const steps = new Map(journal.found);
  const isNew = (home: string): boolean => {
    const step = PATH_STEP + home;
    return steps.has(step) ? parseOriginal(steps.get(step)) === undefined : !existsSync(root.resolve(home));
  };
  const look = (earlier: string | undefined): string => {
    const known = earlier === undefined ? undefined : (JSON.parse(earlier) as Original);
    const { files = users.before, names = [], homes = [] } = known ?? {};
    return JSON.stringify({
      files,
      names: [...new Set([...names, ...namesIn(passwd)])],
      homes: [...new Set([...homes, ...newHomes(passwd, files).filter(isNew)])],
    } satisfies Original);
  };
  const act = async (isRepeated: boolean, before = "{}") => {
    const { files, names, homes } = JSON.parse(before) as Original;
    if (isRepeated) {
      for (const home of homes) await removeHome(root.resolve(home), log);
      users = new Users(root, log, (found) => restore(found, files, new Set(names)));
    }
    const gone = passwd.users.filter(({ shouldExist }) => shouldExist === false).map(({ name }) => users.keys(name));
    await users.apply(passwd);
    for (const account of gone)
      if (account !== undefined) await removeHome(root.resolve(account.home), log, account.uid);
  };
  await journal.step("users", look, act, { content: JSON.stringify(passwd), isThere: () => true });
  return users;
}

const namesIn = ({ groups, users }: Config["passwd"]): readonly string[] => [
  ...groups.map(({ name }) => name),
  ...users.flatMap((user) => [user.name, user.primaryGroup ?? "", ...user.groups]),
];

/** Returns the home directories of users that are not in passwd(5) yet. */
const newHomes = ({ users }: Config["passwd"], { passwd }: AccountFiles): readonly string[] =>
  users
    .filter(({ name, noCreateHome }) => noCreateHome !== true && !`\n${passwd}`.includes(`\n${name}:`))
    .map(({ name, homeDir = "" }) => (homeDir === "" ? `/home/${name}` : homeDir));

/** Returns the files with the original lines of some users and groups. Those of others may have been changed meanwhile, such as a password of root. */
function restore(found: AccountFiles, original: AccountFiles, names: ReadonlySet<string>): AccountFiles {
  const linesOf = (text: string) => text.split("\n").filter((line) => line !== "");
  const nameOf = (line: string) => line.slice(0, line.indexOf(":"));
  const restoreFile = (now: string, then: string): string => {
    const old = new Map(linesOf(then).map((line) => [nameOf(line), line]));
    const lines = linesOf(now).flatMap((line) => (names.has(nameOf(line)) ? (old.get(nameOf(line)) ?? []) : line));
    const known = new Set(lines.map(nameOf));
    // An attempt may also have removed a user.
    const removed = [...old].filter(([name]) => names.has(name) && !known.has(name)).map(([, line]) => line);
    return [...lines, ...removed].map((line) => `${line}\n`).join("");
  };
  return {
    ...found,
    passwd: restoreFile(found.passwd, original.passwd),
    shadow: restoreFile(found.shadow, original.shadow),
    group: restoreFile(found.group, original.group),
    gshadow: restoreFile(found.gshadow, original.gshadow),
  };
}
