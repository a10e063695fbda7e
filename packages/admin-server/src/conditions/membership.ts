// The checks of a machine's place in a cluster with mTLS.
import { existsSync } from "node:fs";
import type { Status } from "@keelson/admin-client/calls";
import type { ApiTls } from "@keelson/fleet";
import type { ConditionSources, MachineFinding, Member } from "@keelson/fleet/internal";
import { isMachineRole, liveKeys } from "@keelson/trust";
import type { Parts } from "../api/call.ts";
import { assessCertificate, assessMembership, assessQuota } from "../core/problem.ts";
import { createClockProbe } from "./clock.ts";

export function createSources(parts: Parts, tls: ApiTls): Required<Pick<ConditionSources, "probes" | "listMembers">> {
  const { agent, machineId, clock } = parts;
  let members: readonly Member[] = [];
  return {
    probes: [
      { name: "its membership", everyMs: 10_000, look: async () => (await checkMembership(parts)).findings },
      { name: "its certificate", look: () => assessCertificate(agent.machine.state.own, clock.wallMs()) },
      { name: "etcd's quota", look: () => checkQuota(parts) },
      createClockProbe(machineId, (options) => tls.connect(options)),
      ...(parts.mirrorGuard.isNeeded ? [parts.mirrorGuard] : []),
    ],
    listMembers() {
      const { view } = agent.machine;
      if (view !== undefined) members = liveKeys(view).flatMap(([, key]) => (isMachineRole(key.role) ? key : []));
      return members;
    },
  };
}

async function checkQuota({ member }: Parts): Promise<MachineFinding[]> {
  // The regular sample may be from before the operator made room.
  if (assessQuota(member.usedShare).length > 0) await member.ask();
  return assessQuota(member.usedShare);
}

/** Returns the state of the machine's etcd member, and the reasons why the machine is not a complete part of the cluster. */
export async function checkMembership(
  parts: Parts,
  signal?: AbortSignal,
): Promise<{ etcd: Status["etcd"]; findings: MachineFinding[] }> {
  const { agent, reconciler, addresses, tokenProblem, layout } = parts;
  const { state: etcd, isFull } = agent.machine.state.role === "server" ? await parts.member.ask(signal) : {};
  const findings = assessMembership({
    etcd,
    isFull,
    diskProblem: agent.diskProblem,
    waiting: reconciler.problem,
    identityProblem: addresses.problem ?? tokenProblem,
    isRebooting: existsSync(layout.rebooting),
  });
  return { etcd, findings };
}
