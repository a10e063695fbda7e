import type { Transaction } from "@keelson/coordination";
import type { ClusterInfo } from "@keelson/desk/calls";
import { ApiError } from "@keelson/fleet";
import * as trust from "@keelson/trust";
import { memberOf } from "../core/member.ts";
import { votersOf } from "../keeper.ts";
import { rebootLock } from "../reboot-lock.ts";
import type { Call, Fields, Handlers } from "./call.ts";

const DAY_MS = 86_400_000;
const YEAR_DAYS = 366;
const ATTEMPTS_MAX = 10;
const USES_MAX = 1_000;

/** The calls that read and change who belongs to the cluster. */
export const CLUSTER: Handlers<
  "cluster" | "token" | "revoke" | "accepted" | "remove" | "rotate" | "recovery" | "recovery-saved" | "door"
> = {
  async cluster(call) {
    const { semaphore } = await rebootLock(call);
    const [view, { holders }] = await Promise.all([read(call), semaphore.status(call.signal)]);
    return { ...infoOf(view, call.clock.wallMs()), lockHolders: holders.map(({ id }) => id) };
  },

  async token(call) {
    const { fields, etcd } = call;
    const [id, hash] = [fields.text("id", /^[0-9a-f]{8}$/), fields.text("hash", /^[\w-]{43}$/)];
    const [role, forMs] = [fields.oneOf("role", trust.ROLES), fields.number("forMs", 1, YEAR_DAYS * DAY_MS)];
    const name = fields.has("name") ? { name: fields.text("name") } : {};
    const days =
      fields.has("days") && !trust.isMachineRole(role) ? { days: fields.number("days", 1, 10 * YEAR_DAYS) } : {};
    const uses = fields.has("uses") ? fields.number("uses", 1, USES_MAX) : 1;
    const members = await etcd.cluster.memberList();
    await change(call, (view, order) => {
      if (view.tokens.get(id)?.revokedBy !== undefined) {
        throw new ApiError(409, `the token ${id} was revoked; for a machine, osctl cluster replace makes another one`);
      }
      // A repeated command must not make a used token valid again.
      if (view.tokens.get(id)?.uses === 0) return undefined;
      // The old key would be revoked while its member still counts for the majority.
      const isVoter = trust.isMachineRole(role) && members.some((member) => member.name === name.name);
      if (isVoter && trust.machinesNamed(view, name.name ?? "").length > 0) {
        throw new ApiError(409, `${name.name} has a member of etcd; use osctl cluster replace ${name.name}`);
      }
      const record = {
        version: 1,
        hash,
        role,
        uses,
        endMs: order.nowMs + forMs,
        by: order.by,
        ...(order.key === undefined ? {} : { byKey: order.key }),
        ...name,
        ...days,
      } as const;
      return trust.addToken(view, id, record, order);
    });
    return {};
  },

  async revoke(call) {
    const { fields } = call;
    const type = fields.oneOf("type", ["user", "machine", "token", "ca"]);
    const target = targetOf(fields, type);
    if (!fields.isSet("dryRun")) return await revoke(call, target);
    const { transaction: _, ...removal } = trust.planRemoval(await read(call), target, orderOf(call));
    return removal;
  },

  accepted({ agent, fields }) {
    const { revoked } = agent.enforced;
    return { keys: fields.texts("keys").filter((key) => !revoked.includes(key)), problem: agent.diskProblem };
  },

  async remove(call) {
    await revoke(call, targetOf(call.fields, call.fields.oneOf("kind", ["machine", "user"])));
    return {};
  },

  async rotate(call) {
    const step = call.fields.oneOf("do", ["begin", "begin-stolen", "abort", "advance"]);
    await change(call, (view, order) => {
      if (step === "abort") return trust.abortReplacement(view, order);
      if (step === "advance") return trust.advanceWithout(view, call.fields.texts("without"), order.nowMs);
      return trust.replaceAuthority(view, { ...order, isStolen: step === "begin-stolen" });
    });
    return {};
  },

  async recovery(call) {
    const { authorities } = await read(call);
    const authority = authorities?.trusted.find(({ id }) => id === authorities.issuing);
    const key = call.agent.machine.memory.authorityKeys.find(({ id }) => id === authority?.id);
    if (authority === undefined || key === undefined)
      throw new ApiError(503, "this machine does not have the authority's key");
    return { file: trust.encodeRecovery({ ...authority, ...key }, call.fields.text("passphrase")) };
  },

  async "recovery-saved"(call) {
    await change(call, (view) => trust.noteRecoveryFile(view, call.fields.text("authority")));
    return {};
  },

  async door(call) {
    const { fields } = call;
    const step = fields.oneOf("do", ["adopted", "close", "confirm", "reopen"]);
    const order: trust.DoorOrder =
      step === "close"
        ? { do: step, keepsLoopback: fields.isSet("keepsLoopback"), trialMs: fields.number("trialMs", 1, DAY_MS) }
        : { do: step };
    await change(call, (view, { nowMs }) => trust.moveDoor(view, order, nowMs));
    return {};
  },
};

function orderOf({ who, clock }: Call): trust.Order {
  return { by: who?.name ?? "", key: who?.key, nowMs: clock.wallMs() };
}

function targetOf(fields: Fields, type: trust.RemovalTarget["type"]): trust.RemovalTarget {
  if (type === "ca") return { type };
  if (type === "token") return { type, id: fields.text("id") };
  const name = fields.text("name");
  if (type === "machine") return { type, name, isStolen: fields.isSet("isStolen") };
  return { type, name, key: fields.has("key") ? fields.text("key") : undefined };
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
  // The first plan lists all records, also those of later transactions.
  return done[0] as trust.Removal;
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
  const voter = votersOf(view).find((one) => one.name === name);
  const member = voter && memberOf(voter, await cluster.memberList());
  if (member !== undefined) await cluster.memberRemove(member.id);
  const { semaphore } = await rebootLock(call);
  for (const [, { machineId }] of trust.machinesNamed(view, name)) {
    if (machineId !== undefined) await semaphore.unlockLeased(machineId, call.signal);
  }
}

function infoOf(view: trust.TrustView, nowMs: number): Omit<ClusterInfo, "lockHolders"> {
  if (view.authorities === undefined) throw new ApiError(503, "the cluster is starting");
  const { trusted, issuing, links, change: replacement, recovery = issuing } = view.authorities;
  const { machines = [], users = [] } = Object.groupBy(trust.liveKeys(view), ([, { role }]) =>
    trust.isMachineRole(role) ? "machines" : "users",
  );
  const removed = [...view.keys.values()].filter((one) => one.revokedMs !== undefined && trust.isMachineRole(one.role));
  return {
    nowMs,
    authorities: { trusted, issuing, links },
    revoked: trust.revokedKeys(view),
    machines: machines.map(([key, { name, role, machineId }]) => ({
      name,
      role,
      key,
      machineId,
      address: view.seen.get(key)?.address,
    })),
    users: users.map(([key, { name, role, by }]) => ({ name, role, key, by })),
    tokens: trust
      .usableTokens(view, nowMs)
      .map(([id, { role, name, endMs, by, uses }]) => ({ id, role, name, endMs, by, uses })),
    removed: [...new Set(removed.map(({ name }) => name))],
    ...(recovery === issuing ? {} : { lacksRecoveryFile: true }),
    change: replacement && { ...replacement, waitsFor: trust.waitsFor(view, nowMs) },
    door: view.door,
  };
}
