// Most warnings about a file are advice, which a deploy shows only until the cluster has recorded that it was given.
import type { ServiceEntity } from "@keelson/services/client";
import { identifyAdvice, LIST_MAX } from "@keelson/services/definition";

/** A service of the deploy, and the warnings about its files. */
export interface Advised {
  readonly name: string;
  readonly warnings: readonly string[];
}

/** The place at the start of a warning changes with unrelated edits, and with the directory in which the deploy runs. */
const removePlace = (warning: string): string => warning.replace(/^.*?: /, "");

/** Groups the warnings that differ only in their places. A group has an id for each, so a further one is noticed. */
function groupWarnings(warnings: readonly string[]): { warnings: string[]; ids: string[] }[] {
  return Array.from(Map.groupBy(new Set(warnings), removePlace), ([text, same]) => ({
    warnings: same,
    ids: same.map((_, i) => identifyAdvice(`${i} ${text}`)),
  }));
}

/** Returns the value of `Definition.advice`. Warnings beyond its limit are shown again by each deploy. */
export function listAdviceIds(warnings: readonly string[]): string[] {
  return groupWarnings(warnings)
    .flatMap(({ ids }) => ids)
    .slice(0, LIST_MAX);
}

/**
 * Returns the warnings that earlier deploys have shown. Those of a Compose project belong to all its services, and each
 * of them that already exists must know them. The record of one that `--service` has left out may be outdated.
 */
export function findGivenAdvice(
  services: readonly Advised[],
  existing: readonly Pick<ServiceEntity, "name" | "givenAdvice">[],
): Set<string> {
  const known = new Set<string>();
  const unknown = new Set<string>();
  for (const { name, warnings } of services) {
    const given = existing.find((one) => one.name === name)?.givenAdvice;
    if (given === undefined) continue;
    for (const group of groupWarnings(warnings)) {
      const isKnown = group.ids.every((id) => given.includes(id));
      for (const warning of group.warnings) (isKnown ? known : unknown).add(warning);
    }
  }
  return new Set([...known].filter((warning) => !unknown.has(warning)));
}
