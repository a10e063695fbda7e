// Brings the files that are too large for the request of a deploy into the cluster.
import { Readable } from "node:stream";
import type { FirstContent, Uploads } from "@keelson/deploy";
import type { MachineEntity } from "@keelson/fleet/client";
import type { ServiceEntity, VolumeEntity } from "@keelson/services/client";
import { type Definition, overlap } from "@keelson/services/definition";
import { formatErrorChain } from "@keelson/types";
import { metadataMatches, parseRequirements, parseUnitName } from "@keelson/unit";
import { createPusher } from "../commands/images.ts";
import { importArchive } from "../commands/volume-archive.ts";
import { ifUnanswered } from "../if-unanswered.ts";
import { CommandError, type Context } from "../io.ts";
import { inspectPaths } from "./machine-paths.ts";

/**
 * Uploads what some definitions need, and checks that their external volumes exist. Dispose of the result after the request. From then on only the
 * revisions keep the read-only files.
 *
 * @throws CommandError
 */
export async function uploadFiles(
  context: Context,
  uploads: Uploads,
  definitions: readonly Definition[],
  existing: readonly ServiceEntity[],
): Promise<AsyncDisposable> {
  const { client, services } = context;
  const inUse = existing.flatMap(({ volumes = [] }) => volumes.map(({ path }) => path));
  const isNew = ({ path }: { readonly path: string }) => !inUse.some((other) => overlap(other, path));
  for (const { label, path } of uploads.externalVolumes.filter(isNew))
    if ((await findPath(context, path)) === "nowhere")
      throw new CommandError(
        `${label} is external, but no machine has it. Fill it with fleetctl volume import, or replace external with name to start with an empty one`,
      );
  const missing: FirstContent[] = [];
  for (const content of new Map(uploads.firstContents.filter(isNew).map((one) => [one.path, one])).values()) {
    const found = await findPath(context, content.path);
    if (found === "unknown")
      throw new CommandError(
        `${content.label} is copied only if no machine has ${content.path}, but not all of them have said so. Repeat the command as an admin when they answer, or add :ro`,
      );
    if (found === "nowhere") missing.push(content);
  }
  const [first] = [...uploads.archives, ...missing];
  if (first !== undefined && !(await client.features()).has("largeFiles"))
    throw new CommandError(
      `${first.label} does not fit into 1 MiB and 1,000 files, which is the limit of a service until all machines have Keelson 0.6.0`,
    );
  await using tags = new AsyncDisposableStack();
  const pusher = createPusher(context);
  for (const { label, project, name, images } of uploads.archives) {
    await pusher.upload(project, name, images, { label });
    tags.defer(async () => {
      await services.call("removeImage", { project, name }).catch(ifUnanswered(undefined));
    });
  }
  for (const content of missing) await importContent(context, content, definitions);
  return tags.move();
}

const listVolumes = async ({ services }: Context): Promise<readonly VolumeEntity[]> =>
  (await services.call("listVolumes", {}).catch(ifUnanswered({ volumes: [] }))).volumes;

/** The cluster's records count for machines that cannot answer, and for data that only backups have. */
async function findPath(context: Context, path: string): Promise<"somewhere" | "nowhere" | "unknown"> {
  const answers = await inspectPaths(context, [path]);
  if (answers.some(({ exists }) => exists)) return "somewhere";
  const records = (await listVolumes(context)).filter((volume) => volume.path === path);
  if (records.some(({ state }) => state === "offline" || state === "lost")) return "somewhere";
  return answers.length > 0 && answers.every(({ exists }) => exists === false) ? "nowhere" : "unknown";
}

async function importContent(context: Context, content: FirstContent, definitions: readonly Definition[]) {
  const { label, path } = content;
  const { id, name = id } = await chooseMachine(context, content, definitions);
  context.io.err(`${label}: copying to ${path} on ${name}`);
  let readError: unknown;
  const input = Readable.from(content.read(), { objectMode: false }).on("error", (error) => (readError ??= error));
  try {
    const { end } = await importArchive(context, { volume: path, machineId: id }, input);
    if (end?.isSuccess !== true) throw new CommandError(end?.message ?? "interrupted");
  } catch (error) {
    const cause = readError instanceof Error && readError.name !== "AbortError" ? readError : error;
    throw new CommandError(`${label} cannot be sent: ${formatErrorChain(cause)}`);
  }
}

/** The data pins its users, and all services that share other volumes with them. So it goes where those can run. @throws CommandError */
async function chooseMachine(
  context: Context,
  { label, path }: FirstContent,
  definitions: readonly Definition[],
): Promise<MachineEntity> {
  const all = definitions.map((one) => ({
    home: one.home,
    isGlobal: one.runtime.isGlobal,
    ...parseRequirements(one.options, parseUnitName(`${one.name}@1.service`)).requirements,
  }));
  const paths = new Set([path]);
  const group = new Set<(typeof all)[number]>();
  for (const shared of paths)
    for (const user of all.filter(
      ({ isGlobal, volumes = [] }) => !isGlobal && volumes.some((other) => overlap(other, shared)),
    )) {
      group.add(user);
      for (const other of user.volumes ?? []) paths.add(other);
    }
  if (group.size === 0)
    throw new CommandError(
      `${label} is too large to be copied to each machine of a service that is not pinned. Add :ro, or mount shared storage`,
    );
  const homes = [
    ...(await listVolumes(context)).flatMap((one) =>
      paths.has(one.path) && one.state !== "removed" ? one.machineId : [],
    ),
    ...[...group].flatMap(({ home }) => home ?? []),
  ];
  const fitting = (await context.client.machines()).filter(({ id, metadata }) =>
    [...group].every((one) => id.startsWith(one.machineId ?? "") && metadataMatches(one.machineMetadata, metadata)),
  );
  const chosen = fitting.find(({ id, cordon }) => (homes.length > 0 ? homes.includes(id) : cordon === undefined));
  if (chosen !== undefined) return chosen;
  throw new CommandError(
    `${label} cannot be copied, since no running machine fits its services and has their other data`,
  );
}
