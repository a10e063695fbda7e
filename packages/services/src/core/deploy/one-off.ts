// Turns a revision of a service into a job that runs one command, as `docker compose run` does.
import { FLEET_SECTION, quoteWord, splitWords, startCommands, type UnitOption, unfoldValue } from "@keelson/unit";
import { ServiceError } from "../errors.ts";
import { nameInProject, serviceName } from "../names.ts";
import type { Definition } from "../schemas.ts";
import type { Proposal } from "./change.ts";

/** The settings of a job's container. They come last, and so override those of the service. */
const JOB_SETTINGS = Object.entries({
  Type: "oneshot",
  Restart: "no",
  TimeoutStartSec: "1d",
  TimeoutStopSec: "10",
  SuccessExitStatus: "",
}).map(([name, value]) => ({ section: "Service", name, value }));

/** The running service already has the ports, and a command is not expected to pass its health check. */
const LEFT_OUT = /^"?--(?:port|health-[\w-]+|sdnotify)(?:=|$)/;
const NO_CHECK = "--health-cmd=none";
const PROGRAM = /^"?--exec=/;

const quote = (word: string): string => quoteWord(word.replaceAll(/[%$]/g, "$&$&"));

type Source = Pick<Proposal, "name" | "options" | "entrypointWords">;

function replaceCommand(line: string, command: readonly string[], { name, entrypointWords }: Source): string {
  const words = splitWords(unfoldValue(line)).map(({ raw }) => raw);
  const end = words.includes("--") ? words.indexOf("--") : words.length;
  const flags = words.slice(0, end).filter((word) => !LEFT_OUT.test(word));
  if (command.length === 0) return [...flags, NO_CHECK, ...words.slice(end)].join(" ");
  const args = words.slice(end + 1);
  if (entrypointWords === undefined && args.length > 0 && flags.some((word) => PROGRAM.test(word)))
    throw new ServiceError(
      `an earlier release deployed ${name}, and did not record where its entrypoint ends: name its Compose file with --file, or use fleetctl exec ${name} -- COMMAND`,
    );
  const [program, ...rest] = command;
  // With an empty entrypoint, the command names the program.
  const own =
    entrypointWords === 0
      ? [...flags.filter((word) => !PROGRAM.test(word)), quote(`--exec=${program}`), NO_CHECK, "--", ...rest.map(quote)]
      : [...flags, NO_CHECK, "--", ...args.slice(0, (entrypointWords ?? 1) - 1), ...command.map(quote)];
  return own.join(" ");
}

function adaptOption(option: UnitOption, command: readonly string[], source: Source): UnitOption[] {
  if (option.section === FLEET_SECTION && /^(?:Conflicts|MinAvailable)$/.test(option.name)) return [];
  const isContainer = startCommands([option]).some(({ program }) => program === "rt-prepare");
  return [isContainer ? { ...option, value: replaceCommand(option.value, command, source) } : option];
}

/**
 * Returns the job that runs a command with the image, variables, secrets and volumes of a service. An empty command stands for the service's own.
 * `id` makes the job's name unique.
 * @throws ServiceError
 */
export function proposeOneOff<R extends Proposal["runtime"] | Definition["runtime"]>(
  source: Source & Pick<Definition, "image" | "imageConfig"> & { readonly runtime: R },
  command: readonly string[],
  id: string,
): Omit<Proposal, "runtime" | "options"> & { runtime: R; options: UnitOption[] } {
  const { name, options, runtime, image, imageConfig } = source;
  if (!runtime.isContainer) throw new ServiceError(`${name} is not a container: use fleetctl exec ${name} -- COMMAND`);
  if (runtime.fenceMs !== undefined)
    throw new ServiceError(
      `${name} has AtMostOnce=, so no second container may run: use fleetctl exec ${name} -- COMMAND`,
    );
  return {
    name: serviceName(runtime.project, `${nameInProject(runtime.project, name)}-run-${id}`),
    options: [...options.flatMap((option) => adaptOption(option, command, source)), ...JOB_SETTINGS],
    runtime: { ...runtime, isJob: true, isGlobal: false, ports: [], healthPath: undefined, spread: undefined },
    settings: {
      replicas: 1,
      hosts: [],
      listeners: [],
      aliases: [],
      allowFrom: [],
      timeoutMs: 86_400_000,
      backup: false,
    },
    image,
    imageConfig,
    cause: `one-off command in ${name}`,
    isOneOff: true,
  };
}
