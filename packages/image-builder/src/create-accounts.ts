import { chmod, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { replaceFile } from "@keelson/host/files";
import {
  ACCOUNT_FILES,
  type Accounts,
  changedIds,
  isAssigned,
  linesByName,
  missingFrom,
  sysusersFile,
  withoutPassword,
} from "./accounts.ts";
import type { ImageDefinition } from "./definition.ts";
import { ImageDefinitionError } from "./errors.ts";
import { runTool } from "./run-tool.ts";

/** What happens with system users and groups that `image/passwd` and `image/group` do not have. */
export type NewAccounts = "record" | "refuse" | "ignore";

/**
 * Creates the system users and groups of a root file system. They get the ids that `image/` has for them, so that files in /var keep their owners over
 * updates. New ones are recorded there.
 * @throws {ImageDefinitionError} an id differs from the recorded one, or a new account is refused
 */
export async function createAccounts(
  rootfs: string,
  definition: ImageDefinition,
  onNew: NewAccounts,
  report: (text: string) => void,
): Promise<void> {
  const recorded = definition.accounts;
  for (const kind of ACCOUNT_FILES) {
    const path = join(rootfs, "etc", kind);
    const text = await readFile(path, "utf8");
    const missing = missingFrom(linesByName(text), recorded[kind]);
    if (missing.length > 0) await writeReplacing(path, `${[text.trimEnd(), ...missing].join("\n")}\n`);
  }
  await runTool(["chroot", rootfs, "systemd-sysusers"]);
  for (const kind of ACCOUNT_FILES) await normalize(join(rootfs, "etc", kind));
  const accounts = await readAccounts(rootfs);
  // Nobody can log in, but su(1) needs an entry for each user.
  const shadow = [...accounts.passwd.keys()].map((name) => `${name}:!*:::::::\n`);
  await writeReplacing(join(rootfs, "etc/shadow"), shadow.join(""), 0o600);
  // systemd-sysusers fails if a group that it adds to a machine's /etc/group is in this file already. Groups have no passwords.
  await rm(join(rootfs, "etc/gshadow"), { force: true });
  const changed = changedIds(recorded, accounts);
  if (changed.length > 0) throw new ImageDefinitionError(`ids of system users have changed: ${changed.join("; ")}`);
  if (onNew !== "ignore") await recordNew(definition, accounts, onNew, report);
  // One file for all accounts, with the ids of this image.
  const directory = join(rootfs, "usr/lib/sysusers.d");
  for (const name of await readdir(directory)) await rm(join(directory, name));
  await writeReplacing(join(directory, "keelson.conf"), sysusersFile(accounts));
}

/** Returns the users and groups of a root file system. */
export async function readAccounts(rootfs: string): Promise<Accounts> {
  const read = async (kind: keyof Accounts) => linesByName(await readFile(join(rootfs, "etc", kind), "utf8"));
  return { passwd: await read("passwd"), group: await read("group") };
}

/** Reports whether a cached root file system has the recorded ids. */
export async function hasAccountsOf(definition: ImageDefinition, rootfs: string): Promise<boolean> {
  return changedIds(definition.accounts, await readAccounts(rootfs)).length === 0;
}

async function recordNew(
  { directory, accounts: recorded }: ImageDefinition,
  accounts: Accounts,
  onNew: "record" | "refuse",
  report: (text: string) => void,
): Promise<void> {
  for (const kind of ACCOUNT_FILES) {
    const fresh = missingFrom(recorded[kind], accounts[kind]).filter(isAssigned);
    if (fresh.length === 0) continue;
    const path = join(directory, kind);
    const names = fresh.map((line) => line.slice(0, line.indexOf(":"))).join(", ");
    if (onNew === "refuse") throw new ImageDefinitionError(`${path} lacks ${names} (--frozen): build without it once`);
    const text = await readFile(path, "utf8");
    await replaceFile(path, `${[text.trimEnd(), ...fresh.map(withoutPassword)].join("\n")}\n`);
    report(`wrote the ids of ${names} to ${path}: commit it, since machines keep them`);
  }
}

/** Sorts accounts by id and gives all the same password field, so that it does not matter whether a cached layer had them already. */
async function normalize(path: string): Promise<void> {
  const lines = (await readFile(path, "utf8")).trimEnd().split("\n");
  const sorted = lines.map((line) => line.split(":").with(1, "x")).toSorted((a, b) => Number(a[2]) - Number(b[2]));
  await writeReplacing(path, sorted.map((fields) => `${fields.join(":")}\n`).join(""));
}

/** Replaces a file, which can be a hard link, without a change of the other names. */
async function writeReplacing(path: string, content: string, mode = 0o644): Promise<void> {
  await rm(path, { force: true });
  await writeFile(path, content);
  await chmod(path, mode);
}
