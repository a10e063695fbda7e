import { once } from "node:events";
import { readFile } from "node:fs/promises";
import type { IncomingMessage } from "node:http";
import { request } from "node:https";
import type { Duplex } from "node:stream";
import { finished } from "node:stream/promises";
import { readAll } from "@keelson/host/read-all";
import { isJsonObject, type MachineId, parseJsonObject } from "@keelson/types";
import type { Receipt } from "../worker/job.ts";
import type { Work } from "../worker/work.ts";

/** The trailer with the outcome of a step: `ok`, or the URL-encoded error. The headers are sent at once, since a step can take hours. */
export const OUTCOME_TRAILER = "x-fleet-outcome";
const ANSWER_MS = 60_000;

/** Asks the target of a move to take a step, and waits for it. For `copy`, the two bodies carry rsync's protocol from and to `stream`. */
export async function requestStep(
  { volume, step }: Receipt,
  targetId: MachineId,
  { peers, tls, signal }: Work,
  stream?: Duplex,
): Promise<void> {
  // rsync's exit code reports why its side has closed.
  stream?.on("error", () => {});
  const peer = peers[targetId];
  using stack = new DisposableStack();
  try {
    if (peer === undefined || tls === undefined) throw new Error("it is not another machine with mTLS");
    const [identity, ca] = await Promise.all([readFile(tls.identityFile), readFile(tls.caFile)]);
    // With keep-alive the server leaves the closing to this side, so no reset can discard the trailer.
    const options = {
      method: "POST",
      headers: { Connection: "keep-alive" },
      agent: false,
      cert: identity,
      key: identity,
      ca,
      signal,
    };
    const sent = request(`${peer.url}/rsync/${volume.id}/${step}`, options);
    stack.defer(() => sent.destroy());
    // Later errors also end the response.
    sent.on("error", () => {}).setNoDelay(true);
    sent.setSocketKeepAlive(true, ANSWER_MS);
    sent.flushHeaders();
    const timer = stack.use(setTimeout(() => sent.destroy(new Error("it does not answer")), ANSWER_MS));
    const [response] = (await once(sent, "response")) as [IncomingMessage];
    if (response.statusCode !== 200) {
      const error = parseJsonObject(String(await readAll(response, 8_192)))?.["error"];
      throw new Error(
        `status ${response.statusCode}: ${isJsonObject(error) ? String(error["message"]) : "no message"}`,
      );
    }
    clearTimeout(timer);
    if (stream === undefined || stream.destroyed) {
      sent.end();
      response.resume();
    } else {
      response.pipe(stream).pipe(sent);
      stream.once("close", () => {
        sent.end();
        response.unpipe().resume();
      });
    }
    await finished(response);
    const outcome = decodeURIComponent(response.trailers[OUTCOME_TRAILER] ?? "the connection ended early");
    if (outcome !== "ok") throw new Error(outcome);
  } catch (cause) {
    signal.throwIfAborted();
    throw new Error(`cannot copy ${volume.path} to ${peer?.name ?? targetId}`, { cause });
  } finally {
    stream?.unpipe().resume().end();
  }
}
