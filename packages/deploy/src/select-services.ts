import { nameOf } from "@keelson/compose";
import { serviceName } from "@keelson/services/definition";
import { FLEET_SECTION } from "@keelson/unit";
import { DeployError } from "./host.ts";
import { checkInheritedLists, type DeployedLists } from "./inherited-lists.ts";
import type { ServiceSpec } from "./spec.ts";

const nameInCluster = (spec: ServiceSpec): string =>
  serviceName(spec.values(FLEET_SECTION, "Project").at(-1)?.value ?? "", spec.stem);

/**
 * Returns some services of a project with the jobs of their hooks, and the dependencies that the cluster does not have yet or has stopped. Running ones
 * stay as they are. With `isOneOff` the named services only lend their containers to a command, so their hooks count as dependencies.
 *
 * @throws DeployError
 */
export function selectServices(
  specs: readonly ServiceSpec[],
  names: readonly string[],
  existing: readonly (DeployedLists & { readonly stopped?: object })[],
  { isOneOff = false } = {},
): ServiceSpec[] {
  const find = (name: string) => specs.find((spec) => [spec.stem, nameInCluster(spec)].includes(nameOf(name)));
  const named = new Set(
    names.map((name) => {
      const spec = find(name);
      if (spec !== undefined) return spec;
      throw new DeployError(`there is no service ${name}: choose from ${specs.map(({ stem }) => stem).join(", ")}`);
    }),
  );
  const chosen = new Set(named);
  for (const spec of chosen) {
    const hookJobs = isOneOff && named.has(spec) ? [] : spec.extras.hookJobs;
    for (const job of specs.filter(({ stem }) => hookJobs.includes(stem))) chosen.add(job);
    for (const { value } of spec.values("Unit", "After")) {
      const other = find(value.replace(/\.service$/, ""));
      if (other !== undefined && !existing.some(({ name, stopped }) => name === nameInCluster(other) && !stopped))
        chosen.add(other);
    }
  }
  const selected = specs.filter((spec) => chosen.has(spec));
  const sent = selected.filter((spec) => !(isOneOff && named.has(spec)));
  checkInheritedLists(new Map(specs.map((spec) => [nameInCluster(spec), spec])), sent.map(nameInCluster), existing);
  // The first specification carries the errors of the whole project.
  if (specs[0] !== undefined && !chosen.has(specs[0])) selected[0]?.errors.push(...specs[0].errors);
  return selected;
}
