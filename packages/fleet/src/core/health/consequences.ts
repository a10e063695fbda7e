// One fault of a machine should give one problem of that machine, so its consequences there become notices. A likely cause never hides the problem of
// a service or of its backups, however, because the operator may have decided to leave the cause for Monday. It is only added to the message.
import { type Finding, formatCondition, isProblem } from "../conditions.ts";

type Rule = readonly [
  effects: readonly string[],
  causes: readonly string[],
  applies: (effect: Finding, cause: Finding) => boolean,
];

const STORAGE = ["DiskPressure", "ReadOnlyFilesystem", "MountMissing"];
const REPLICAS = ["ServiceDown", "ServiceDegraded", "CrashLooping", "RepeatedCrashes", "Unschedulable"];
const NETWORK = ["ProxyFailing", "Unresponsive", "ContainerNetworkBlocked"];
/** A machine can run under pressure for weeks, which must not hide its other faults for longer than this. */
const PRESSURE_EXCUSE_MS = 300_000;

const always = () => true;
const haveSameMachine = (a: Finding, b: Finding) => a.machineId !== undefined && a.machineId === b.machineId;
const isOwnEtcd = (effect: Finding, cause: Finding) => haveSameMachine(effect, cause) && cause.detail === "etcd";
const isProxy = ({ detail = "" }: Finding) => detail.startsWith("fleet-");

const RULES: readonly Rule[] = [
  [["AgentDown", "NotReady", "ProxyFailing", "UpdateFailing", "WriterStopped"], STORAGE, haveSameMachine],
  [
    [...REPLICAS, "BackupFailing"],
    [...STORAGE, "MountUnresponsive", "MemoryPressure", "MachineLost", "ContainerNetworkBlocked"],
    haveSameMachine,
  ],
  [["FilesystemDamaged"], ["ReadOnlyFilesystem"], (a, b) => haveSameMachine(a, b) && a.detail === b.detail],
  [["Unschedulable"], ["MachineLost"], always],
  [["NoQuorum"], ["AgentDown"], isOwnEtcd],
  [["NotReady", "MachineCertificate"], ["NoQuorum", "ClockSkew"], haveSameMachine],
  [["NotReady", "MachineLost", "EtcdAlmostFull"], ["EtcdFull"], always],
  [NETWORK, ["AgentDown"], (effect, cause) => haveSameMachine(effect, cause) && isProxy(cause)],
  [["ProxyFailing"], ["Unresponsive"], haveSameMachine],
  [["ServiceErrors"], ["ContainerNetworkBlocked", "PeerUnreachable"], always],
  [["ServiceErrors", "PeerUnreachable"], ["AgentDown", "Unresponsive"], (_, cause) => isProxy(cause)],
];

/** Relates the problems to their likely causes. Other machines have already done so for what they have `reported`. */
export function markConsequences(findings: readonly Finding[], reported: readonly Finding[] = []): Finding[] {
  const byType = Map.groupBy([...findings, ...reported], ({ type }) => type);
  const listCauses = (effect: Finding) =>
    RULES.flatMap(([effects, causes, applies]) =>
      effects.includes(effect.type)
        ? causes.flatMap((type) => byType.get(type)?.filter((one) => applies(effect, one)) ?? [])
        : [],
    );
  return findings.map((one) => {
    const causes = isProblem(one) ? listCauses(one) : [];
    const [first] = causes;
    if (first === undefined) return one;
    if (one.kind === "service" || one.kind === "volume") return addCause(one, first);
    if (causes.some(({ type }) => !type.endsWith("Pressure"))) return { ...one, severity: "notice" };
    return { ...one, graceMs: Math.max(one.graceMs ?? 0, PRESSURE_EXCUSE_MS) };
  });
}

/** The effect gets as much time as its cause, so the services of a machine that reboots as planned are no problem before the machine is. */
const addCause = (effect: Finding, cause: Finding): Finding => ({
  ...effect,
  message: `${effect.message}. Likely cause: ${formatCondition(cause).split(";")[0]}`,
  afterMs: Math.max(effect.afterMs ?? 0, cause.afterMs ?? 0),
  graceMs: Math.max(effect.graceMs ?? 0, cause.graceMs ?? 0),
});
