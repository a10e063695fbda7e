// Which backups stay, and how much room they take.
import type { BackupEntity } from "../../../api/entities.ts";
import type { Cluster } from "../cluster.ts";
import { isBroken, isJob, nameVolume, ROWS } from "../file.ts";
import { type Check, findOnly, isProjectRestore, listDoomed, type Rest, type Typed } from "../model.ts";
import type { Observation, Unit } from "../observation.ts";
import { demand } from "../promises.ts";
import type { Service } from "../script.ts";

const DAY_MS = 86_400_000;
const QUARTER_DAYS = 90;

/** The backup from before the first failed deploy of a service. */
interface Guarded {
  readonly backup: BackupEntity;
  readonly isInPoint: boolean;
}

interface Storage {
  readonly day: number;
  readonly snapshots: number;
  readonly etcdBytes: number;
}

const isInPoint = ({ points }: Observation, { id }: BackupEntity): boolean =>
  points.some(({ isComplete, volumes }) => isComplete && volumes.some(({ backup }) => backup === id));

/** Returns the volume that the code of a service can damage. */
function findVolume(service: Service): string | undefined {
  if (isJob(service)) return service.keys.after === undefined ? undefined : ROWS;
  return service.keys.volume?.[0];
}

export class BackupCheck implements Check {
  readonly #cluster: Cluster;
  readonly #guarded = new Map<string, Guarded>();
  /** The last working version that each service has started. */
  readonly #versions = new Map<string, number>();
  /** The services whose broken code has started since their last working version was new. */
  readonly #damaged = new Set<string>();
  /** The same at the previous rest. */
  #damagedBefore = new Set<string>();
  readonly #storage: Storage[] = [];

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  onAccepted(typed: Typed): void {
    const { command } = typed;
    if (isProjectRestore(command) || command.verb === "lose" || listDoomed(typed).length > 0) this.#guarded.clear();
  }

  onStart({ kind, service, version, isBroken }: Unit): void {
    if (kind === "one-off") return;
    if (isBroken) this.#damaged.add(service);
    if (isBroken || this.#versions.get(service) === version) return;
    this.#versions.set(service, version);
    this.#damaged.delete(service);
    this.#guarded.delete(service);
  }

  verify({ now }: Rest): void {
    for (const backup of now.backups) this.#verifyStored(backup);
    for (const [service, guarded] of this.#guarded) {
      const { id, volume, isProtected } = guarded.backup;
      const subject = `the backup of ${volume} from before the failed deploy of ${service}`;
      const listed = now.backups.find((one) => one.id === id && one.volume === volume);
      demand(listed !== undefined, "backup-protected", `${subject} has expired`);
      demand(!isProtected || listed.isProtected === true, "backup-protected", `${subject} is no longer protected`);
      demand(!guarded.isInPoint || isInPoint(now, listed), "backup-protected", `${subject} has lost its restore point`);
    }
  }

  learn(rest: Rest): void {
    const only = findOnly(rest);
    if (only !== undefined) this.#guard(only, rest.now);
    this.#damagedBefore = new Set(this.#damaged);
    this.#measureStorage();
  }

  #guard({ command, before }: Typed, now: Observation): void {
    const made = now.backups.filter(({ id }) => !before.backups.some((old) => old.id === id));
    for (const service of command.file.filter(isBroken)) {
      const volume = findVolume(service);
      if (volume === undefined || !this.#damaged.has(service.name) || this.#damagedBefore.has(service.name)) continue;
      // Each service of the deploy may have got its own backup.
      const ofDeploy = made.filter((one) => one.volume === nameVolume(volume) && one.cause.includes("deploy"));
      const status = now.services.get(service.name);
      const commands = status?.backup?.restoreCommands ?? [];
      const named = ofDeploy.find(({ id }) => commands.some((command) => command.includes(id)));
      const backup = named ?? ofDeploy.find(({ isProtected }) => isProtected) ?? ofDeploy[0];
      if (backup !== undefined) this.#guarded.set(service.name, { backup, isInPoint: isInPoint(now, backup) });
    }
  }

  #verifyStored({ server, isOffSite, volume, volumeId, snapshot }: BackupEntity): void {
    const { sim, lost } = this.#cluster;
    const places = server === undefined ? [] : [server];
    if (isOffSite) places.push("off-site");
    if (lost.size > 0) return;
    demand(places.length > 0, "backup-stored", `a backup of ${volume} is stored nowhere`);
    for (const place of places) {
      const isStored = sim.disks?.repositories.get(`${place} ${volumeId}`)?.has(snapshot) === true;
      demand(isStored, "backup-stored", `${place} lacks the snapshot ${snapshot} of ${volume}`);
    }
  }

  /** The monthly backups reach their number after half a year, so the fourth quarter must need no more room. */
  #measureStorage(): void {
    const { disks, fleet, view, skewsMs } = this.#cluster.sim;
    const day = Math.floor(Math.max(0, ...skewsMs.values()) / DAY_MS);
    if (disks === undefined || day === (this.#storage.at(-1)?.day ?? 0)) return;
    const { entries } = fleet.etcd.read([
      { prefix: `${view.keys.prefix}services/` },
      { prefix: view.keys.data("saved/") },
    ]);
    const snapshots = disks.repositories.values().reduce((sum, { size }) => sum + size, 0);
    const etcdBytes = entries.reduce((sum, { value }) => sum + value.length, 0);
    const today = { day, snapshots, etcdBytes };
    this.#storage.push(today);
    const middle = this.#storage.filter((one) => one.day >= QUARTER_DAYS && one.day < 3 * QUARTER_DAYS);
    if (day < 3 * QUARTER_DAYS || middle.length < QUARTER_DAYS) return;
    for (const field of ["snapshots", "etcdBytes"] as const) {
      const peak = Math.max(...middle.map((one) => one[field]));
      demand(today[field] < 1.25 * peak, "storage-bounded", `${field} has grown from ${peak} to ${today[field]}`);
    }
  }
}
