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

function replaceCommand(line: string, command: readonly string[]): string {
  const words = splitWords(unfoldValue(line)).map(({ raw }) => raw);
  const end = words.includes("--") ? words.indexOf("--") : words.length;
  const flags = words.slice(0, end).filter((word) => !LEFT_OUT.test(word));
  const literal = command.map((word) => quoteWord(word.replaceAll(/[%$]/g, "$&$&")));
  return [...flags, "--health-cmd=none", ...(command.length === 0 ? words.slice(end) : ["--", ...literal])].join(" ");
}

function adaptOption(option: UnitOption, command: readonly string[]): UnitOption[] {
  if (option.section === FLEET_SECTION && /^(?:Conflicts|MinAvailable)$/.test(option.name)) return [];
  const isContainer = startCommands([option]).some(({ program }) => program === "rt-prepare");
  return [isContainer ? { ...option, value: replaceCommand(option.value, command) } : option];
}

/**
 * Returns the job that runs a command with the image, variables, secrets and volumes of a service. An empty command stands for the service's own.
 * `id` makes the job's name unique.
 * @throws ServiceError
 */
export function proposeOneOff<R extends Proposal["runtime"] | Definition["runtime"]>(
  source: Pick<Proposal, "name" | "options"> & Pick<Definition, "image" | "imageConfig"> & { readonly runtime: R },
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
    options: [...options.flatMap((option) => adaptOption(option, command)), ...JOB_SETTINGS],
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
