import type { ClusterInfo } from "@keelson/admin-client/calls";
import type { Transaction } from "@keelson/coordination";
import { ApiError } from "@keelson/fleet";
import * as trust from "@keelson/trust";
import { memberOf } from "../core/member.ts";
import { serversOf } from "../member-reconciler.ts";
import { rebootLock } from "../reboot-lock.ts";
import type { Call, Handlers } from "./call.ts";

const ATTEMPTS_MAX = 10;

/** The calls that read and change who belongs to the cluster. */
export const CLUSTER: Handlers<
  "cluster" | "token" | "revoke" | "accepted" | "remove" | "rotate" | "recovery" | "recovery-saved" | "tls-mode"
> = {
  async cluster(call) {
    const { semaphore } = await rebootLock(call);
    const [view, { holders }] = await Promise.all([read(call), semaphore.status(call.signal)]);
    const info = { ...infoOf(view, call.clock.wallMs()), lockHolders: holders.map(({ id }) => id) };
    return call.who?.role === "deploy" ? { ...info, users: [], projectUsers: [], tokens: [] } : info;
  },

  async token(call, { id, hash, role, forMs, name, uses, days, project }) {
    if ((role === "deploy") !== (project !== undefined))
      throw new ApiError(400, "the role deploy and a project go together");
    const members = await call.etcd.cluster.memberList();
    await change(call, (view, order) => {
      if (view.tokens.get(id)?.revokedBy !== undefined) {
        throw new ApiError(409, `the token ${id} was revoked; for a machine, osctl cluster replace makes another one`);
      }
      // A repeated command must not make a used token valid again.
      if (view.tokens.get(id)?.uses === 0) return undefined;
      // The old key would be revoked while its member still counts for the quorum.
      const isServer = trust.isMachineRole(role) && members.some((member) => member.name === name);
      if (isServer && trust.machinesNamed(view, name ?? "").length > 0) {
        throw new ApiError(409, `${name} has a member of etcd; use osctl cluster replace ${name}`);
      }
      const record = {
        version: 1,
        hash,
        role,
        uses,
        endMs: order.nowMs + forMs,
        by: order.by,
        ...(order.key === undefined ? {} : { byKey: order.key }),
        name,
        project,
        days: trust.isMachineRole(role) ? undefined : days,
      } as const;
      return trust.addToken(view, id, record, order);
    });
    return {};
  },

  async revoke(call, { dryRun, ...target }) {
    if (!dryRun) return await revoke(call, target);
    const { transaction: _, ...removal } = trust.planRemoval(await read(call), target, orderOf(call));
    return removal;
  },

  accepted({ agent }, { keys }) {
    const { revoked } = agent.enforced;
    return { keys: keys.filter((key) => !revoked.includes(key)), problem: agent.diskProblem };
  },

  async remove(call, { kind: type, ...target }) {
    await revoke(call, { type, ...target });
    return {};
  },

  async rotate(call, { do: step, without }) {
    await change(call, (view, order) => {
      if (step === "abort") return trust.abortRotation(view, order);
      if (step === "advance") return trust.advanceWithout(view, without, order.nowMs);
      return trust.rotateCa(view, { ...order, isCompromised: step === "begin-compromised" });
    });
    return {};
  },

  async recovery(call, { passphrase }) {
    const { caBundle } = await read(call);
    const ca = caBundle?.trusted.find(({ id }) => id === caBundle.issuing);
    const key = call.agent.machine.state.caKeys.find(({ id }) => id === ca?.id);
    if (ca === undefined || key === undefined) throw new ApiError(503, "this machine does not have the CA's key");
    const { registry, services } = call.fleet;
    await registry.sync();
    const sealed = registry.view.hasServices ? await (await services?.()?.open())?.sealKeys?.(key.key) : "";
    const file = trust.encodeRecovery({ ...ca, ...key }, passphrase) + (sealed ?? "");
    return { file, opensEarlierSnapshots: sealed !== undefined };
  },

  async "recovery-saved"(call, { ca }) {
    await change(call, (view) => trust.noteRecoveryFile(view, ca));
    return {};
  },

  async "tls-mode"(call, request) {
    await change(call, (view, { nowMs }) => trust.changeTlsMode(view, request, nowMs));
    return {};
  },
};

function orderOf({ who, clock }: Call): trust.Order {
  return { by: who?.name ?? "", key: who?.key, nowMs: clock.wallMs() };
}

/** Carries out a removal until nothing of it is left, and returns what it has revoked. */
async function revoke(call: Call, target: trust.RemovalTarget): Promise<trust.Removal> {
  const view = await read(call);
  // Refusals come before the first change.
  trust.planRemoval(view, target, orderOf(call));
  if (target.type === "machine") await removeFromEtcd(call, view, target.name);
  const done: trust.Removal[] = [];
  for (let isLeft = true; isLeft; ) {
    let planned: trust.Removal = { keys: [], tokens: [], rotatesCa: false };
    await change(call, (now, order) => {
      const { transaction, ...removal } = trust.planRemoval(now, target, order);
      planned = removal;
      isLeft = !removal.rotatesCa && (transaction?.writes.length ?? 0) < removal.keys.length + removal.tokens.length;
      return transaction;
    });
    done.push(planned);
  }
  if (target.type === "machine") await clearCordons(call, view, target.name);
  // The first plan lists all records, also those of later transactions.
  return done[0] as trust.Removal;
}

/** Deletes the cordon with which a removed machine was drained, because the same host may join again. */
async function clearCordons({ store, fleet, logger }: Call, view: trust.TrustView, name: string): Promise<void> {
  for (const [, { machineId }] of trust.machinesNamed(view, name)) {
    if (machineId === undefined) continue;
    await store
      .commit([], [{ type: "delete", key: fleet.registry.keys.machineCordon(machineId, "operator") }])
      .catch((error: unknown) => logger.warn("the cordon of a removed machine was not deleted", { name, error }));
  }
}

async function read({ store, signal }: Call): Promise<trust.TrustView> {
  return trust.viewOf(await store.read([{ prefix: trust.TRUST_PREFIX }], signal));
}

/** Commits what follows from the records, and decides again if they have changed meanwhile. */
async function change(
  call: Call,
  decide: (view: trust.TrustView, order: trust.Order) => Transaction | undefined,
): Promise<void> {
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const view = await read(call);
    const order = orderOf(call);
    // This machine may not have heard of the caller's removal yet.
    const caller = trust.whileNotRevoked(view, order);
    const transaction = decide(view, order);
    if (transaction === undefined) return;
    if ((await call.store.commit([...caller, ...transaction.conditions], transaction.writes)).isCommitted) return;
  }
  throw new ApiError(503, "the records keep changing; try again");
}

/** Removes a machine's member and frees its reboot lock. Before its key is revoked: of two members, the other one could not decide anything afterwards. */
async function removeFromEtcd(call: Call, view: trust.TrustView, name: string): Promise<void> {
  const { cluster } = call.etcd;
  const server = serversOf(view).find((one) => one.name === name);
  const member = server && memberOf(server, await cluster.memberList());
  if (member !== undefined) await cluster.memberRemove(member.id);
  const { semaphore } = await rebootLock(call);
  for (const [, { machineId }] of trust.machinesNamed(view, name)) {
    if (machineId !== undefined) await semaphore.unlockLeased(machineId, call.signal);
  }
}

/** Reports whether the CA is from `osctl cluster init`, whose server admits itself, and nobody has written its recovery file. */
function hasNoRecoveryFile({ caBundle, keys }: trust.TrustView): boolean {
  // After a restore, the records also contain the first server of the earlier cluster.
  const [first] = [...keys.values()]
    .filter(({ role, by }) => role === "server" && !by.startsWith("token "))
    .sort((a, b) => b.sinceMs - a.sinceMs);
  return caBundle?.recovery === undefined && first !== undefined && first.by === first.name;
}

function infoOf(view: trust.TrustView, nowMs: number): Omit<ClusterInfo, "lockHolders"> {
  if (view.caBundle === undefined) throw new ApiError(503, "the cluster is starting");
  const { trusted, issuing, links, rotation, recovery = issuing } = view.caBundle;
  const {
    machines = [],
    users = [],
    projectUsers = [],
  } = Object.groupBy(trust.liveKeys(view), ([, { role }]) => {
    if (trust.isMachineRole(role)) return "machines";
    return role === "deploy" ? "projectUsers" : "users";
  });
  const removed = [...view.keys.values()].filter((one) => one.revokedMs !== undefined && trust.isMachineRole(one.role));
  return {
    nowMs,
    caBundle: { trusted, issuing, links },
    revoked: trust.revokedKeys(view),
    machines: machines.map(([key, { name, role, machineId }]) => ({
      name,
      role,
      key,
      machineId,
      address: view.seen.get(key)?.address,
    })),
    users: users.map(([key, { name, role, by }]) => ({ name, role, key, by })),
    projectUsers: projectUsers.map(([key, { name, project = "", by }]) => ({ name, project, key, by })),
    tokens: trust
      .usableTokens(view, nowMs)
      // osctl uses such a token at once, and never shows it.
      .filter(([, { role }]) => role !== "deploy")
      .map(([id, { role, name, endMs, by, uses }]) => ({ id, role, name, endMs, by, uses })),
    removed: [...new Set(removed.map(({ name }) => name))],
    ...(recovery === issuing ? {} : { lacksRecoveryFile: true }),
    ...(hasNoRecoveryFile(view) ? { hasNoRecoveryFile: true } : {}),
    rotation: rotation && { ...rotation, waitsFor: trust.waitsFor(view, nowMs) },
    tlsMode: view.tlsMode,
  };
}
