// The data and the machines are where they are today. An earlier release may ask for a machine that has neither.

import { readContainerFacts } from "@keelson/service-records/core";
import { FLEET_SECTION, parseRequirements, type UnitOption } from "@keelson/unit";
import type { Proposal } from "../../core/proposal.ts";

/** The keys that can leave a replica without a machine. */
const PLACEMENT_KEYS = ["MachineID", "MachineMetadata", "Conflicts", "Reserve"];

const isPlacement = ({ section, name }: UnitOption): boolean =>
  section === FLEET_SECTION && PLACEMENT_KEYS.includes(name);

const isPin = ({ section, name }: UnitOption): boolean => section === FLEET_SECTION && name === "Pin";

const summarize = (options: readonly UnitOption[]): string =>
  JSON.stringify(options.filter(isPlacement).map(({ name, value }) => [name, value]));

/** Gives an earlier state of a service the placement of its present unit file, if it still has one. */
export function keepPlacement(earlier: Proposal, present: readonly UnitOption[] | undefined): Proposal {
  if (present === undefined) return earlier;
  // A service that has been pinned since would leave its data behind.
  const own =
    parseRequirements(present).requirements.isPinned === false
      ? earlier.options
      : earlier.options.filter((option) => !isPin(option));
  if (own.length === earlier.options.length && summarize(present) === summarize(own)) return earlier;
  const options = [...own.filter((option) => !isPlacement(option)), ...present.filter(isPlacement)];
  return { ...earlier, options, container: readContainerFacts(options) };
}
