// The cluster's other projects stay when one goes back to Docker, and must not depend on it. These functions are pure.
import type { ServiceEntity } from "@keelson/services/client";
import { overlap } from "@keelson/services/definition";
import { quoteShellWord } from "@keelson/types";
import { containerMounts, parseUnitName, type UnitOption } from "@keelson/unit";
import type { Findings } from "./findings.ts";

type Service = Pick<ServiceEntity, "name" | "project" | "networks">;

/** Refuses if a service of another project reaches this one through a network. */
export function checkSharedNetworks(
  project: string,
  services: readonly Service[],
  forgetData: readonly string[],
  findings: Findings,
): void {
  const consent = `${project}:networks`;
  if (forgetData.includes(consent)) return;
  const own = new Set(services.filter((one) => one.project === project).flatMap(({ networks = [] }) => networks));
  for (const { name, networks = [] } of services.filter((one) => one.project !== project))
    for (const network of networks.filter((one) => own.has(one)))
      findings.refuse(
        `${name} shares the network ${network} with ${project}, and could not reach it under Docker. If the two do not need each other, add --forget-data ${consent}`,
      );
}

/**
 * Refuses if a unit of another project mounts data that goes to Docker, even if it only reads it.
 * @param own the services of the project
 * @param paths what the way back sets aside or replaces
 */
export function checkSharedPaths(
  own: readonly Pick<Service, "name">[],
  units: readonly { readonly name: string; readonly options: readonly UnitOption[] }[],
  paths: readonly string[],
  forgetData: readonly string[],
  findings: Findings,
): void {
  const others = units.filter((unit) => !own.some((one) => unit.name.startsWith(`${one.name}@`)));
  for (const { name, options } of others)
    for (const { source } of containerMounts(options, parseUnitName(name))) {
      // A monitoring program mounts the whole machine.
      if (!source.startsWith("/") || source === "/" || forgetData.includes(source)) continue;
      if (paths.some((path) => overlap(path, source)))
        findings.refuse(
          `${name} belongs to another project, but mounts ${source}, and would lose the data that goes to Docker. If it does not need that data, add --forget-data ${quoteShellWord(source)}`,
        );
    }
}
