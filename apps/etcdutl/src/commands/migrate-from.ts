import { stat } from "node:fs/promises";
import { ETCD_EXIT as Exit, ExitError } from "@keelson/cli";
import type { UpstreamDataDir } from "@keelson/etcd-stock";
import type { Command } from "commander";
import type { Context } from "../io.ts";
import { Progress } from "../progress.ts";
import { addClusterFlags, type ClusterFlags } from "./cluster-flags.ts";
import { onlyArgument, refuseOwnDatabase, requiredDataDir } from "./snapshot.ts";
import { describeMember, type MigratedCluster, migratedCluster } from "./source-cluster.ts";

interface MigrateFlags extends ClusterFlags {
  readonly dataDir?: string;
  readonly walDir?: string;
  readonly dropV2Auth?: boolean;
}

const HELP = `
Keeps keys with their revisions and history, leases, users, roles and alarms. Stop upstream etcd first, or use a snapshot.
Only a data directory has the keys of the v2 API, and, up to etcd 3.5, a reliable list of the members.

The source can be --data-dir itself: a server with the same flags then finds the data where it was. Upstream's files move to
member/upstream in that directory. To go back to them:
  mv /var/lib/etcd/member /var/lib/etcd/member.new && mv /var/lib/etcd/member.new/upstream /var/lib/etcd/member

All members of a cluster need the same source: the data directory of the member with the longest log (the leader's, if in doubt), or a
snapshot. Copy it to the other machines and run the command on each with the name of its member.

Examples:
  etcdutl migrate-from /var/lib/etcd --data-dir /var/lib/etcd
  etcdutl migrate-from backup.db --data-dir /var/lib/etcd --name m2
  etcdutl migrate-from backup.db --data-dir m1.etcd --name m1 --initial-cluster m1=http://10.0.0.1:2380,m2=http://10.0.0.2:2380`;

const V2_AUTH =
  "the source protects its v2 keys by users and roles of the v2 API, which this etcd does not have: every client could change the keys. Enable v3 authentication first, or pass --drop-v2-auth";

export function addMigrateFromCommand(program: Command, context: Context): void {
  const command = program
    .command("migrate-from")
    .summary("Migrates a data directory or snapshot of upstream's etcd to a data directory of this etcd")
    .argument("[source]", "data directory or snapshot file of upstream's etcd")
    .option("--data-dir <dir>", "the new data directory (required)")
    .option("--wal-dir <dir>", "WAL directory of the source, if its etcd ran with --wal-dir")
    .option("--drop-v2-auth", "migrate v2 keys although their users and roles are lost");
  addClusterFlags(command)
    .addHelpText("after", HELP)
    .action(async (_source, flags: MigrateFlags, action: Command) => {
      const path = onlyArgument(action, "migrate-from requires exactly one argument");
      const dataDir = requiredDataDir(flags);
      using progress = new Progress(context.io);
      const source = await openSource(path, flags, progress);
      using db = source.db;
      const { importDataDir } = await import("@keelson/etcd");
      if (source.hasV2Auth && !db.auth().enabled && flags.dropV2Auth !== true) throw new ExitError(Exit.ERROR, V2_AUTH);
      const migrated = migratedCluster(source.members, source.v2Keys !== undefined, path, flags);
      const { cluster } = migrated;
      const wanted = { db, entries: source.entries, v2Keys: source.v2Keys, bumpRevision: 0 };
      const imported = await importDataDir(dataDir, cluster, wanted, progress.show, { replaceUpstream: true });
      progress[Symbol.dispose]();
      const { keys, revision, compactRevision, replaced } = imported;
      context.io.err(
        `migrated ${keys} keys at revision ${revision} (history since ${compactRevision}) to ${dataDir}\n` +
          (replaced === undefined
            ? `start it with: etcd --data-dir ${dataDir} --name ${cluster.name}\n`
            : `upstream's files are kept in ${replaced}; start etcd with the flags that it had\n`),
      );
      for (const line of notes(source, migrated, flags)) context.io.err(`${line}\n`);
    });
}

/** A snapshot is a source whose log is empty, and which has no v2 store of upstream. */
type Source = Omit<UpstreamDataDir, "memberId" | "v2Keys"> & Partial<Pick<UpstreamDataDir, "v2Keys">>;

/** Returns what the operator must check after a migration, a line each. */
function notes(source: Source, { cluster, leftOut }: MigratedCluster, flags: MigrateFlags): string[] {
  const lines = [`members: ${cluster.initialCluster}`];
  if (cluster.learners !== undefined && cluster.learners.length > 0)
    lines.push(`learners: ${cluster.learners.join(",")}`);
  for (const member of leftOut)
    lines.push(`${describeMember(member)} has never started and is left out: add it again with etcdctl member add`);
  if (source.v2Keys === undefined) {
    if (flags.initialCluster === undefined)
      lines.push(
        "a snapshot of etcd 3.4 or 3.5 can list former members: if these are wrong, migrate with --initial-cluster",
      );
    lines.push(
      "a snapshot of upstream's etcd has no v2 keys: if it ran with --enable-v2, migrate from a data directory",
    );
  }
  const v2Keys = source.v2Keys?.entries.filter((entry) => entry.value !== undefined).length ?? 0;
  if (v2Keys > 0) lines.push(`migrated ${v2Keys} v2 keys, which etcd serves with --enable-v2`);
  if (source.hasV2Auth) lines.push("users and roles of the v2 API are not migrated");
  if (source.uncommitted > 0)
    lines.push(`${source.uncommitted} entries at the end of the log were not known to be committed; they are included`);
  return lines;
}

async function openSource(path: string, flags: MigrateFlags, progress: Progress): Promise<Source> {
  const { hasTrailer, openUpstreamDataDir, requireStopped, UpstreamDatabase, verifyTrailer } = await import(
    "@keelson/etcd-stock"
  );
  await refuseOwnDatabase(path);
  const found = await stat(path);
  if (found.isDirectory()) {
    const [{ isDataDir }, { isUpstreamDataDir }] = await Promise.all([
      import("@keelson/etcd"),
      import("@keelson/etcd-stock"),
    ]);
    if (!(await isUpstreamDataDir(path)) && (await isDataDir(path))) {
      throw new ExitError(Exit.ERROR, `${path} needs no migration: it is a data directory of this etcd already`);
    }
    return openUpstreamDataDir(path, flags.walDir || undefined);
  }
  await requireStopped(path);
  // A copied member/snap/db has no checksum; its pages are checked when they are read.
  if (hasTrailer(found.size)) await verifyTrailer(path, (done, all) => progress.show("verifying", done, all));
  const db = new UpstreamDatabase(path);
  return { db, entries: [], uncommitted: 0, members: db.members(), hasV2Auth: false };
}
