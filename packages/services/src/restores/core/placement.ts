// The data and the machines are where they are today. An earlier release may ask for a machine that has neither.

import { readContainerFacts } from "@keelson/service-records/core";
import { FLEET_SECTION, type UnitOption } from "@keelson/unit";
import type { Proposal } from "../../core/proposal.ts";

/** The keys that can leave a replica without a machine. */
const PLACEMENT_KEYS = ["MachineID", "MachineMetadata", "Conflicts", "Reserve"];

const isPlacement = ({ section, name }: UnitOption): boolean =>
  section === FLEET_SECTION && PLACEMENT_KEYS.includes(name);

const summarize = (options: readonly UnitOption[]): string =>
  JSON.stringify(options.filter(isPlacement).map(({ name, value }) => [name, value]));

/** Gives an earlier state of a service the placement of its present unit file, if it still has one. */
export function keepPlacement(earlier: Proposal, present: readonly UnitOption[] | undefined): Proposal {
  if (present === undefined || summarize(present) === summarize(earlier.options)) return earlier;
  const options = [...earlier.options.filter((option) => !isPlacement(option)), ...present.filter(isPlacement)];
  return { ...earlier, options, container: readContainerFacts(options) };
}
