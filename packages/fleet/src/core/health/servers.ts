import { type Finding, WHOLE_CLUSTER } from "../conditions.ts";

/** Two servers look safer than one, but either of them can stop the cluster. A machine may have two keys while one replaces the other. */
export function assessServerCount(members: readonly { readonly name: string; readonly role?: string }[]): Finding[] {
  const servers = new Set(members.flatMap(({ name, role }) => (role === "server" ? name : [])));
  if (servers.size !== 2) return [];
  const message =
    "the cluster has two servers, and so tolerates no failure: while either is down, nothing can be deployed or moved; add a third server";
  return [{ ...WHOLE_CLUSTER, type: "TwoServers", severity: "notice", message }];
}
