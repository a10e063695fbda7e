// The checks of a machine's place in a cluster with mTLS.
import { existsSync } from "node:fs";
import type { Status } from "@keelson/admin-client/calls";
import { EtcdClient } from "@keelson/etcd-client";
import type { ApiTls } from "@keelson/fleet";
import type { ConditionSources, MachineFinding, Member } from "@keelson/fleet/internal";
import { isMachineRole, liveKeys } from "@keelson/trust";
import type { Parts } from "../api/call.ts";
import { assessCertificate, assessMembership, assessQuota } from "../core/problem.ts";
import type { MemberMetrics } from "../member-metrics.ts";
import { OWN_MEMBER } from "../variables.ts";
import { createClockProbe } from "./clock.ts";

const MEMBER_MS = 3_000;

export function createSources(
  parts: Parts,
  tls: ApiTls,
  metrics: MemberMetrics,
): Required<Pick<ConditionSources, "probes" | "listMembers">> {
  const { agent, machineId, clock } = parts;
  let members: readonly Member[] = [];
  return {
    probes: [
      { name: "its membership", everyMs: 10_000, look: async () => (await checkMembership(parts)).findings },
      { name: "its certificate", look: () => assessCertificate(agent.machine.state.own, clock.wallMs()) },
      { name: "etcd's quota", look: () => checkQuota(metrics) },
      createClockProbe(machineId, (options) => tls.connect(options)),
    ],
    listMembers() {
      const { view } = agent.machine;
      if (view !== undefined) members = liveKeys(view).flatMap(([, key]) => (isMachineRole(key.role) ? key : []));
      return members;
    },
  };
}

async function checkQuota(metrics: MemberMetrics): Promise<MachineFinding[]> {
  // The regular sample may be from before the operator made room.
  if (assessQuota(metrics.usedShare).length > 0) await metrics.sample();
  return assessQuota(metrics.usedShare);
}

/** Returns the state of the machine's etcd member, and the reasons why the machine is not a complete part of the cluster. */
export async function checkMembership(
  parts: Parts,
  signal?: AbortSignal,
): Promise<{ etcd: Status["etcd"]; findings: MachineFinding[] }> {
  const { agent, reconciler, addresses, tokenProblem, layout } = parts;
  const { state: etcd, isFull } = agent.machine.state.role === "server" ? await askMember(signal) : {};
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

export async function askMember(signal?: AbortSignal): Promise<{ state: Status["etcd"]; isFull?: boolean }> {
  await using client = new EtcdClient({ endpoints: [OWN_MEMBER] });
  const status = await client.cluster.status(OWN_MEMBER, { timeoutMs: MEMBER_MS, signal }).catch(() => undefined);
  if (status === undefined) return { state: "down" };
  if (status.leader === 0n) return { state: "no leader" };
  const state = status.isLearner ? "learner" : status.leader === status.memberId ? "leader" : "follower";
  return { state, isFull: status.errors.some((alarm) => alarm.includes("NOSPACE")) };
}
