import { join, resolve } from "node:path";
import { listOptional } from "@keelson/host/optional";
import { quoteShellWord } from "@keelson/types";
import { DataDirError } from "../core/errors.ts";
import { dataDirError } from "../start/path-error.ts";
import { storeDir } from "../start/store-dir.ts";
import { type DataDirContent, inspectDataDir, lastWrite, latest, type UpstreamFiles } from "./data-dir-content.ts";

/**
 * Refuses a directory with data that a starting member would ignore: upstream's, or that of an unfinished restore. Changes nothing.
 *
 * @throws DataDirError that names the command to run
 * @internal
 */
export async function checkDataDir(given: string, walDir = ""): Promise<DataDirContent> {
  const dataDir = resolve(given);
  const content = await inspectDataDir(dataDir, walDir).catch(async (cause: unknown) => {
    throw await dataDirError(dataDir, cause);
  });
  const { hasStore, isMigrated, parts, upstream } = content;
  if (upstream === undefined || isMigrated) {
    if (hasStore || parts.length === 0) return content;
    const problem = `${dataDir} holds a restore or migration that has not finished: run it again, or remove what it left`;
    throw new DataDirError(withCommands(problem, { remove: `rm -r ${parts.map(quoteShellWord).join(" ")}` }), {
      dataDir,
    });
  }
  const problem = hasStore ? await describeBoth(dataDir, upstream) : describeUpstream(dataDir, upstream);
  throw new DataDirError(problem, { dataDir });
}

/** Returns the command that converts upstream's data in place. */
export function migrateCommand(dataDir: string, { database, log }: UpstreamFiles): string {
  const source = log === undefined && database !== undefined ? database : dataDir;
  const isApart = log !== undefined && log !== join(dataDir, "member", "wal");
  const walDir = isApart ? ` --wal-dir ${quoteShellWord(log)}` : "";
  return `etcdutl migrate-from ${quoteShellWord(source)} --data-dir ${quoteShellWord(dataDir)}${walDir}`;
}

function describeUpstream(dataDir: string, upstream: UpstreamFiles): string {
  const { database, log, snapshot } = upstream;
  const dir = quoteShellWord(dataDir);
  const command = migrateCommand(dataDir, upstream);
  if (database === undefined) {
    const problem = `${dataDir} holds data of upstream etcd (${snapshot ?? log}) without its database member/snap/db`;
    return withCommands(problem, {
      "if the database was lost, restore it first, then convert it": command,
      "if this is data of etcd 2, convert it with the etcdctl of etcd 3.4 first": `ETCDCTL_API=3 etcdctl migrate --data-dir ${dir}`,
    });
  }
  if (log === undefined) {
    return withCommands(`${dataDir} holds the database of upstream etcd without its log`, {
      "if upstream etcd had --wal-dir, convert both": `etcdutl migrate-from ${dir} --data-dir ${dir} --wal-dir WAL-DIR`,
      "if the log was lost, convert the database alone": command,
    });
  }
  const kept = join(dataDir, "member", "upstream");
  return withCommands(`${dataDir} holds the data of upstream etcd, which has another format`, {
    [`convert it, and keep the old files in ${kept}`]: command,
  });
}

async function describeBoth(dataDir: string, upstream: UpstreamFiles): Promise<string> {
  const member = join(dataDir, "member");
  const ours = (await listOptional(storeDir(dataDir))).map((name) => join(storeDir(dataDir), name));
  const isInMember = upstream.log?.startsWith(member) === true;
  const paths = [
    ...(upstream.database === undefined && upstream.snapshot === undefined ? [] : [join(member, "snap")]),
    ...(isInMember ? [join(member, "wal")] : []),
  ];
  const kept = quoteShellWord(join(member, "upstream"));
  const problem = `${dataDir} holds two sets of data: upstream etcd's, last written ${await lastWrite(upstream)}, and a store that this program began beside it, last written ${await latest(ours)}, which may be empty or have newer keys; choose one, the other is kept`;
  return withCommands(problem, {
    "use upstream's": migrateCommand(dataDir, upstream),
    "use the other": `mkdir ${kept} && mv ${paths.map(quoteShellWord).join(" ")} ${kept}`,
  });
}

/** Formats each command on a line of its own, so that it can be copied. */
function withCommands(problem: string, commands: Readonly<Record<string, string>>): string {
  return [problem, ...Object.entries(commands).map(([what, command]) => `  ${what}: ${command}`)].join("\n");
}
