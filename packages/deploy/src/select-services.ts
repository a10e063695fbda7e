import { nameOf } from "@keelson/compose";
import { serviceName } from "@keelson/services/definition";
import { FLEET_SECTION } from "@keelson/unit";
import { DeployError } from "./host.ts";
import { checkInactiveLists, checkInheritedLists, type DeployedLists, readSettings } from "./inherited-lists.ts";
import type { ServiceSpec } from "./spec.ts";

const nameInCluster = (spec: ServiceSpec): string =>
  serviceName(spec.values(FLEET_SECTION, "Project").at(-1)?.value ?? "", spec.stem);

const indexByName = (specs: readonly ServiceSpec[]): Map<string, ServiceSpec> =>
  new Map(specs.map((spec) => [nameInCluster(spec), spec]));

export const findSpec = (specs: readonly ServiceSpec[], name: string): ServiceSpec | undefined =>
  specs.find((spec) => [spec.stem, nameInCluster(spec)].includes(nameOf(name)));

const listDependencies = (specs: readonly ServiceSpec[], spec: ServiceSpec): ServiceSpec[] =>
  spec.values("Unit", "After").flatMap(({ value }) => findSpec(specs, value.replace(/\.service$/, "")) ?? []);

const isMigration = (spec: ServiceSpec): boolean =>
  spec.values("Service", "Type").at(-1)?.value === "oneshot" && spec.values(FLEET_SECTION, "Schedule").length === 0;

/** Returns the migrations that some services need, directly or through others. A hook runs only with its own service. */
function listMigrations(specs: readonly ServiceSpec[], named: Iterable<ServiceSpec>): ServiceSpec[] {
  const needed = new Set(named);
  for (const spec of needed) {
    for (const other of listDependencies(specs, spec)) needed.add(other);
  }
  const hooks = specs.flatMap(({ extras }) => extras.hookJobs);
  return [...needed].filter((spec) => isMigration(spec) && !hooks.includes(spec.stem));
}

/**
 * Returns some services of a project with their migrations, the jobs of their hooks, and the dependencies that the cluster
 * does not have yet or has stopped. Running ones stay as they are. With `isOneOff` the named services only lend their
 * containers to a command, so their migrations and hooks count as ordinary dependencies.
 *
 * @throws DeployError
 */
export function selectServices(
  specs: readonly ServiceSpec[],
  names: readonly string[],
  existing: readonly (DeployedLists & { readonly stopped?: object })[],
  { isOneOff = false } = {},
): ServiceSpec[] {
  const named = new Set(
    names.map((name) => {
      const spec = findSpec(specs, name);
      if (spec !== undefined) return spec;
      throw new DeployError(`there is no service ${name}: choose from ${specs.map(({ stem }) => stem).join(", ")}`);
    }),
  );
  const migrations = isOneOff ? [] : listMigrations(specs, named);
  const chosen = new Set([...named, ...migrations]);
  for (const spec of chosen) {
    const hookJobs = isOneOff && named.has(spec) ? [] : spec.extras.hookJobs;
    for (const job of specs.filter(({ stem }) => hookJobs.includes(stem))) chosen.add(job);
    for (const other of listDependencies(specs, spec)) {
      const isRunning = existing.some(({ name, stopped }) => name === nameInCluster(other) && !stopped);
      if (!isRunning) chosen.add(other);
    }
  }
  const selected = specs.filter((spec) => chosen.has(spec));
  const sent = selected.filter((spec) => !(isOneOff && named.has(spec)));
  checkInheritedLists(indexByName(specs), sent.map(nameInCluster), existing);
  // The first specification carries the errors of the whole project.
  if (specs[0] !== undefined && !chosen.has(specs[0])) selected[0]?.errors.push(...specs[0].errors);
  return selected;
}

/** The services of a Compose file: those of all profiles if some are inactive, the active ones, and those to deploy. */
type Selection = Readonly<Record<"all" | "active" | "selected", readonly ServiceSpec[]>>;

/** Refuses to open a path that the file protects with a service of another profile. @throws DeployError */
export function checkProfiles(specs: Selection, existing: readonly DeployedLists[]): void {
  const active = indexByName(specs.active);
  const inactive = indexByName(specs.all.filter((spec) => !active.has(nameInCluster(spec))));
  checkInactiveLists(active, inactive, specs.selected.map(nameInCluster), existing);
}

/** Returns the access lists of the services that `--service` or a profile leaves out. */
export function listUnsent({ all, active, selected }: Selection) {
  const sent = indexByName(selected);
  const specs = [...indexByName([...all, ...active]).values()];
  const unsent = specs.filter((spec) => !sent.has(nameInCluster(spec)) && spec.errors.length === 0);
  return unsent.map((spec) => {
    const { logins, allowedClients } = readSettings(spec);
    return { name: nameInCluster(spec), logins, allowedClients };
  });
}
