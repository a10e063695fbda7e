import { randomUUID } from "node:crypto";
import { stat } from "node:fs/promises";
import { join } from "node:path";
import { readBootId } from "@keelson/host/proc";
import { keepEarlierUnit } from "../core/apparmor.ts";
import { canPublish } from "../core/cni.ts";
import type { PodFile } from "../core/container-files.ts";
import { coveredVolumes, makePlan } from "../core/make-plan.ts";
import type { PodPlan } from "../core/plan.ts";
import type { PlanImage } from "../core/plan-app.ts";
import { podLayout } from "../core/pod-files.ts";
import { parsePodName } from "../core/pod-flags.ts";
import type { PodRequest } from "../core/request.ts";
import { NetworkError, PodError, RequestError } from "../errors.ts";
import { type IdReservation, reserveIds } from "./free-ids.ts";
import { withGrantedLimits } from "./granted-limits.ts";
import { findTimezone, withLocalFiles } from "./local-files.ts";
import { fitMappedFiles } from "./mapped-files.ts";
import { adoptVolumes, fillVolumes, makeNullDevices } from "./new-volumes.ts";
import { findImages, type InputContext, planImage, readMachine } from "./pod-inputs.ts";
import type { PodStore } from "./pod-store.ts";
import { imageInputs, readInputs, unitFiles } from "./unit-inputs.ts";
import { guardCoveredVolumes, listUnitVolumes } from "./unit-volumes.ts";

/** Environment of {@link preparePod}. */
export interface PrepareContext extends InputContext {
  /** Directory of files that end with the boot. */
  readonly runDirectory: string;
  /** Directory of `rt-volumes` and `rt-idmap`. */
  readonly scripts: string;
  /** Calls `start`, after which the pod of a unit counts as running, if no other pod publishes its ports. */
  readonly claimPorts: (plan: PodPlan, unit: string, start: () => Promise<void>) => Promise<void>;
}

/** Options of {@link preparePod}. */
export interface PrepareOptions {
  /** Whether the pod belongs to a unit file and replaces the unit's previous pod. */
  readonly unit?: { readonly name: string; readonly arguments: readonly string[] };
  readonly isTerminal?: boolean;
  /** Called after each step. Tests kill the process there. */
  readonly onStep?: (step: string) => void;
}

/**
 * Prepares a pod. All slow work is done here, so that the start needs only a few mounts and crun. After a crash at any moment the pod is
 * either complete or removed by `gc`.
 *
 * @throws RequestError and errors of the image store; no files are left then
 */
export async function preparePod(
  context: PrepareContext,
  given: PodRequest,
  options: PrepareOptions = {},
): Promise<PodPlan> {
  const { pods } = context;
  const { unit, onStep } = options;
  if (unit !== undefined) await checkUnitName(pods, unit.name);
  else if (given.networkOf !== undefined)
    throw new RequestError("--network-of is for units: give several images to rkt run instead");
  // As podman, containers of units know the names of the machine's /etc/hosts.
  const asked = unit === undefined ? given : { ...keepEarlierUnit(given), hasHostsOfMachine: true };
  const inputs = unit && (await readInputs(asked, context.networkDirectories, pods.root));
  const warn = (message: string) => context.logger?.warn(message);
  const onWarning = unit && warn;
  const request = await withGrantedLimits(await withLocalFiles(asked, onWarning), warn);
  const machine = {
    ...(await readMachine(context, request)),
    timezone: await findTimezone(request.timezone, onWarning),
  };
  const found = await findImages(context, request, unit !== undefined);
  onStep?.("images");
  const images = found.map((image, i) => planImage(image, request.apps[i]?.image ?? image.id));
  const uuid = randomUUID();
  await using ids = await reservePodIds(context, request, unit?.name, uuid);
  const volumeDirectory = unit && pods.unitVolumes(unit.name);
  const existingVolumes = unit && (await listUnitVolumes(pods, unit.name));
  const input = { uuid, images, ...machine, volumeDirectory, existingVolumes, firstId: ids?.firstId };
  const plan = await fitMappedFiles(makePlan(request, input), context.scripts, warn);
  if (plan.network.kind === "cni" && plan.network.ports.length > 0 && !canPublish(plan.network))
    throw new NetworkError(
      "--port: none of the pod's networks can publish ports (a plugin with the capability portMappings does that)",
    );
  const files = unit && inputs ? unitFiles(unit.arguments, inputs, await imageInputs(pods.root, request, found)) : [];
  const [[app], [image]] = [request.apps, images];
  if (unit !== undefined && app !== undefined && image !== undefined)
    await guardCoveredVolumes(pods, unit.name, coveredVolumes(request, app, image, existingVolumes));
  await savePod(context, plan, { files, images }, options);
  return plan;
}

/** Reserves the IDs of a pod with `--private-users`. */
async function reservePodIds(
  { pods, runDirectory }: PrepareContext,
  { users }: PodRequest,
  unit: string | undefined,
  uuid: string,
): Promise<IdReservation | undefined> {
  if (users?.isAutomatic !== true) return undefined;
  return await reserveIds(pods, { directory: join(runDirectory, "ids"), key: unit ?? uuid, unit });
}

/** Writes a pod and gives it its name. Removes it after an error. */
async function savePod(
  context: PrepareContext,
  plan: PodPlan,
  { files, images }: { readonly files: readonly PodFile[]; readonly images: readonly PlanImage[] },
  options: PrepareOptions,
): Promise<void> {
  const { pods } = context;
  const { unit, onStep } = options;
  const directory = await pods.begin(plan.uuid, onStep);
  try {
    await writePod(context, directory, plan, files, options);
    await checkLayers(images);
    if (plan.name !== undefined && unit === undefined) await pods.claimName(plan.name, plan.uuid);
    onStep?.("named");
    if (unit === undefined) await pods.move(plan.uuid, "prepare", "prepared");
    else await context.claimPorts(plan, unit.name, async () => await takeUnit(context, plan, unit.name, directory));
    onStep?.("done");
  } catch (error) {
    await pods.move(plan.uuid, "prepare", "garbage");
    if (plan.name !== undefined) await pods.releaseName(plan.name, plan.uuid);
    const place = await pods.find(plan.uuid);
    if (place?.phase === "garbage") await pods.remove(place);
    throw error;
  }
}

/** Writes the pod's files and fills its new volumes. */
async function writePod(
  { pods, scripts }: PrepareContext,
  directory: string,
  plan: PodPlan,
  files: readonly PodFile[],
  { unit, isTerminal = false, onStep }: PrepareOptions,
): Promise<void> {
  const layout = podLayout(plan, {
    podDirectory: pods.path("run", plan.uuid),
    volumeDirectory: join(pods.root, "volumes"),
    isFresh: unit !== undefined,
    isTerminal,
  });
  await pods.write(directory, { ...layout, files: [...layout.files, ...files] }, onStep);
  if (unit !== undefined) await adoptVolumes(pods, unit.name, plan);
  await fillVolumes(scripts, directory, plan);
  await makeNullDevices(directory, plan);
  onStep?.("volumes");
}

/** Checks that a pod replaces only a previous pod of the same unit. */
async function checkUnitName(pods: PodStore, name: string): Promise<void> {
  parsePodName("--unit-pod", name);
  const before = await pods.named(name);
  const place = before === undefined ? undefined : await pods.find(before);
  if (place === undefined || (await pods.runRecord(place))?.mode === "unit") return;
  throw new PodError(`the name ${name} belongs to pod ${place.uuid}, which is not that of a unit: remove it first`);
}

/** Replaces the unit's previous pod atomically, by moving the name. */
async function takeUnit(
  { pods, environment }: PrepareContext,
  plan: PodPlan,
  name: string,
  directory: string,
): Promise<void> {
  const [app] = plan.apps;
  if (plan.apps.length > 1)
    throw new RequestError("a unit runs one app; give several to units of their own, or use rkt run");
  await pods.writeRunRecord(directory, {
    mode: "unit",
    services: { [app?.name ?? "network"]: `${name}.service` },
    bootId: readBootId(),
    startedAtMs: Date.now(),
    ...(environment["INVOCATION_ID"] === undefined ? {} : { preparedBy: environment["INVOCATION_ID"] }),
  });
  const before = await pods.named(name);
  await pods.move(plan.uuid, "prepare", "run");
  await pods.moveName(name, plan.uuid);
  if (before !== undefined) await pods.move(before, "run", "exited-garbage");
}

async function checkLayers(images: readonly PlanImage[]): Promise<void> {
  for (const image of images) {
    for (const { path } of image.layers) {
      try {
        await stat(path);
      } catch (cause) {
        throw new PodError(
          `the image ${image.name} was removed while the pod was prepared: ${path} is gone`,
          {},
          { cause },
        );
      }
    }
  }
}
