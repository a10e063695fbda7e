import type { StateRecord } from "@keelson/fleet";
import type { HostRule } from "@keelson/proxy/core";
import type { Parts } from "@keelson/service-records";
import { explainUnreadable, type ServiceView } from "@keelson/service-records/core";
import type { HistoryEntry, ServiceRecord } from "@keelson/service-records/schemas";
import { listNetworks, replicaUnit, SURGE, specsOf } from "@keelson/service-records/schemas";
import type { MachineId } from "@keelson/types";
import type { JobEntity, ServiceEntity } from "../api/entities.ts";
import { listVolumesOn } from "../backups/core/usage.ts";
import { describeDeployBackup, describeVolume } from "../backups/describe.ts";
import { readSituation } from "../backups/situation.ts";
import { COPY_WARNING, isCopy } from "../core/copy.ts";
import { keyWarnings } from "../core/key-warnings.ts";
import { hostNames, routesOf } from "../core/names.ts";
import { listNeeded } from "../core/stop-order.ts";
import { isWithin, listStoredVolumes, nameVolume, type StoredVolume } from "../data/core/volumes.ts";
import { describeAmendments, describeClosedPaths, describeHeldHosts } from "../gate/amendments.ts";
import { listIngressPorts } from "../gate/ingress-ports.ts";
import { dueMsOf } from "../jobs/core/schedule.ts";
import { describeAtomicDeploy } from "../releases/describe.ts";
import { CLEAN_EXIT } from "../replicas/core/health/readiness.ts";
import type { Observation, Replica } from "../replicas/core/rollout/model.ts";
import { observe } from "../replicas/core/rollout/observe.ts";
import { positionsOf } from "../replicas/core/rollout/replace.ts";
import { isSpare } from "../replicas/core/rollout/spares.ts";
import { certificateEntities } from "../traffic/certificates/describe.ts";
import { listAccess } from "../traffic/core/access/access-changes.ts";
import { certificateContents } from "../traffic/core/certificates.ts";
import { listHostRules } from "../traffic/core/host-rules.ts";
import { listNetworkWarnings } from "../traffic/core/network.ts";

/** Returns a function that describes services. What they have in common is calculated once. */
export function createDescriber(
  parts: Pick<Parts, "view" | "machineId" | "isEmbedded" | "clock" | "random" | "membership">,
): (record: ServiceRecord) => ServiceEntity {
  const { view, machineId, isEmbedded } = parts;
  const situation = readSituation(parts);
  const findDetails = (stored: StoredVolume) => {
    const volume = listVolumesOn(view, stored.machineId).find(({ path }) => isWithin(stored.path, path));
    return volume && describeVolume(situation, volume);
  };
  const certificates = certificateEntities(view);
  const secure = new Set([...certificateContents(view).keys(), ...certificates.map(({ host }) => host)]);
  // fleetctl 0.4.0 recognizes these warnings by their first two words.
  const ofProxies = [...view.all("proxy")].flatMap(([id, { problem }]) =>
    problem === undefined ? [] : `the proxy of ${view.nameOf(id)}: ${problem}`,
  );
  const problems = Object.entries({
    "cluster-key": keyWarnings(view),
    copy: isCopy(view) ? [COPY_WARNING] : [],
    proxy: ofProxies,
    network: isEmbedded ? [] : listNetworkWarnings(view),
    unreadable: view.unreadableServices().map(explainUnreadable),
  }).flatMap(([code, messages]) => messages.map((message) => ({ code, message })));
  const reported = [...new Set(view.fleet.machines().map(({ record }) => view.get("proxy", record.id)?.architecture))];
  const architectures = reported.length > 0 && reported.every((one) => one !== undefined) ? reported.sort() : undefined;
  const all = view.listedServices();
  const rules = listHostRules(all);
  return (record) => {
    const { name, address, generation, requested, phase, wanted, failure, history } = record;
    const seen = observe(view, record);
    const atomic = describeAtomicDeploy(view, record);
    const hasHosts = wanted.settings.hosts.length > 0 || rules.some(({ service }) => service === name);
    const nameOf = (id: MachineId | undefined) => id && view.nameOf(id);
    return {
      name,
      address,
      generation,
      requested,
      phase,
      isUnderway: phase === "deploying" || phase === "reverting" || atomic.isUnderway === true,
      isOneOff: record.isOneOff,
      isInMaintenance: record.maintenance && true,
      stopped: record.isStopped && { replicas: positionsOf(seen).length },
      project: wanted.runtime.project,
      isGlobal: wanted.runtime.isGlobal,
      job: wanted.runtime.isJob && jobEntity(view, record),
      revision: wanted.revision,
      release: wanted.release,
      goodRevision: record.good?.revision,
      image: history.find(({ revision }) => revision === wanted.revision)?.image,
      archives: wanted.runtime.archives?.map(({ image }) => image),
      architectures,
      ...countReplicas(seen),
      replicas: seen.replicas.map(({ unit, index, revision, condition, reason, machineId: id }) => ({
        unit,
        index,
        revision,
        condition,
        reason,
        exit: findExit(view.fleet.states(unit).get(id ?? "")),
        machine: nameOf(id),
        isSpare: isSpare(record, { index, revision }) || undefined,
        isCompleted: view.fleet.states(unit).get(id ?? "")?.subState === "exited" || undefined,
      })),
      stopping: seen.stopping,
      needs: listNeeded(view, record),
      volumes: listStoredVolumes(view, name).map((volume) => ({
        name: nameVolume(volume),
        path: volume.path,
        machine: view.nameOf(volume.machineId),
        details: findDetails(volume),
      })),
      backup: describeDeployBackup(view, record),
      waitsFor: seen.dependency?.name ?? atomic.waitsFor,
      failure: failure && {
        ...failure,
        machine: nameOf(failure.machineId),
        code: failure.reason === CLEAN_EXIT ? "clean-exit" : undefined,
      },
      endpoints: wanted.runtime.isJob ? [] : endpointsOf(view, record, machineId, secure),
      ingressPorts: listIngressPorts(record).map(({ port }) => port),
      access: hasHosts ? listAccess(rules, [name]) : undefined,
      amendments: describeNotes(record, all, rules),
      networks: listNetworks(wanted).map((network) => network.name),
      givenAdvice: phase === "destroying" ? undefined : record.givenAdvice,
      certificates: certificates.filter(({ host }) => wanted.settings.hosts.some((rule) => rule.host === host)),
      warnings: problems.map(({ message }) => message),
      problems,
      history: history.map(describeEntry),
    };
  };
}

const findExit = (state: StateRecord | undefined): string | undefined =>
  state?.activeState === "failed" || state?.subState.startsWith("auto-restart") === true ? state.lastExit : undefined;

const isSurge = (record: ServiceRecord, replica: Pick<Replica, "index" | "revision">): boolean =>
  replica.index === SURGE || isSpare(record, replica);

function countReplicas(seen: Observation): Pick<ServiceEntity, "wanted" | "ready"> {
  const { wanted, isStopped } = seen.record;
  if (wanted.runtime.isJob || isStopped || specsOf(seen.record).length === 0) return { wanted: 0, ready: 0 };
  return {
    wanted: positionsOf(seen).length,
    ready: seen.replicas.filter((one) => !isSurge(seen.record, one) && one.condition === "ready").length,
  };
}

function jobEntity(view: ServiceView, record: ServiceRecord): JobEntity {
  const { schedule } = record.wanted.settings;
  return {
    schedule: schedule && `${schedule.cron} ${schedule.zone}`,
    nextMs: isCopy(view) ? undefined : dueMsOf(record),
    runs: (record.runs ?? []).map(({ claim, ...run }) => ({
      ...run,
      machineId: claim?.machineId,
      machine: claim && view.nameOf(claim.machineId),
    })),
  };
}

/** Returns the first ports that the first replica has on its machine. */
function publishedOf({ fleet }: ServiceView, name: string): string[] {
  const unit = fleet.unit(replicaUnit(name, 1));
  const address = fleet.machine(unit?.target ?? "")?.record.publicIp.replace(/.*:.*/, "[$&]");
  const ports = address ? (unit?.requirements.ports ?? []) : [];
  return ports.slice(0, 4).map((port) => (port.includes(":") ? port : `${address}:${port}`).replace("/tcp", ""));
}

function endpointsOf(
  view: ServiceView,
  { name, wanted }: ServiceRecord,
  machineId: MachineId,
  secure: ReadonlySet<string>,
): string[] {
  const routes = routesOf(wanted.runtime);
  const proxy = view.get("proxy", machineId);
  if (proxy?.isEmbedded === true)
    return routes.some(({ id }) => id === "h0") && proxy.peerPort !== undefined
      ? [`http://${name}.localhost:${proxy.peerPort}`]
      : [];
  const [own = name] = hostNames(name, wanted);
  return [
    ...routes.flatMap(({ id, exposed }) => (id !== "all" ? `${own}:${exposed}` : routes.length === 1 ? own : [])),
    ...wanted.settings.hosts.map(({ host, prefix }) => `${secure.has(host) ? "https" : "http"}://${host}${prefix}`),
    ...wanted.settings.listeners.map(({ port }) => `*:${port}`),
    ...(wanted.runtime.network === "bridge" ? publishedOf(view, name) : []),
  ];
}

function describeNotes(
  record: ServiceRecord,
  all: readonly ServiceRecord[],
  rules: readonly HostRule[],
): string[] | undefined {
  const notes = [
    ...describeAmendments(record),
    ...describeHeldHosts(record, all),
    ...describeClosedPaths(record, rules),
  ];
  return notes.length === 0 ? undefined : notes;
}

/** Returns an entry of a service's history without the fields that only the cluster needs. */
function describeEntry(entry: HistoryEntry) {
  const { hash: _hash, code: _code, contents: _contents, layer: _layer, ...rest } = entry;
  const { entrypointWords: _words, dataDirectory: _directory, ...shown } = rest;
  return shown;
}
