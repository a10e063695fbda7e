// One fault should give one problem. These rules say which conditions are explained by others.
import { type Finding, isProblem } from "../conditions.ts";

type Rule = readonly [
  effects: readonly string[],
  causes: readonly string[],
  applies: (effect: Finding, cause: Finding) => boolean,
];

const STORAGE = ["DiskPressure", "ReadOnlyFilesystem", "MountMissing"];
const REPLICAS = ["ServiceDown", "ServiceDegraded", "CrashLooping", "Unschedulable"];
const NETWORK = ["ProxyFailing", "Unresponsive", "ContainerNetworkBlocked"];
/** A machine can run under pressure for weeks, which must not hide an outage for longer than this. */
const PRESSURE_EXCUSE_MS = 300_000;

const always = () => true;
const haveSameMachine = (a: Finding, b: Finding) => a.machineId !== undefined && a.machineId === b.machineId;
const haveSameName = (a: Finding, b: Finding) => a.name === b.name;
const isOwnEtcd = (effect: Finding, cause: Finding) => haveSameMachine(effect, cause) && cause.detail === "etcd";
const isProxy = ({ detail = "" }: Finding) => detail.startsWith("fleet-");

const RULES: readonly Rule[] = [
  [["AgentDown", "NotReady", "ProxyFailing", "UpdateFailing", "WriterStopped"], STORAGE, haveSameMachine],
  [
    [...REPLICAS, "BackupFailing"],
    [...STORAGE, "MountUnresponsive", "MemoryPressure", "MachineLost", "ContainerNetworkBlocked"],
    haveSameMachine,
  ],
  [["Unschedulable"], ["MachineLost"], always],
  [["NoQuorum"], ["AgentDown"], isOwnEtcd],
  [["NotReady", "MachineCertificate"], ["NoQuorum", "ClockSkew"], haveSameMachine],
  [["NotReady", "MachineLost", "EtcdAlmostFull"], ["EtcdFull"], always],
  [NETWORK, ["AgentDown"], (effect, cause) => haveSameMachine(effect, cause) && isProxy(cause)],
  [REPLICAS, ["DeployFailed", "DeployPaused"], haveSameName],
  [["ServiceErrors"], [...REPLICAS, "DeployFailed", "DeployPaused"], haveSameName],
  [["ProxyFailing"], ["Unresponsive"], haveSameMachine],
  [["ServiceErrors"], ["ContainerNetworkBlocked", "PeerUnreachable"], always],
  [["ServiceErrors", "PeerUnreachable"], ["AgentDown", "Unresponsive"], (_, cause) => isProxy(cause)],
];

/** Turns each problem that another finding explains into a notice. Other machines have already done so for what they have `reported`. */
export function markConsequences(findings: readonly Finding[], reported: readonly Finding[] = []): Finding[] {
  const byType = Map.groupBy([...findings, ...reported], ({ type }) => type);
  const listCauses = (effect: Finding) =>
    RULES.flatMap(([effects, causes, applies]) =>
      effects.includes(effect.type)
        ? causes.filter((type) => byType.get(type)?.some((one) => applies(effect, one)))
        : [],
    );
  return findings.map((one) => {
    const causes = isProblem(one) ? listCauses(one) : [];
    if (causes.length === 0) return one;
    if (causes.some((type) => !type.endsWith("Pressure"))) return { ...one, severity: "notice" };
    return { ...one, graceMs: Math.max(one.graceMs ?? 0, PRESSURE_EXCUSE_MS) };
  });
}
