// A replica and the ingress cannot use the same port of a machine. If the replica is there first, it silently gets the requests that are meant
// for other services. Otherwise it never starts. Only new conflicts are refused, so that an operator can resolve older ones step by step.

import type { ServiceView } from "@keelson/service-records/core";
import type { ServiceRecord } from "@keelson/service-records/schemas";
import { ServiceError } from "@keelson/service-records/schemas";
import type { MachineId } from "@keelson/types";
import { type Proposed, refusal, requirementsOf } from "../core/proposal.ts";
import { instancesOf } from "../core/units.ts";

interface Conflict {
  readonly port: number;
  readonly machineId: MachineId;
  /** The service that publishes the port on that machine. */
  readonly publisher: string;
  /** The service for which the ingress opens the port, and its setting that asks for that. */
  readonly user: string;
  readonly setting: string;
}

/** A machine on which a replica runs or may run, with its ports there as `[IP:]PORT/PROTOCOL`. */
interface Place {
  readonly machineId: MachineId | undefined;
  readonly ports: readonly string[] | undefined;
}

const listPlaces = (view: ServiceView, service: string): Place[] =>
  Array.from(instancesOf(view, service), ({ name, target, requirements }) => ({
    machineId: target ?? view.fleet.pin(name)?.machineId,
    ports: requirements.ports,
  }));

/** A service stays with its replicas and its data. A new one can land on any machine that it allows. */
function predictPlaces(view: ServiceView, { proposal, record }: Proposed): Place[] {
  const { ports, volumes = [], machineId: prefix = "" } = requirementsOf(proposal);
  if (ports === undefined) return [];
  const pins = Array.from(view.fleet.pins(), ([, pin]) => pin);
  const homes = [
    { machineId: proposal.home },
    ...listPlaces(view, record.name),
    ...pins.filter((pin) => pin.volumes.some((path) => volumes.includes(path))),
  ];
  const allowed = view.machinesFor(record.wanted).filter((id) => id.startsWith(prefix));
  const kept = allowed.filter((id) => homes.some(({ machineId }) => machineId === id));
  return (kept.length > 0 ? kept : allowed).map((machineId) => ({ machineId, ports }));
}

export function listIngressPorts({ name: user, wanted: { settings } }: ServiceRecord) {
  return [
    ...(settings.hosts.length > 0 ? [80, 443] : []).map((port) => ({ user, port, setting: "Host=" })),
    ...settings.listeners.map(({ port }) => ({ user, port, setting: `Listen=${port}` })),
  ];
}

function listConflicts(
  view: ServiceView,
  records: readonly ServiceRecord[],
  ingress: readonly MachineId[],
  changes: readonly Proposed[] = [],
): Conflict[] {
  const live = records.filter(({ phase }) => phase !== "destroying");
  const opened = Map.groupBy(live.flatMap(listIngressPorts), ({ port }) => `${port}/tcp`);
  return live.flatMap(({ name: publisher }) => {
    const change = changes.find(({ record }) => record.name === publisher);
    const places = change === undefined ? listPlaces(view, publisher) : predictPlaces(view, change);
    return places.flatMap(({ machineId, ports = [] }) => {
      if (machineId === undefined || !ingress.includes(machineId)) return [];
      const uses = ports.flatMap((port) => opened.get(port.replace(/.*:/, "")) ?? []);
      return uses.map((use) => ({ ...use, publisher, machineId }));
    });
  });
}

function findNew(view: ServiceView, conflicts: readonly Conflict[]): Conflict | undefined {
  if (conflicts.length === 0) return undefined;
  const known = new Set(
    listConflicts(view, view.listedServices(), view.ingressMachines).map((one) => JSON.stringify(one)),
  );
  return conflicts.find((one) => !known.has(JSON.stringify(one)));
}

const suggestRemedy = ({ publisher, setting }: Conflict): string =>
  `${setting === "Host=" ? `Give ${publisher} a Host= instead of that port` : "Change one of the two ports"}, or keep ${publisher} off the ingress machines (see: fleetctl ingress --help)`;

/** Checks a deploy, after which the cluster has `records`. @throws ServiceError */
export function checkIngressPorts(
  view: ServiceView,
  records: readonly ServiceRecord[],
  changes: readonly Proposed[],
): void {
  const conflict = findNew(view, listConflicts(view, records, view.ingressMachines, changes));
  if (conflict === undefined) return;
  const { port, publisher, user, setting } = conflict;
  const [machine, remedy] = [view.nameOf(conflict.machineId), suggestRemedy(conflict)];
  const find = (name: string) => changes.find(({ record }) => record.name === name)?.proposal;
  const proposal = find(publisher);
  throw proposal === undefined
    ? refusal(
        find(user) ?? { name: user },
        setting,
        `needs port ${port} of ${machine}, which ${publisher} publishes. ${remedy}`,
      )
    : refusal(
        proposal,
        "",
        `${publisher} publishes port ${port}, which the ingress on ${machine} uses because ${user} has ${setting}. ${remedy}`,
      );
}

/** Checks that the ingress can open its ports on some machines. @throws ServiceError */
export function checkIngressMachines(view: ServiceView, machines: readonly MachineId[]): void {
  const conflict = findNew(view, listConflicts(view, view.listedServices(), machines));
  if (conflict !== undefined)
    throw new ServiceError(
      `the ingress needs port ${conflict.port} of ${view.nameOf(conflict.machineId)}, which ${conflict.publisher} publishes. ${suggestRemedy(conflict)}`,
    );
}
