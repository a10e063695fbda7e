import { type Clock, type MachineId, sleep } from "@keelson/types";
import type { VolumeHost } from "@keelson/volumes";
import type {
  Assignment,
  LogEnd,
  LogReplay,
  Room,
  SnapshotList,
  SnapshotSource,
  Task,
  TaskResult,
  VolumeRef,
} from "@keelson/volumes/core";

/** Stands for a directory that is only partly copied. */
const TORN = -1;
/** Each volume and each snapshot has this size, and the reserve of a disk is as large as two of them. */
const [SIZE_BYTES, RESERVE_BYTES] = [1_000, 2_000];

const namePlace = (source: SnapshotSource): string =>
  "serverId" in source && !source.isFetched ? source.serverId : "off-site";

function needsOffSite(task: Task): boolean {
  if (task.type === "save-state" || task.type === "open-repositories") return false;
  if (task.type === "upload") return task.lists.some(({ snapshots }) => snapshots.length > 0);
  return JSON.stringify(task).includes('"location"');
}

/** The disks and repositories of a simulated cluster. A directory's content is one number, and a snapshot's id is that number, too. */
export class SimDisks {
  /** By `MACHINE PATH`, followed by `incoming OPERATION` or `old OPERATION` for copies. */
  readonly directories = new Map<string, number>();
  /** By `PLACE VOLUME`, where the place is a server or `off-site`. */
  readonly repositories = new Map<string, Set<string>>();
  /** The number of snapshots that fit on a server. Default: any number. */
  readonly capacities = new Map<MachineId, number>();
  /** All tasks that have begun. */
  readonly history: Assignment[] = [];
  /** Returns how long a task takes, or throws to make it fail. */
  onTask: (assignment: Assignment) => number = () => 200;
  /** Makes backups inconsistent. */
  inconsistency: string | undefined;
  /** The number of files that a backup finds in a volume. */
  fileCount = 1;
  /** What the next backup of a log will report instead of a snapshot. */
  brokenLog: Pick<TaskResult, "missingFiles" | "hasNewHistory"> | undefined;
  /** Makes all tasks fail that need the off-site location. */
  isOffSiteDown = false;
  /** Called when a state is read that is about to be stored off-site. Its result is called when it has arrived. */
  onSaveState: () => () => void = () => () => {};
  /** Returns the content that a replay makes of the restored data. `log` is the content of the log volume. */
  onReplay: (base: number, log: number, untilMs: number | undefined) => number = (base) => base;
  /** Returns when some content was written. */
  findChangeTime: (content: number) => number = () => this.#clock.wallMs();
  /** The snapshots of logs, the oldest first. */
  readonly #shipped: (LogEnd & { readonly repository: string })[] = [];
  /** The restored logs that no service has replayed yet, by the keys of `directories`. */
  readonly #requests = new Map<string, LogReplay>();
  readonly #installed = new Set<string>();
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Lets these disks reach the off-site location of other ones, as it is now. */
  copyOffSite(other: SimDisks): void {
    for (const [key, snapshots] of other.repositories)
      if (key.startsWith("off-site ")) this.repositories.set(key, new Set(snapshots));
    this.#shipped.push(...other.#shipped);
  }

  /** Returns the newest snapshot of each series that a place has. */
  listLogEnds(repository: string, place = "off-site"): LogEnd[] {
    const stored = this.#shipped.filter(
      (one) => one.repository === repository && this.#list(place, repository).has(one.snapshot),
    );
    return [...new Map(stored.map(({ series, snapshot, atMs }) => [series, { series, snapshot, atMs }])).values()];
  }

  /** Does what a database does when it starts on some volumes. */
  replayLogs(machineId: MachineId, paths: readonly string[]): void {
    const keys = paths.map((path) => `${machineId} ${path}`);
    const log = keys.find((key) => this.#requests.has(key));
    if (log === undefined) return;
    const { untilMs } = this.#requests.get(log) ?? {};
    this.#requests.delete(log);
    for (const key of keys.filter((one) => one !== log && this.directories.has(one)))
      this.directories.set(key, this.onReplay(this.#read(key), this.#read(log), untilMs));
  }

  /** `checkpoint` is called wherever a crash would matter. It never returns if the machine crashes there. */
  open(machineId: MachineId, checkpoint: (name: string) => Promise<void>): VolumeHost {
    const listOwn = () => [...this.directories.keys()].map((key) => key.split(" ")).filter(([id]) => id === machineId);
    return {
      canTransfer: true,
      run: async (assignment, signal) => {
        const { task } = assignment;
        const pause = async () => {
          await checkpoint(task.type);
          await sleep(this.#clock, this.onTask(assignment), signal);
          signal.throwIfAborted();
          if (this.isOffSiteDown && needsOffSite(task)) throw new Error("the location is unreachable");
        };
        this.history.push(assignment);
        const result = await this.#perform(assignment, pause);
        await checkpoint(task.type);
        return result;
      },
      hasReplayRequest: async (path) => this.#requests.has(`${machineId} ${path}`),
      measure: async () => this.#measure(machineId),
      scan: async () => ({
        ...this.#measure(machineId),
        volumes: listOwn().flatMap(([, path = "", kind]) =>
          kind === undefined ? { path, sizeBytes: SIZE_BYTES } : [],
        ),
      }),
      clean: async (isNeeded) => {
        for (const words of listOwn())
          if (words[2] === "incoming" && !isNeeded(words[3] ?? "")) this.directories.delete(words.join(" "));
      },
      serve: async () => {},
    };
  }

  #measure(machineId: MachineId): Room {
    const stored = [...this.repositories].flatMap(([key, ids]) => (key.startsWith(`${machineId} `) ? [...ids] : []));
    const freeBytes = RESERVE_BYTES + ((this.capacities.get(machineId) ?? Infinity) - stored.length) * SIZE_BYTES;
    const roomBytes = Math.max(0, Math.min(freeBytes, 1e9));
    return { volumeRoomBytes: roomBytes, repositoryRoomBytes: roomBytes, repositoryReserveBytes: RESERVE_BYTES };
  }

  async #perform(assignment: Assignment, pause: () => Promise<void>): Promise<TaskResult> {
    const { task, machineId, operation } = assignment;
    if (task.type === "save-state") {
      const store = task.location === undefined ? undefined : this.onSaveState();
      await pause();
      if (store !== undefined && this.isOffSiteDown) return { offSiteError: "the location is unreachable" };
      store?.();
      return {};
    }
    if (task.type === "find-missing") {
      await pause();
      const stored = this.#list("off-site", task.list.repository);
      return { missing: task.list.snapshots.filter((id) => !stored.has(id)) };
    }
    if (!("volumes" in task)) {
      await pause();
      this.#changeRepositories(machineId, task);
      return {};
    }
    if (task.type === "backup" && task.log !== undefined && this.brokenLog !== undefined) {
      const { brokenLog } = this;
      this.brokenLog = undefined;
      return brokenLog;
    }
    const snapshots: TaskResult["snapshots"] = {};
    for (const { path } of (task.type === "restore" && task.empty) || [])
      this.directories.set(`${machineId} ${path} incoming ${operation}`, 0);
    for (const volume of task.volumes) {
      await this.#changeVolume(assignment, volume, pause);
      if (task.type !== "backup") continue;
      const snapshot = String(this.#read(`${machineId} ${volume.path}`)).padStart(8, "0");
      if (task.log !== undefined)
        this.#shipped.push({ repository: volume.id, series: task.log.series, snapshot, atMs: this.#clock.wallMs() });
      const place = task.location === undefined ? task.serverId : "off-site";
      this.#list(place, volume.id).add(snapshot);
      // The failed attempt leaves its data behind.
      if (this.#measure(place).repositoryRoomBytes < RESERVE_BYTES)
        throw new Error("the disk is too full. Free some space on it");
      snapshots[volume.id] = {
        snapshot,
        files: this.fileCount,
        sizeBytes: SIZE_BYTES,
        inconsistency: this.inconsistency,
      };
    }
    const setAside = task.volumes.flatMap(({ id, path }) =>
      this.directories.has(`${machineId} ${path} old ${operation}`) ? id : [],
    );
    if (task.type !== "check-copy") return { snapshots, setAside };
    const measure = (path: string) => this.findChangeTime(this.#read(`${machineId} ${path} old ${task.copy}`));
    return { changedMs: Object.fromEntries(task.volumes.map(({ id, path }) => [id, measure(path)])) };
  }

  async #changeVolume(
    { task, machineId, operation }: Assignment,
    { id, path, isOptional }: VolumeRef,
    pause: () => Promise<void>,
  ): Promise<void> {
    const { directories } = this;
    const own = `${machineId} ${path}`;
    const [incoming, old] = [
      `${"targetId" in task ? task.targetId : machineId} ${path} incoming ${operation}`,
      `${own} old ${operation}`,
    ];
    const fill = async (content: number) => {
      directories.set(incoming, TORN);
      await pause();
      directories.set(incoming, content);
    };
    if (task.type === "send" || task.type === "finish-send") {
      if (isOptional === true && !directories.has(own)) return await pause();
      this.#copyRequest(own, incoming);
      return await fill(this.#read(own));
    }
    if (task.type === "import") return await fill(0);
    if (task.type === "clone-copy") return await fill(this.#read(`${own} old ${task.copy}`));
    const restored = task.type === "restore" ? task.volumes.find((one) => one.id === id) : undefined;
    if (restored !== undefined) {
      const { repository, source, replay } = restored;
      const snapshot = this.#findNewest(source, repository, replay?.series) ?? restored.snapshot;
      this.#requireSnapshot(source, repository, snapshot);
      if (replay !== undefined) this.#requests.set(incoming, replay);
      await fill(Number(snapshot)).catch((error: unknown) => {
        directories.delete(incoming);
        throw error;
      });
    }
    if (task.type === "install" && !this.#installed.has(old)) {
      const next = task.copy === undefined ? incoming : `${own} old ${task.copy}`;
      if (isOptional !== true) this.#read(next);
      this.#rename(own, old);
      await pause();
      this.#rename(next, own);
      this.#installed.add(old);
    }
    await pause();
    if (task.type === "set-aside") this.#rename(own, old);
    if (task.type === "check-copy") this.#read(`${own} old ${task.copy}`);
    if (task.type === "check-target" && !task.mayReplace && directories.has(own)) throw new Error(`${own} exists`);
    if (task.type === "remove")
      for (const key of [...task.copies.map((copy) => `${own} old ${copy}`), ...(task.isWhole ? [own] : [])])
        directories.delete(key);
  }

  #changeRepositories(machineId: MachineId, task: Task): void {
    const update = (place: string, lists: readonly SnapshotList[], how: "union" | "intersection") => {
      for (const { repository, snapshots } of lists)
        this.repositories.set(`${place} ${repository}`, this.#list(place, repository)[how](new Set(snapshots)));
    };
    for (const { repository, snapshot, source, series } of task.type === "verify" ? task.snapshots : [])
      this.#requireSnapshot(source, repository, this.#findNewest(source, repository, series) ?? snapshot);
    if (task.type === "upload") update("off-site", task.lists, "union");
    if (task.type === "prune") update(task.location === undefined ? machineId : "off-site", task.keep, "intersection");
  }

  #findNewest(source: SnapshotSource, repository: string, series: string | undefined): string | undefined {
    if (series === undefined) return undefined;
    return this.listLogEnds(repository, namePlace(source)).find((one) => one.series === series)?.snapshot;
  }

  #requireSnapshot(source: SnapshotSource, repository: string, snapshot: string): void {
    const place = namePlace(source);
    if (!this.#list(place, repository).has(snapshot)) throw new Error(`${place} lacks the snapshot`);
  }

  #list(place: string, repository: string): Set<string> {
    return this.repositories.getOrInsert(`${place} ${repository}`, new Set());
  }

  #read(key: string): number {
    const content = this.directories.get(key);
    if (content === undefined) throw new Error(`${key} is missing`);
    return content;
  }

  #rename(from: string, to: string): void {
    if (!this.directories.has(from)) return;
    this.directories.set(to, this.#read(from));
    this.directories.delete(from);
    this.#copyRequest(from, to);
    this.#requests.delete(from);
  }

  #copyRequest(from: string, to: string): void {
    const request = this.#requests.get(from);
    if (request === undefined) this.#requests.delete(to);
    else this.#requests.set(to, request);
  }
}
