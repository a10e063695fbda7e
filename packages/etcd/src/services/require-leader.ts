import type { CallContext } from "@keelson/grpc";
import { EtcdError } from "../core/errors.ts";
import type { EtcdServer } from "../server.ts";

/** Number of election timeouts without a leader after which streams are cancelled. */
const ELECTIONS = 3;

/** Reports whether the caller wants an error instead of a response from a member without a leader. */
export function wantsLeader(context: CallContext): boolean {
  return context.metadata.get("hasleader") === "true";
}

/** Calls `lost` if a stream requires a leader and there has been none for three election timeouts. */
export function losesLeader(
  server: EtcdServer,
  context: CallContext,
  lost: (error: EtcdError) => void,
): Disposable | undefined {
  if (!wantsLeader(context)) return undefined;
  const { config, member } = server;
  let withoutMs = 0;
  return member.every(config.electionMs, () => {
    withoutMs = member.leader === 0n ? withoutMs + config.electionMs : 0;
    if (withoutMs >= ELECTIONS * member.electionMs) lost(new EtcdError("ERR_NO_LEADER"));
  });
}
