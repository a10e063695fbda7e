// What the machines do in each phase of an operation. The controller and the agents derive it from the same records.

import type { ServiceView } from "@keelson/service-records/core";
import type { Backup, OperationRecord, Phase, Plan, VolumeRecord } from "@keelson/service-records/schemas";
import type { MachineId, UnitName } from "@keelson/types";
import type { Assignment, SnapshotSource, Task, VolumeRef } from "@keelson/volumes/core";
import { findSize } from "./machines.ts";
import { listExpected } from "./off-site-checks.ts";
import { describeUsers } from "./policy.ts";
import { readPhase } from "./queue.ts";
import { describeShipment } from "./shipping.ts";
import { isCreated, listUsers, readVolumes } from "./usage.ts";

/** The agent pulls images itself, and passes all other tasks to its `VolumeHost`. */
type AgentTask = Task | { readonly type: "pull"; readonly units: readonly UnitName[] };
export type AgentAssignment = Omit<Assignment, "task"> & { readonly task: AgentTask };

interface Scene extends Plan {
  readonly view: ServiceView;
  readonly operation: OperationRecord;
  readonly volumes: readonly VolumeRecord[];
  readonly refs: readonly VolumeRef[];
}

type Work = (readonly [MachineId | undefined, AgentTask])[];

/**
 * Reports whether a volume may be missing or new after an operation: it is being renewed, or it is moved along with
 * others and no unit needs its data. Its next container fills such a volume from the image if it is empty.
 */
export function isOptional(view: ServiceView, operation: OperationRecord, volume: VolumeRecord): boolean {
  const { kind, volumes, request } = operation;
  if (kind !== "move") return request.isEmpty === true;
  return !isCreated(view, volume) || (volumes.length > 1 && listUsers(view, volume).length === 0);
}

/** Reports whether an operation brings data for one of its volumes. The others start empty if the operation changes their machine. */
export function isFilled({ kind, request, plan }: OperationRecord, volume: VolumeRecord): boolean {
  if (kind === "import") return request.forgetData?.includes(volume.id) !== true;
  if (plan?.copies !== undefined)
    return volume.oldCopies.some(
      ({ operation, machineId }) => operation === plan.copies?.[0] && machineId === plan.targetId,
    );
  if (plan?.empty?.includes(volume.id)) return true;
  return plan?.restores?.some((one) => one.volume === volume.id) ?? true;
}

/** Reports whether the phase `upload` copies a backup. */
export const needsUpload = ({ serverId, location }: Plan, backup: Backup): boolean =>
  backup.serverId === serverId && backup.location !== location;

const listSnapshots = (volumes: readonly VolumeRecord[], isIncluded: (backup: Backup) => boolean) =>
  volumes.map(({ id, backups }) => ({
    repository: id,
    snapshots: backups.filter(isIncluded).map(({ snapshot }) => snapshot),
  }));

/** Returns the volumes of which an operation makes a backup. */
export const listStored = ({ plan, volumes }: OperationRecord): string[] => plan?.saved ?? volumes;

const describeStored = (repository: string, { snapshot, files, sizeBytes }: Backup, source: SnapshotSource) => ({
  repository,
  snapshot,
  source,
  files,
  sizeBytes,
});

const listDamaged = (volumes: readonly VolumeRecord[]) =>
  volumes.flatMap(({ id, needsRepair }) => (needsRepair ? id : []));

/** Returns the server that downloads off-site copies for a restore on a worker. */
export const findFetcher = (restores: Plan["restores"] = []): MachineId | undefined =>
  restores.flatMap(({ source }) => ("isFetched" in source ? source.serverId : []))[0];

const listFilled = ({ operation, volumes, refs }: Scene): VolumeRef[] =>
  refs.filter(({ id }) => volumes.some((volume) => volume.id === id && isFilled(operation, volume)));

const findMissing = ({ serverId, location = "", volumes }: Scene): Work =>
  volumes.map((volume) => {
    const list = { repository: volume.id, snapshots: listExpected(volume, location) };
    return [serverId, { type: "find-missing", list, location }];
  });

const readSnapshots = ({ targetId, restores = [] }: Scene): Work =>
  [...Map.groupBy(restores, ({ source }) => ("serverId" in source ? source.serverId : targetId))].map(([id, some]) => [
    id,
    {
      type: "verify",
      snapshots: some.map(({ repository, backup, source, replay }) => ({
        ...describeStored(repository, backup, source),
        series: replay?.series,
      })),
    },
  ]);

const WORK: Readonly<Record<Phase, (scene: Scene) => Work>> = {
  open({ serverId, location, isDirect, operation, volumes }) {
    const task = { repositories: listStored(operation), damaged: listDamaged(volumes) };
    if (isDirect) return [[serverId, { ...task, type: "open-off-site", location: location ?? "" }]];
    return [[serverId, { ...task, type: "open-repositories", location }]];
  },
  backup(scene) {
    const { view, operation, sourceId, serverId = "", volumes, refs } = scene;
    const task = {
      volumes: refs.filter(({ id }) => listStored(operation).includes(id)),
      users: describeUsers(view, volumes),
      location: scene.isDirect ? scene.location : undefined,
      skipsCopy: operation.request.isInPlace,
      log: describeShipment(scene, volumes),
    };
    return [[sourceId, { ...task, type: "backup", serverId }]];
  },
  verify: (scene) => (scene.operation.request.isCheck ? findMissing(scene) : readSnapshots(scene)),
  "verify-saved"({ operation, serverId = "", location = "", isDirect, volumes }) {
    const snapshots = volumes.flatMap(({ id, backups }) =>
      backups.flatMap((one) =>
        one.id === operation.id ? describeStored(id, one, isDirect ? { location } : { serverId }) : [],
      ),
    );
    return [[serverId, { type: "verify", snapshots }]];
  },
  clear: ({ targetId, refs, cleared = [] }) => [
    [targetId, { type: "remove", volumes: refs.filter(({ id }) => cleared.includes(id)), copies: [], isWhole: true }],
  ],
  upload(scene) {
    const { serverId, location, volumes } = scene;
    const lists = listSnapshots(volumes, (backup) => needsUpload(scene, backup));
    return location === undefined
      ? []
      : [[serverId, { type: "upload", lists, location, damaged: listDamaged(volumes) }]];
  },
  prune: ({ view, machines = [], volumes }) =>
    machines.map((id) => {
      // After a recovery with --repository, the rescued backups may be in this server's own repositories.
      const rescued = view.single("backup")?.locations.filter(({ machineId }) => machineId === id) ?? [];
      const isHere = ({ serverId, location }: Backup) => serverId === id || rescued.some((one) => one.id === location);
      return [id, { type: "prune", keep: listSnapshots(volumes, isHere) }];
    }),
  "prune-off-site": ({ serverId, location, volumes }) =>
    location === undefined ? [] : [[serverId, { type: "prune", keep: listSnapshots(volumes, () => true), location }]],

  "check-target"(scene) {
    const { view, operation, targetId, volumes, restores = [] } = scene;
    const sizes =
      operation.kind === "move"
        ? volumes.map((one) => findSize(view, one) ?? 0)
        : restores.map(({ backup }) => backup.sizeBytes);
    // A recovery to an earlier time gives up the data that has survived on the machines.
    const isRequested = operation.cause === "user" || operation.request.atMs !== undefined;
    const isInPlace = isRequested && volumes[0]?.machineId === targetId;
    const sizeBytes = sizes.reduce((sum, size) => sum + size, 0);
    return [
      [
        targetId,
        {
          type: "check-target",
          volumes: listFilled(scene),
          sizeBytes,
          cleared: scene.cleared,
          mayReplace: isInPlace || operation.request.isForced === true,
        },
      ],
    ];
  },
  pull: ({ targetId, units = [] }) => [[targetId, { type: "pull", units }]],
  send: ({ view, sourceId, targetId = "", volumes, refs }) => [
    [sourceId, { type: "send", volumes: refs, users: describeUsers(view, volumes), targetId }],
  ],
  fetch({ restores = [] }) {
    const serverId = findFetcher(restores);
    const lists = restores.flatMap(({ repository, backup: { snapshot, location = "" }, source, replay }) =>
      "isFetched" in source ? { repository, snapshots: [snapshot], location, series: replay?.series } : [],
    );
    return [[serverId, { type: "fetch", lists }]];
  },
  restore({ targetId, refs, restores = [], empty, copies: [copy] = [] }) {
    if (copy !== undefined) return [[targetId, { type: "clone-copy", volumes: refs, copy }]];
    const volumes = restores.flatMap(({ volume, backup: { snapshot, files, sizeBytes }, ...rest }) =>
      refs.flatMap((ref) => (ref.id === volume ? { ...ref, ...rest, snapshot, files, sizeBytes } : [])),
    );
    return [[targetId, { type: "restore", volumes, empty: empty && refs.filter(({ id }) => empty.includes(id)) }]];
  },
  import: (scene) => [[scene.targetId, { type: "import", volumes: listFilled(scene) }]],
  "check-copy": (scene) => [
    [
      scene.targetId,
      {
        type: "check-copy",
        volumes: listFilled(scene),
        copy: scene.copies?.[0] ?? "",
        isMeasuring: scene.operation.kind === "tidy",
      },
    ],
  ],
  trial: ({ view, targetId, volumes, refs }) => [
    [targetId, { type: "trial", volumes: refs, users: describeUsers(view, volumes) }],
  ],
  exec({ view, targetId, volumes, refs, operation: { request } }) {
    const users = describeUsers(view, volumes).filter(({ unit }) => unit === request.unit);
    return [[targetId, { type: "exec", volumes: refs, users, waitMs: request.waitMs }]];
  },
  browse({ targetId, refs, restores = [], copies: [copy] = [] }) {
    if (copy !== undefined) return refs.map((volume) => [targetId, { type: "browse-copy", volume, copy }]);
    return restores.map(({ repository, source, backup: { snapshot } }) => [
      targetId,
      { type: "browse", repository, source, snapshot },
    ]);
  },

  wait: () => [],
  stop: ({ operation, sourceId, targetId = "", refs: volumes }) => [
    [
      sourceId,
      operation.kind === "move" ? { type: "finish-send", volumes, targetId } : { type: "check-unused", volumes },
    ],
  ],
  install({ targetId, volumes }) {
    const due = volumes.filter(({ incoming }) => incoming !== undefined);
    const refs = due.map(({ id, path, incoming }) => ({ id, path, isOptional: incoming?.isOptional }));
    return [[targetId, { type: "install", volumes: refs, copy: due[0]?.incoming?.copy }]];
  },
  start: () => [],

  export: ({ view, sourceId, volumes, refs }) => [
    [sourceId, { type: "export", volumes: refs, users: describeUsers(view, volumes) }],
  ],
  remove({ sourceId, volumes, refs, copies = [] }) {
    const holders = volumes.flatMap(({ oldCopies }) =>
      oldCopies.flatMap((copy) => (copies.includes(copy.operation) ? copy.machineId : [])),
    );
    return [...new Set([sourceId, ...holders])].map((id) => [
      id,
      { type: "remove", volumes: refs, copies, isWhole: id === sourceId },
    ]);
  },
  "set-aside": ({ targetId, refs }) => [[targetId, { type: "set-aside", volumes: refs }]],
  "save-state": ({ machines = [], serverId, location, predecessors }) =>
    machines.map((id) => [id, { type: "save-state", ...(id === serverId && { location, predecessors }) }]),
  "create-location": ({ serverId, location = "" }) => [
    [serverId, { type: "check-location", location, mayCreate: true }],
  ],
  "check-location": ({ machines = [], location = "" }) =>
    machines.map((id) => [id, { type: "check-location", location, mayCreate: false }]),
};

/** Returns the tasks of an operation's current phase. The phase is over when all of them have ended. */
export function listAssignments(view: ServiceView, operation: OperationRecord): AgentAssignment[] {
  const [phase, { id, kind, plan, request }] = [readPhase(operation), operation];
  if (phase === undefined || plan === undefined) return [];
  const volumes = readVolumes(view, operation.volumes);
  const refs = volumes.map((volume) => ({
    id: volume.id,
    path: volume.path,
    isOptional: isOptional(view, operation, volume),
  }));
  // A tidy-up completes the work of an earlier operation, and so uses its directories.
  const owner = (kind === "tidy" && plan.copies?.[0]) || id;
  const attempt = `${request.isOffSite === true ? "-off-site" : ""}${request.failedPlaces?.length ?? ""}`;
  return WORK[phase]({ ...plan, view, operation, volumes, refs }).flatMap(([machineId, task], i) =>
    machineId === undefined ? [] : { id: `${id}-${phase}${attempt}-${i}`, operation: owner, machineId, task },
  );
}
