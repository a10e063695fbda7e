// restic's REST protocol, version 2. A machine may read the repositories that its task names. During a backup it may also add files,
// but it can never change or delete anything but locks.
import { createHash, randomUUID } from "node:crypto";
import { addAbortListener } from "node:events";
import { open, rm, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { finished, pipeline } from "node:stream/promises";
import { ApiError, type ApiRequest } from "@keelson/fleet";
import { makeDirectories, replaceFile } from "@keelson/host/files";
import { ignoreMissing, isMissing } from "@keelson/host/optional";
import { formatErrorChain } from "@keelson/types";
import type { DataRequest } from "../data-request.ts";
import { requireRoom } from "../files/room.ts";
import { derivePassword } from "./passwords.ts";
import { findFile, findRepository, listFiles, UPLOADS } from "./paths.ts";

const PATH = /^\/?([a-z0-9-]+)\/(?:(config|password)|(data|index|keys|locks|snapshots)(?:\/([0-9a-f]{64})?)?)$/;
/** The sizes of the uploads in progress, which the disk's free space does not fully reflect yet. */
let promisedBytes = 0;

/** Answers a request for a repository. The caller has been verified as the machine of the assignment. @throws ApiError */
export async function serveRepository(data: DataRequest): Promise<void> {
  const { request, assignment } = data;
  if (assignment.signal.aborted) throw new ApiError(403, "the task has ended");
  using _ = addAbortListener(assignment.signal, () => request.response.destroy());
  try {
    await answer(data);
  } catch (error) {
    if (request.response.destroyed) return;
    // restic would see a broken connection instead of the status if its upload were left unread.
    if (request.method === "POST") await Promise.allSettled([finished(request.raw.resume())]);
    throw isMissing(error) ? new ApiError(404, "the repository does not have this file") : error;
  }
}

async function answer(data: DataRequest): Promise<void> {
  const { request, assignment, cluster } = data;
  const { method, response } = request;
  const [, repository = "", special, type = "", name] = PATH.exec(data.path) ?? [];
  const directory = authorize(data, repository);
  if (method === "GET" || method === "HEAD") {
    if (special === "password") response.end(derivePassword(await cluster.readBackupKey(), repository));
    else if (special === "config") await sendFile(request, join(directory, "config"));
    else if (name === undefined) await sendList(request, join(directory, type));
    else await sendFile(request, findFile(directory, type, name));
    return;
  }
  const isAllowed = (method === "POST" && type !== "keys") || (method === "DELETE" && type === "locks");
  if (!isAllowed || name === undefined || assignment.task.type !== "backup")
    throw new ApiError(403, "a machine can only add to a repository, and only during a backup");
  if (method === "POST") await receiveFile(data, directory, type, name);
  else await rm(findFile(directory, type, name), { force: true });
  response.end();
}

/** Returns the directory of a repository. @throws ApiError unless the task names this repository on this server */
function authorize(data: DataRequest, repository: string): string {
  const { task } = data.assignment;
  const { machineId } = data.cluster;
  if (task.type === "backup" && task.serverId === machineId && task.volumes.some(({ id }) => id === repository))
    return findRepository(data, repository, false);
  for (const { repository: named, source } of task.type === "restore" ? task.volumes : [])
    if (named === repository && "serverId" in source && source.serverId === machineId)
      return findRepository(data, repository, source.isFetched === true);
  throw new ApiError(403, "the task does not use this repository");
}

async function sendFile({ method, raw, response }: ApiRequest, path: string): Promise<void> {
  await using file = await open(path);
  const { size } = await file.stat();
  const [range, first = 0, last = size] = /^bytes=(\d+)-(\d+)?$/.exec(raw.headers.range ?? "") ?? [];
  const [start, end] = [Number(first), Math.min(Number(last), size - 1)];
  if (range !== undefined && start > end) throw new ApiError(416, "the file is shorter than the requested range");
  if (range !== undefined) response.setHeader("Content-Range", `bytes ${start}-${end}/${size}`);
  response.writeHead(range === undefined ? 200 : 206, { "Content-Length": end - start + 1 });
  if (method === "HEAD" || size === 0) response.end();
  else await pipeline(file.createReadStream({ start, end }), response);
}

async function sendList({ response }: ApiRequest, directory: string): Promise<void> {
  response.writeHead(200, { "Content-Type": "application/vnd.x.restic.rest.v2" });
  await pipeline(async function* () {
    let separator = "";
    yield "[";
    for await (const { name, path } of listFiles(directory)) {
      const stats = await stat(path).catch(ignoreMissing);
      if (stats === undefined) continue;
      yield separator + JSON.stringify({ name, size: stats.size });
      separator = ",";
    }
    yield "]";
  }, response);
}

/** A file's name must be the hash of its content. An upload can therefore be repeated, but cannot replace anything. */
async function receiveFile(
  { request: { raw }, assignment }: DataRequest,
  directory: string,
  type: string,
  name: string,
): Promise<void> {
  const sizeBytes = Number(raw.headers["content-length"]);
  if (!Number.isSafeInteger(sizeBytes)) throw new ApiError(411, "an upload needs a Content-Length");
  const verify = async function* () {
    const hash = createHash("sha256");
    for await (const chunk of raw.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
      hash.update(chunk);
      yield chunk;
    }
    assignment.signal.throwIfAborted();
    if (hash.digest("hex") !== name) throw new ApiError(400, "the file's name is not the SHA-256 of its content");
  };
  await stat(join(directory, "config"));
  promisedBytes += sizeBytes;
  try {
    await requireRoom(directory, promisedBytes).catch((error: unknown) => {
      throw new ApiError(507, formatErrorChain(error));
    });
    const [path, temporary] = [findFile(directory, type, name), join(directory, UPLOADS, randomUUID())];
    for (const file of [path, temporary]) await makeDirectories(dirname(file), 0o700);
    await replaceFile(path, verify(), { temporary, mode: 0o400 });
  } finally {
    promisedBytes -= sizeBytes;
  }
}
