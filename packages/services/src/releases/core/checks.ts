import { reservedBy, SERVICES_METADATA, shortage } from "@keelson/fleet/internal";
import { DNS_PORT, type HostRule, ipv4Number } from "@keelson/proxy/core";
import type { ServiceView } from "@keelson/service-records/core";
import { explainOutdated, replicaOptions } from "@keelson/service-records/core";
import {
  isNameOfProject,
  listNeededFeatures,
  ServiceError,
  type ServiceRecord,
} from "@keelson/service-records/schemas";
import { CoreError, formatErrorChain } from "@keelson/types";
import { checkOptions, checkRequirements, REPLICA_SECTION } from "@keelson/unit";
import { listNeeded } from "../../core/graph.ts";
import { hostNames, routesOf } from "../../core/names.ts";
import { type Change, type Proposal, type Proposed, refusal, requirementsOf } from "../../core/proposal.ts";
import { type NextState } from "../../gate/next-state.ts";
import { findAccessFeature, findIngressProblem } from "../../traffic/core/host-settings.ts";

/** The first of fleet's own ports. */
const API_PORT = 49153;
/** The flag with which a unit asks rkt for an AppArmor profile of the operator. An earlier rkt would run the container without it. */
const OWN_PROFILE = /--annotation=rkt\.apparmor=(?!(?:unconfined|keelson-container|docker-default)(?:\s|$))/;

/** An engine of an earlier version knows no pins, and its etcd lets no worker read files. @throws ServiceError */
export function checkServers(view: ServiceView): void {
  const old = view.fleet.engines().filter((id) => {
    const record = view.fleet.machine(id)?.record;
    return record !== undefined && record.metadata[SERVICES_METADATA] === undefined;
  });
  if (old.length > 0)
    throw new ServiceError(
      `services need this release on all servers: upgrade ${old
        .map((id) => view.nameOf(id))
        .sort()
        .join(", ")}`,
    );
}

/** @throws ServiceError */
export function checkRange(view: ServiceView, range: string): void {
  if (range === view.range) return;
  if (!range.endsWith("/12") || ipv4Number(range) % 2 ** 20 !== 0 || /^(?:0|127|22[4-9]|23\d|255)\./.test(range))
    throw new ServiceError(`--service-range ${range} is not a unicast /12, such as 10.240.0.0/12`);
  if (view.all("service").size > 0)
    throw new ServiceError(`the service range is ${view.range}, and cannot change while there are services`);
}

/** Checks one service by itself. @throws ServiceError */
export function checkService(view: ServiceView, { proposal, record, kind }: Change & Proposed): void {
  const { name, runtime, settings } = proposal;
  const refuse = (setting: string, text: string): never => {
    throw refusal(proposal, setting, text);
  };
  const requirements = requirementsOf(proposal);
  try {
    checkOptions(replicaOptions({ options: [...proposal.options], runtime }, record.requested));
    checkRequirements(requirements);
  } catch (error) {
    if (!(error instanceof CoreError)) throw error;
    refuse("", formatErrorChain(error));
  }
  if (proposal.options.some(({ section }) => section === REPLICA_SECTION))
    refuse("", `the section [${REPLICA_SECTION}] is written by fleet: remove it`);
  if (requirements.global || requirements.machineOf.length > 0 || requirements.replaces.length > 0)
    refuse("", "a replica cannot have Global=, MachineOf= or Replaces=");
  if (!isNameOfProject(runtime.project, name))
    refuse("", "the name of a service must begin with the name of its project");
  if ([...hostNames(name, record.wanted), ...(settings.localNames ?? [])].includes("localhost"))
    refuse("", "a service cannot have the name localhost");
  const old = view.get("service", name)?.wanted.runtime ?? runtime;
  if (old.project !== runtime.project)
    refuse("", `${name} is a service of the project ${old.project}: choose another name`);
  if (old.isGlobal !== runtime.isGlobal) refuse("Global=", `cannot change: first run fleetctl destroy ${name}`);
  if (runtime.isGlobal && requirements.machineId !== undefined) refuse("MachineID=", "cannot be used with Global=");

  if (old.isJob !== runtime.isJob && record.good !== undefined)
    refuse("Type=", `cannot change between a job and a service: first run fleetctl destroy ${name}`);
  for (const { feature, key } of listNeededFeatures(proposal)) {
    const label = key === undefined ? undefined : "is a new setting, which";
    const problem = explainOutdated(view, feature, label);
    if (problem !== undefined) refuse(key ?? "", problem);
  }
  const ofHooks = runtime.compose?.hasHooks && explainOutdated(view, "hooks");
  if (ofHooks) refuse("", ofHooks);
  const ofProfile =
    proposal.options.some(({ value }) => OWN_PROFILE.test(value)) && explainOutdated(view, "apparmorProfiles");
  if (ofProfile) refuse("", ofProfile);
  checkJob(proposal, record);
  const routes = routesOf(runtime);
  if (!routes.some(({ id }) => id === "h0")) {
    if (settings.hosts.length > 0) refuse("Host=", "needs an HTTP port, such as Port=8080/http");
    if (runtime.healthPath !== undefined) refuse("HealthPath=", "needs an HTTP port, such as Port=8080/http");
  }
  const ofIngress = findIngressProblem(record.wanted);
  if (ofIngress !== undefined) refuse(...ofIngress);
  for (const { port, target } of settings.listeners) {
    if (!routes.some(({ id, exposed }) => id === "all" || exposed === target))
      refuse(`Listen=${port}`, `needs Port=${target}`);
    if (port >= API_PORT && port <= DNS_PORT)
      refuse(`Listen=${port}`, "is a port that fleet itself uses: choose another one");
    if (runtime.network === "host" && runtime.ports.some((one) => one.port === port))
      refuse(`Listen=${port}`, "is the port on which the replicas themselves listen: choose another one");
  }
  if (kind !== "revision" || proposal.places === undefined) return;
  // The proxy would reach such a port on the loopback interface of the machine.
  if (runtime.network === "none" && runtime.ports.length > 0) refuse("Port=", "needs a container with a network");
  const machines = view.machinesFor(record.wanted);
  if (machines.length === 0) refuse("MachineMetadata=", "fits no machine (see: fleetctl list-machines)");
  if (!machines.some((id) => id.startsWith(requirements.machineId ?? "")))
    refuse("MachineID=", "fits no machine (see: fleetctl list-machines)");
  const lacks = machines.map((id) =>
    shortage(requirements.reserve, reservedBy([]), view.fleet.machine(id)?.record.capacity),
  );
  if (!lacks.includes(undefined))
    refuse("Reserve=", `(by default the memory limit) fits no machine, even an empty one: ${lacks[0]}`);
}

function checkJob(proposal: Proposal, { tick }: ServiceRecord): void {
  const { runtime, settings } = proposal;
  if (settings.schedule !== undefined && !runtime.isJob)
    throw refusal(proposal, "Schedule=", "needs Type=oneshot in [Service]");
  if (settings.schedule !== undefined && tick === undefined)
    throw refusal(
      proposal,
      "Schedule=",
      'is invalid or never due: write the fields of cron and an optional time zone, such as "0 3 * * *" Europe/Berlin',
    );
  const unfit = {
    "Replicas=": settings.replicas > 1,
    "Global=": runtime.isGlobal,
    "Port=": runtime.ports.length > 0,
    "Listen=": settings.listeners.length > 0,
  };
  for (const [key, isUsed] of runtime.isJob ? Object.entries(unfit) : [])
    if (isUsed) throw refusal(proposal, key, "cannot be used in a job, which runs on one machine and gets no traffic");
}

/** Refuses access lists that a machine of the cluster would not enforce. `rules` are those of all services after the deploy. @throws ServiceError */
export function checkAccess(view: ServiceView, changes: readonly Proposed[], rules: readonly HostRule[]): void {
  if (changes.length === 0 || view.fleet.supports("nearestAccess")) return;
  for (const { proposal, record } of changes) {
    const feature = findAccessFeature(record.wanted, rules);
    const problem = feature && explainOutdated(view, feature);
    if (problem !== undefined)
      throw refusal(proposal, "", `${problem}. Until then, give each Host= its own BasicAuth= and AllowIP=`);
  }
}

/** Refuses services that would wait for each other. @throws ServiceError */
export function checkOrder(next: NextState, proposal: Proposal): void {
  const awaited = listNeeded(proposal.name, (name) => next.find(name)?.after);
  if (awaited.includes(proposal.name))
    throw refusal(proposal, "After=", `has a cycle among ${awaited.sort().join(", ")}`);
}

export const refuseOneOff = ({ name }: ServiceRecord): ServiceError =>
  new ServiceError(`${name} is a one-off command, which runs only once: use fleetctl run to start another`);
