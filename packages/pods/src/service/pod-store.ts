import { chmod, chown, lstat, mkdir, readlink, rename, rm, symlink } from "node:fs/promises";
import { join } from "node:path";
import { createFile, makeDirectories, replaceFile, syncPath } from "@keelson/host/files";
import { isMissing, listOptional } from "@keelson/host/optional";
import { readBootId } from "@keelson/host/proc";
import { parseJsonObject } from "@keelson/types";
import { isScratchPath, unnamedVolumeTarget } from "@keelson/unit";
import type { PodFile } from "../core/container-files.ts";
import { containerNames } from "../core/names.ts";
import { type PodPlan, parsePlan } from "../core/plan.ts";
import type { PodDirectory, PodLayout } from "../core/pod-files.ts";
import { appFile } from "../core/start-files.ts";
import { type EndRecord, PHASES, type Phase, parseEnd, type RunRecord } from "../core/state.ts";
import { PlanError, PodError } from "../errors.ts";
import { isThere, moveDirectory, readText, replaceLink } from "./files.ts";
import { isAlive, ownProcess, type ProcessKey } from "./process.ts";

/** Directory and phase of a pod. */
export interface PodPlace {
  readonly uuid: string;
  readonly phase: Phase;
  readonly directory: string;
  /** Time at which the pod entered this phase. */
  readonly sinceMs: number;
}

const UUID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

/**
 * Stores the pods of a machine in rkt's layout: one directory for each phase of a pod's life cycle, and renames between them. There is no
 * lock: a process that loses a race finds the directory missing.
 */
export class PodStore {
  readonly root: string;

  constructor(root: string) {
    this.root = root;
  }

  /** Creates the missing directories. */
  async open(): Promise<void> {
    for (const path of ["pods/named", "volumes", ...PHASES.map((phase) => `pods/${phase}`)])
      await makeDirectories(join(this.root, path), 0o711);
  }

  path(phase: Phase, uuid: string): string {
    return join(this.root, "pods", phase, uuid);
  }

  /** Returns the directory of the volumes without a name that a unit keeps when its pod is replaced. */
  unitVolumes(name: string): string {
    return join(this.root, "volumes", ".units", name);
  }

  /** Returns all pods. A pod that changes its phase meanwhile may be missing. */
  async list(): Promise<PodPlace[]> {
    const places = new Map<string, PodPlace>();
    for (const phase of PHASES) {
      for (const uuid of await listOptional(join(this.root, "pods", phase))) {
        const place = UUID.test(uuid) ? await this.#place(phase, uuid) : undefined;
        if (place !== undefined) places.set(uuid, place);
      }
    }
    return [...places.values()];
  }

  /** Returns a pod's plan unless it is gone or damaged. A failed read is thrown, or images in use could be collected. */
  async intactPlan(place: PodPlace): Promise<PodPlan | undefined> {
    return await this.plan(place).catch((error: unknown) => {
      if (!(error instanceof PlanError)) throw error;
      return undefined;
    });
  }

  /** Returns the images and layers of all pods. */
  async imagesInUse(): Promise<{ readonly id: string; readonly diffIds: readonly string[] }[]> {
    const plans = await Promise.all((await this.list()).map(async (place) => await this.intactPlan(place)));
    return plans.flatMap((plan) =>
      (plan?.apps ?? []).map(({ image, layers }) => ({ id: image.id, diffIds: layers.map(({ diffId }) => diffId) })),
    );
  }

  /** Returns a pod's directory and phase, or undefined when there is no such pod. */
  async find(uuid: string): Promise<PodPlace | undefined> {
    for (const phase of PHASES) {
      const place = await this.#place(phase, uuid);
      if (place !== undefined) return place;
    }
    return undefined;
  }

  /**
   * Finds a pod by its name, uuid, or a prefix of the uuid; that of a unit also by its `ContainerName=`.
   *
   * @throws PodError when no pod or several pods match
   */
  async resolve(text: string): Promise<PodPlace> {
    const named = await this.named(text);
    if (named !== undefined) {
      const place = await this.find(named);
      if (place !== undefined) return place;
    }
    const prefix = text.toLowerCase();
    const places = await this.list();
    // Before prefixes, since names such as `db` look like one.
    const container = await this.#byContainerName(places, text);
    if (container !== undefined) return container;
    const found = places.filter(({ uuid }) => prefix !== "" && uuid.startsWith(prefix));
    const [first] = found;
    if (first === undefined)
      throw new PodError(`there is no pod ${JSON.stringify(text.slice(0, 100))} (see: rkt list)`);
    if (found.length > 1)
      throw new PodError(
        `${JSON.stringify(text)} is the beginning of ${found.length} pods' uuids: ${found.map(({ uuid }) => uuid).join(", ")}`,
      );
    return first;
  }

  async #byContainerName(places: readonly PodPlace[], text: string): Promise<PodPlace | undefined> {
    if (UUID.test(text)) return undefined;
    const found = new Map<string, PodPlace>();
    for (const [name, uuid] of await this.names()) {
      const place = places.find((each) => each.uuid === uuid);
      if (place === undefined || (await this.runRecord(place))?.mode !== "unit") continue;
      // A damaged pod must not hide the others.
      const plan = await this.intactPlan(place);
      if (plan !== undefined && containerNames(plan).includes(text)) found.set(name, place);
    }
    if (found.size > 1)
      throw new PodError(`${text} is the container of several units: choose one of ${[...found.keys()].join(", ")}`);
    return [...found.values()][0];
  }

  async #place(phase: Phase, uuid: string): Promise<PodPlace | undefined> {
    const directory = this.path(phase, uuid);
    try {
      const { ctimeMs } = await lstat(directory);
      return { uuid, phase, directory, sinceMs: ctimeMs };
    } catch (error) {
      if (isMissing(error)) return undefined;
      throw error;
    }
  }

  /** Creates a pod's directory. While the pod is in `prepare`, the directory names the process that prepares it. */
  async begin(uuid: string, onStep: (step: string) => void = () => {}): Promise<string> {
    const embryo = this.path("embryo", uuid);
    await mkdir(embryo, { mode: 0o711 });
    onStep("embryo");
    const owner = `${JSON.stringify({ ...ownProcess(), bootId: readBootId() })}\n`;
    await createFile(join(embryo, "preparing.json"), owner, { mode: 0o600, syncDirectory: false });
    onStep("embryo-locked");
    await moveDirectory(embryo, this.path("prepare", uuid));
    onStep("prepare");
    return this.path("prepare", uuid);
  }

  /** Writes a pod's files durably. Tests kill the process in `onStep`, which is called after each file. */
  async write(directory: string, layout: PodLayout, onStep: (step: string) => void = () => {}): Promise<void> {
    for (const each of layout.directories) {
      await makeDirectory(directory, each);
      onStep(`directory ${each.path}`);
    }
    for (const file of layout.files) {
      await writeFile(directory, file);
      onStep(`file ${file.path}`);
    }
    for (const { path } of layout.directories) await syncPath(join(directory, path));
    await syncPath(directory);
    onStep("synced");
  }

  /** Moves a pod to another phase. Returns false when another process has moved it. */
  async move(uuid: string, from: Phase, to: Phase): Promise<boolean> {
    return await moveDirectory(this.path(from, uuid), this.path(to, uuid));
  }

  /** Reports whether the process that prepares a pod is alive. */
  async isBeingPrepared(place: PodPlace): Promise<boolean> {
    const text = await readText(join(place.directory, "preparing.json"));
    if (text === undefined) return false;
    const owner = parseJsonObject(text) as (ProcessKey & { bootId: string }) | undefined;
    return owner?.bootId === readBootId() && isAlive(owner);
  }

  /** Reads a pod's plan, also when the pod has changed its phase since. @throws PlanError when it is missing or invalid */
  async plan(place: PodPlace): Promise<PodPlan> {
    const text = await readText(join(place.directory, "plan.json"));
    if (text !== undefined) return parsePlan(text);
    const now = await this.find(place.uuid);
    if (now === undefined || now.phase === place.phase) throw new PlanError(`pod ${place.uuid} has no plan`);
    return await this.plan(now);
  }

  /** Reads how a pod is or was run. */
  async runRecord(place: PodPlace): Promise<RunRecord | undefined> {
    const text = await readText(join(place.directory, "run.json"));
    return text === undefined ? undefined : (parseJsonObject(text) as RunRecord | undefined);
  }

  async writeRunRecord(directory: string, record: RunRecord): Promise<void> {
    await replaceFile(join(directory, "run.json"), `${JSON.stringify(record)}\n`, { mode: 0o600 });
  }

  /** Reads the recorded result of an app. */
  async end(place: PodPlace, app: string): Promise<EndRecord | undefined> {
    const text = await readText(join(place.directory, appFile(app, "status")), 4096);
    return text === undefined ? undefined : parseEnd(text);
  }

  /** Returns the uuid of a named pod. */
  async named(name: string): Promise<string | undefined> {
    if (name.includes("/") || name === "" || name.length > 200) return undefined;
    try {
      const uuid = (await readlink(join(this.root, "pods", "named", name))).split("/").at(-1) ?? "";
      return UUID.test(uuid) ? uuid : undefined;
    } catch (error) {
      if (
        isMissing(error) ||
        (error instanceof Error && "code" in error && (error.code === "EINVAL" || error.code === "ENAMETOOLONG"))
      )
        return undefined;
      throw error;
    }
  }

  /** Assigns a name to a pod. @throws PodError when another pod has it */
  async claimName(name: string, uuid: string): Promise<void> {
    const owner = await this.named(name);
    if (owner !== undefined && (await this.find(owner)) !== undefined)
      throw new PodError(`the name ${name} belongs to pod ${owner}: remove it first (rkt rm ${name})`);
    if (owner !== undefined) await this.releaseName(name, owner);
    try {
      await symlink(`../run/${uuid}`, join(this.root, "pods", "named", name));
    } catch (error) {
      if (isThere(error)) throw new PodError(`the name ${name} was taken just now`);
      throw error;
    }
    await syncPath(join(this.root, "pods", "named"));
  }

  /** Moves a name to another pod atomically. */
  async moveName(name: string, uuid: string): Promise<void> {
    await replaceLink(join(this.root, "pods", "named", name), `../run/${uuid}`);
  }

  /** Removes a name if it still belongs to the pod. The unit's scratch volumes are deleted, but the others may hold the only copy of its data. */
  async releaseName(name: string, uuid: string): Promise<void> {
    if ((await this.named(name)) !== uuid) return;
    const directory = this.unitVolumes(name);
    const volumes = (await listOptional(directory))
      .filter((one) => one !== ".filled")
      .map((one) => join(directory, one));
    const scratch = volumes.filter((path) => isScratchPath(unnamedVolumeTarget(path) ?? ""));
    for (const path of scratch.length === volumes.length ? [directory] : scratch)
      await rm(path, { recursive: true, force: true });
    await rm(join(this.root, "pods", "named", name), { force: true });
  }

  /** Returns all names with the uuids of their pods. */
  async names(): Promise<Map<string, string>> {
    const result = new Map<string, string>();
    for (const name of await listOptional(join(this.root, "pods", "named"))) {
      const uuid = await this.named(name);
      if (uuid !== undefined) result.set(name, uuid);
    }
    return result;
  }

  /** Deletes the files of a pod in phase `garbage`. Idempotent. */
  async remove(place: PodPlace): Promise<void> {
    if (place.phase !== "garbage" && place.phase !== "exited-garbage")
      throw new PodError(`pod ${place.uuid} is not garbage`);
    // The name is removed first. If the deletion is interrupted, the next collection finishes it.
    const doomed = this.path("garbage", place.uuid);
    if (place.phase !== "garbage") {
      try {
        await rename(place.directory, doomed);
      } catch (error) {
        if (!isMissing(error)) throw error;
      }
    }
    await rm(doomed, { recursive: true, force: true });
  }
}

async function makeDirectory(root: string, directory: PodDirectory): Promise<void> {
  const path = join(root, directory.path);
  await mkdir(path, { mode: directory.mode });
  await chmod(path, directory.mode);
  if (directory.uid !== 0 || directory.gid !== 0) await chown(path, directory.uid, directory.gid);
}

async function writeFile(root: string, file: PodFile): Promise<void> {
  await createFile(join(root, file.path), file.content, { mode: file.mode, syncDirectory: false });
}
