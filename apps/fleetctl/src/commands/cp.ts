// `fleetctl cp`, with the rules of `docker compose cp`.
import { createReadStream, createWriteStream, existsSync, lstatSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { addAbortSignal } from "node:stream";
import { pipeline } from "node:stream/promises";
import { CopyError, nameSource, packFiles, unpackFiles } from "@keelson/pods/copy";
import { CommandError, type Context } from "../io.ts";
import { type ReplicaOptions, type RunningUnit, resolveReplica } from "../resolve.ts";
import { streamUnit } from "../unit-stream.ts";

export interface CopyFlags extends ReplicaOptions {
  readonly isArchive: boolean;
  readonly followsLink: boolean;
}

/** A path in the containers of a service, a replica or a unit. */
interface Remote {
  readonly name: string;
  readonly path: string;
}

/** Returns undefined for a local path. One with a colon must begin with a slash or a dot. */
function parseRemote(word: string): Remote | undefined {
  const [, name, path] = /^([^/.:][^/:]*):(.*)$/s.exec(word) ?? [];
  return name === undefined || path === undefined ? undefined : { name, path };
}

/** Runs `fleetctl cp`. */
export async function copy(
  context: Context,
  [source = "", destination = ""]: readonly string[],
  flags: CopyFlags,
): Promise<number> {
  const [from, to] = [parseRemote(source), parseRemote(destination)];
  if (from !== undefined && to !== undefined)
    throw new CommandError(
      "copying between services is not supported. Use: fleetctl cp A:PATH - | fleetctl cp - B:PATH",
    );
  if ((from?.path ?? source) === "" || (to?.path ?? destination) === "")
    throw new CommandError("neither the source nor the destination may be empty");
  try {
    if (from !== undefined) await download(context, from, destination, flags);
    else if (to !== undefined) await upload(context, source, to, flags);
    else throw new CommandError("either the source or the destination must have the form SERVICE:PATH");
  } catch (error) {
    if (context.io.signal.aborted) throw new CommandError("the copy was interrupted, and is incomplete", 130);
    throw error instanceof CopyError ? new CommandError(error.message) : error;
  }
  return 0;
}

async function download(context: Context, { name, path }: Remote, destination: string, flags: CopyFlags) {
  const { io } = context;
  const stdout = destination === "-" ? io.streams?.stdout : undefined;
  if (destination === "-" && (stdout === undefined || stdout.isTTY))
    throw new CommandError("the destination - is a tar archive, so redirect standard output");
  const unit = await resolveReplica(context, name, flags);
  const files = { direction: "read", path, followsLink: flags.followsLink } as const;
  const archive = streamUnit(context, unit, { call: "files", first: { files } });
  if (stdout !== undefined) return await pipeline(archive, stdout, { end: false });
  await unpackFiles(archive, destination, {
    source: nameSource(path),
    owner: flags.isArchive && process.getuid?.() === 0 ? "as-archived" : undefined,
    warn: (message) => io.err(`WARNING: ${message}`),
  });
  if (io.isWatched) io.err(`Copied ${unit.unit}:${path} to ${destination}`);
}

async function upload(context: Context, source: string, { name, path }: Remote, flags: CopyFlags) {
  const { io } = context;
  if (source !== "-" && lstatSync(source, { throwIfNoEntry: false }) === undefined)
    throw new CommandError(`${source} does not exist`);
  const units = await listReceivers(context, name, flags);
  await using parts = new AsyncDisposableStack();
  const options = { followsLink: flags.followsLink, warn: (message: string) => io.err(`WARNING: ${message}`) };
  const read = source === "-" ? await openInput(context, parts, units.length) : () => packFiles(source, options);
  const top = source === "-" ? undefined : nameSource(source);
  const files = { direction: "write", path, name: top, isForUser: flags.isArchive } as const;
  for (const unit of units) {
    await Array.fromAsync(streamUnit(context, unit, { call: "files", first: { files }, input: read() }));
    if (io.isWatched || units.length > 1) io.err(`Copied ${source} to ${unit.unit}:${path}`);
  }
}

/** A service stands for all of its replicas. If one of them does not run, nothing is copied. */
async function listReceivers(context: Context, name: string, flags: ReplicaOptions): Promise<RunningUnit[]> {
  const chosen = await resolveReplica(context, name, flags);
  const isOne = flags.index !== undefined || flags.machine !== undefined || /@\d/.test(name);
  if (isOne || chosen.service === undefined) return [chosen];
  const all: RunningUnit[] = [];
  for (const { unit, machine } of chosen.service.replicas) all.push(await resolveReplica(context, unit, { machine }));
  return all;
}

/** Returns a function that yields standard input. For several readers, a temporary file keeps it. */
async function openInput({ io, env }: Context, parts: AsyncDisposableStack, readers: number) {
  const input = io.input?.();
  if (input === undefined) throw new CommandError("the source - is a tar archive, so redirect standard input");
  parts.defer(() => void input.destroy());
  addAbortSignal(io.signal, input);
  if (readers === 1) return () => input;
  // On many systems /tmp is in memory.
  const directory = await mkdtemp(join(env["TMPDIR"] || (existsSync("/var/tmp") ? "/var/tmp" : tmpdir()), "fleetctl-"));
  parts.defer(() => rm(directory, { recursive: true }));
  await pipeline(input, createWriteStream(join(directory, "input.tar")));
  return () => createReadStream(join(directory, "input.tar"));
}
