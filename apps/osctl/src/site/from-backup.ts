// `--from-backup`: turns a new cluster with one server into the cluster of a backup.

import { mkdtemp, rm, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import type { AdminClient } from "@keelson/admin-client";
import { formatAge } from "@keelson/cli";
import { readText } from "@keelson/cli/input";
import { parseAt, type WantedTime } from "@keelson/cli/times";
import { replaceFile } from "@keelson/host/files";
import { ignoreMissing, readOptional } from "@keelson/host/optional";
import { formatErrorChain, parseJsonObject } from "@keelson/types";
import type { LogEnd } from "@keelson/volumes/core";
import {
  type ClusterState,
  findNewestLocation,
  type Location,
  listLogEnds,
  nameStateRepository,
  parseKeyFile,
  readNewestState,
} from "@keelson/volumes/recovery";
import * as z from "zod";
import { patiently, say, untilReady } from "../admin/common.ts";
import { fleetOf } from "../admin/fleet.ts";
import type { Io } from "../io.ts";
import { callServices, followRecovery, isAwaited } from "./follow-recovery.ts";
import { restoreImages } from "./restore-images.ts";
import { restoreSnapshot } from "./restore-snapshot.ts";

/** A running cluster saves its state every hour. */
const STALE_MS = 2 * 86_400_000;

/** How far the recovery has come, so that a repeated command never restores the snapshot over a cluster that is already in use. */
const RecoveryRecord = z.object({
  serverKey: z.string(),
  repository: z.string(),
  stage: z.enum(["started", "restored", "recovered"]),
  /** The keys of the lost machines. */
  lostKeys: z.array(z.string()),
  /** The value of `--at`. */
  at: z.string().optional(),
});
type RecoveryRecord = z.infer<typeof RecoveryRecord>;

export interface BackupFlags {
  readonly fromBackup?: string | undefined;
  readonly at?: string | undefined;
  readonly repository?: string | undefined;
  readonly location?: string | undefined;
  readonly singleServer?: boolean | undefined;
}

interface Source {
  readonly state: ClusterState;
  readonly location: Location;
  readonly repository: string;
  readonly flags: BackupFlags;
  readonly time: WantedTime | undefined;
  readonly listLogEnds: (repository: string) => Promise<LogEnd[]>;
}

/** The newest backup of a cluster's state, downloaded and verified. */
export class ClusterBackup implements AsyncDisposable {
  readonly #io: Io;
  readonly #source: Source;
  readonly #files: AsyncDisposable;

  private constructor(io: Io, source: Source, files: AsyncDisposable) {
    this.#io = io;
    this.#source = source;
    this.#files = files;
  }

  /** Changes neither this machine nor the backups. */
  static async download(io: Io, keyFile: string, flags: BackupFlags): Promise<ClusterBackup> {
    const time = flags.at === undefined ? undefined : parseAt(flags.at);
    await using files = new AsyncDisposableStack();
    try {
      const key = parseKeyFile(await readText(keyFile), keyFile);
      const given = chooseLocation(key.location, flags, keyFile);
      // etcd's snapshot may be too large for a /tmp in memory, and the credentials should not reach a disk.
      const operationDirectory = await makeTemporary(files, "/var/tmp");
      const runtimeDirectory = await makeTemporary(files, "/dev/shm");
      const context = { operationDirectory, runtimeDirectory, signal: io.signal, report() {} };
      say(io, `reading the backups at ${given.url}`);
      const isFixed = (flags.repository ?? flags.location) !== undefined;
      const location = isFixed ? given : await findNewestLocation(given, key.backupKey, context);
      if (location.url !== given.url) say(io, `the backups continue at ${location.url}, which has newer ones`);
      const state = await readNewestState(location, key.backupKey, context, (warning) =>
        say(io, `WARNING: ${warning}`),
      );
      const ageMs = Math.max(0, Date.now() - state.createdMs);
      say(io, `found the cluster's state of ${new Date(state.createdMs).toISOString()} (${formatAge(ageMs)} ago)`);
      if (ageMs > STALE_MS)
        say(io, "WARNING: if the cluster was running after that, look for a newer key file with another location");
      return new ClusterBackup(
        io,
        {
          state,
          location,
          repository: nameStateRepository(key.backupKey),
          flags,
          time,
          listLogEnds: (id) => listLogEnds(location, key.backupKey, id, context),
        },
        files.move(),
      );
    } catch (error) {
      throw new Error(`${formatErrorChain(error)}. Nothing was changed`);
    }
  }

  /** The path of etcd's snapshot. */
  get snapshot(): string {
    return this.#source.state.snapshot;
  }

  /** Restores the state on the new cluster's first server, and removes the lost machines, so that new ones can take their names. */
  async restore(client: AdminClient, server: string): Promise<void> {
    const io = this.#io;
    const { state, location, flags, time } = this.#source;
    await untilReady(io, client, server);
    const path = join(client.profile.directory, "from-backup.json");
    let record = await this.#readRecord(client, server, path);
    const save = async (changes: Partial<RecoveryRecord>) => {
      record = { ...record, ...changes };
      await replaceFile(path, JSON.stringify(record), { mode: 0o600 });
    };
    if (record.stage === "started") {
      await save({});
      await restoreSnapshot(io, client, server, state.snapshot, "the backup");
      const { machines } = await patiently(io, () => client.cluster());
      await save({ stage: "restored", lostKeys: machines.filter(({ name }) => name !== server).map(({ key }) => key) });
    }
    if (record.stage === "recovered") {
      if (flags.at !== undefined && flags.at !== record.at)
        throw new Error(
          "the cluster has already been restored. To return a project to another time, use fleetctl backup restore with --at",
        );
      // All that a repeated command can still change is to end the wait for other machines.
      const { volumes } = await callServices(io, client, "listVolumes", {});
      if (flags.singleServer !== true || !volumes.some(isAwaited)) return;
    }
    // Before the recovery, which starts the services.
    await restoreImages(io, client, state.images);
    await callServices(io, client, "recoverCluster", {
      clusterKeys: state.clusterKeys,
      location,
      logEnds: await this.#findLogEnds(client),
      formerServerId: flags.repository === undefined ? undefined : state.machineId,
      waitMs: flags.singleServer === true ? 0 : undefined,
      ...time,
    });
    for (const { name } of client.machines.filter(({ key }) => record.lostKeys.includes(key))) {
      await patiently(io, () =>
        client.server(name).call("revoke", { type: "machine", name, isCompromised: false, dryRun: false }),
      );
      say(io, `removed the lost machine ${name}; a new machine may take its name`);
    }
    await save({ stage: "recovered", at: flags.at });
  }

  /** Follows the restores of the volumes, and prints the next steps. */
  async follow(client: AdminClient): Promise<void> {
    await followRecovery(this.#io, client);
  }

  /** The logs go on after the state was saved, so the storage has to say how far they reach. */
  async #findLogEnds(client: AdminClient): Promise<Record<string, LogEnd[]>> {
    const { volumes } = await callServices(this.#io, client, "listVolumes", {});
    const ends: Record<string, LogEnd[]> = {};
    for (const { id, name, isLog } of volumes) {
      if (id === undefined || isLog !== true) continue;
      try {
        ends[id] = await this.#source.listLogEnds(id);
      } catch (error) {
        // One damaged repository must not keep the other volumes from coming back.
        this.#io.signal.throwIfAborted();
        say(this.#io, `WARNING: cannot tell how far the log ${name} reaches: ${formatErrorChain(error)}`);
      }
    }
    return ends;
  }

  async #readRecord(client: AdminClient, server: string, path: string): Promise<RecoveryRecord> {
    const { repository } = this.#source;
    const serverKey = client.machines.find(({ name }) => name === server)?.key ?? "";
    const saved = RecoveryRecord.safeParse(parseJsonObject((await readOptional(path)) ?? "")).data;
    if (saved?.serverKey === serverKey && saved.repository === repository) return saved;
    const { isActive } = await callServices(this.#io, client, "getBackupStatus", {});
    if (isActive || client.machines.length > 1 || (await fleetOf(client).units()).length > 0)
      throw new Error(
        `${server} belongs to a cluster that is in use, so nothing was changed. To restore one of its volumes, use fleetctl backup restore. To replace the whole cluster, use new machines, or first run osctl leave on this one`,
      );
    return { serverKey, repository, stage: "started", lostKeys: [] };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#files[Symbol.asyncDispose]();
  }
}

/** Returns the location that the flags name, or else that of the key file. */
function chooseLocation(ofKey: Location | undefined, { repository, location }: BackupFlags, keyFile: string): Location {
  if (repository !== undefined) return { url: resolve(repository), variables: {} };
  if (location !== undefined) return { variables: {}, ...ofKey, url: location };
  if (ofKey !== undefined) return ofKey;
  throw new Error(
    `${keyFile} names no off-site location. Add --repository with a copy of a server's /var/lib/fleet/backups`,
  );
}

async function makeTemporary(files: AsyncDisposableStack, preferred: string): Promise<string> {
  const parent = (await stat(preferred).catch(ignoreMissing))?.isDirectory() ? preferred : tmpdir();
  return files.adopt(await mkdtemp(join(parent, "keelson-backup-")), (path) => rm(path, { recursive: true }));
}
