import { connect } from "node:net";
import { join } from "node:path";
import { ApiError } from "@keelson/fleet";
import { formatErrorChain } from "@keelson/types";
import { RECEIVE_STEPS } from "../core/access.ts";
import type { DataRequest } from "../data-request.ts";
import { type Receipt, RSYNC_SOCKET } from "../worker/job.ts";
import { OUTCOME_TRAILER } from "./client.ts";

/** Answers `POST rsync/<volume>/<step>` on the target of a move. `receive` has a worker take the step. @throws ApiError */
export async function serveTransfer(
  { request, path, assignment, runtimeDirectory }: DataRequest,
  receive: (receipt: Receipt, signal: AbortSignal, onListening: () => void) => Promise<unknown>,
): Promise<void> {
  const { raw, response, method } = request;
  const { task } = assignment;
  const allowed =
    "targetId" in task
      ? task.volumes.flatMap((volume) => RECEIVE_STEPS[task.type].map((step) => ({ volume, step })))
      : [];
  const receipt = allowed.find(({ volume, step }) => path === `${volume.id}/${step}`);
  if (method !== "POST" || receipt === undefined || (receipt.step === "skip" && !receipt.volume.isOptional))
    throw new ApiError(403, "the move does not allow this request");
  raw.socket.setNoDelay(true);
  response.writeHead(200, { Trailer: OUTCOME_TRAILER }).flushHeaders();
  const broken = new AbortController();
  const signal = AbortSignal.any([request.signal, assignment.signal, broken.signal]);
  let relayed: Promise<unknown> | undefined;
  const relay = () => {
    const daemon = connect({ path: join(runtimeDirectory, RSYNC_SOCKET), signal });
    // Once rsync runs, the worker reports its failures.
    daemon.on("error", (error: NodeJS.ErrnoException) => error.syscall === "connect" && broken.abort(error));
    raw.pipe(daemon).pipe(response, { end: false });
    relayed = new Promise((resolve) => daemon.once("close", resolve));
  };
  const outcome = await receive(receipt, signal, relay).then(() => "ok", formatErrorChain);
  await relayed;
  raw.unpipe().resume();
  response.addTrailers({ [OUTCOME_TRAILER]: encodeURIComponent(outcome.slice(0, 1_000).toWellFormed()) });
  response.end();
}
