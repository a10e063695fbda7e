import type { ServiceView } from "@keelson/service-records/core";
import { explainOutdated } from "@keelson/service-records/core";
import { replicaUnit } from "@keelson/service-records/schemas";
import { unnamedVolumeTarget } from "@keelson/unit";
import { type Proposal, readMachineMetadata, requirementsOf } from "../../core/proposal.ts";
import { isWithin, listMachinePaths, listStoredVolumes, listUnnamedTargets, listVolumes, overlap } from "./volumes.ts";

/** Returns why the unnamed volumes of a service do not pin it; undefined if they do. */
export function explainNotKept(proposal: Proposal): string | undefined {
  const { runtime, settings } = proposal;
  const { isPinned, volumes } = requirementsOf(proposal);
  if (runtime.isJob) return "this is a job";
  if (runtime.isGlobal) return "the service is global";
  if (isPinned === false) return "the service has Pin=false";
  return settings.replicas > 1 && volumes === undefined ? "the service has several replicas" : undefined;
}

/** Returns what a user should know about where a deploy puts the data of a service. */
export function describeData(view: ServiceView, proposal: Proposal): string[] {
  const { name, options, imageConfig } = proposal;
  const reason = explainNotKept(proposal);
  const targets = listUnnamedTargets(proposal);
  const first = listVolumes(options, replicaUnit(name, 1));
  // `Pin=false` would also apply to the other volumes.
  const hasOthers = first.some(({ isWritable }) => isWritable);
  const subject = targets.length > 1 ? "none of its volumes holds data" : "it holds no data";
  const remedy = hasOthers ? "" : `; set Pin=false if ${subject} (in a Compose file, Pin: false in its x-fleet)`;
  const notes = targets.map((target) => {
    if (reason !== undefined)
      return `${target} is not kept, since ${reason}: mount a named volume there if it holds data`;
    return (
      explainOutdated(view, "unnamedVolumes", `keeping the unnamed volume at ${target} through a drain`) ??
      `${target} is an unnamed volume, which pins the service to its machine${remedy}`
    );
  });
  for (const { path } of listStoredVolumes(view, name)) {
    const target = unnamedVolumeTarget(path) ?? "";
    const above = first.filter((one) => one.target !== undefined && isWithin(target, one.target));
    const isCovered = above.length > 0 && above.every((one) => one.target !== target);
    if (isCovered && imageConfig?.volumes.includes(target) && !targets.includes(target))
      notes.push(`the data at ${target} is in ${path}, not in the named volume above it`);
  }
  return [...notes, ...describeMachinePaths(view, proposal)];
}

/** Returns warnings about data that a service will lose or damage. Unlike advice, each change of it repeats them. */
export function describeDataRisks({ name, options, settings, imageConfig }: Proposal): string[] {
  const first = listVolumes(options, replicaUnit(name, 1));
  const second = listVolumes(options, replicaUnit(name, 2));
  const risks: string[] = [];
  for (const { path, target = "", isWritable } of settings.replicas > 1 ? first : [])
    if (
      isWritable &&
      second.some((one) => one.path === path) &&
      imageConfig?.volumes.some((one) => overlap(one, target))
    )
      risks.push(`all ${settings.replicas} replicas of ${name} write to ${path}, which would corrupt a database`);
  // Some images that derive from PostgreSQL's keep the database at a path of their own, and declare no volume there.
  const { dataDirectory, volumes = [] } = imageConfig ?? {};
  const kept = [...volumes, ...first.flatMap(({ target }) => target ?? [])];
  const isOverridden = options.some(({ value }) => value.includes("PGDATA"));
  if (dataDirectory && first.length > 0 && !isOverridden && !kept.some((path) => isWithin(dataDirectory, path)))
    risks.push(
      `the image of ${name} keeps its database in ${dataDirectory}, which is in no volume and is lost at every deploy: mount the volume there`,
    );
  return risks;
}

/** A prepared directory cannot always be found, and the service could then start with an empty one. See `pinHomes`. */
function describeMachinePaths(view: ServiceView, proposal: Proposal): string[] {
  const { volumes = [], machineId } = requirementsOf(proposal);
  const paths = listMachinePaths(proposal).filter((path) => volumes.includes(path));
  if (proposal.runtime.isGlobal || paths.length === 0 || machineId !== undefined) return [];
  if (view.machinesFor({ machineMetadata: readMachineMetadata(proposal) }).length < 2) return [];
  if ([...view.fleet.pins()].some(([, { created }]) => created.some((path) => volumes.includes(path)))) return [];
  if (proposal.home !== undefined) return [`only ${view.nameOf(proposal.home)} has its directories`];
  return [
    `the scheduler chooses its machine, and it uses that machine's ${paths.join(" and ")}; if your files are on a certain one, name it with MachineID=`,
  ];
}
