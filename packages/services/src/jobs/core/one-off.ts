// Turns a revision of a service into a job that runs one command, as `docker compose run` does.

import { readContainerFacts } from "@keelson/service-records/core";
import type { ContainerFacts, Definition } from "@keelson/service-records/schemas";
import { nameInProject, replicaUnit, ServiceError, serviceName } from "@keelson/service-records/schemas";
import { FLEET_SECTION, quoteWord, type UnitOption } from "@keelson/unit";
import type { Proposal } from "../../core/proposal.ts";
import { findDatabase } from "../../data/core/databases.ts";
import { listVolumes } from "../../data/core/volumes.ts";

/** The settings of a job's container. They come last, and so override those of the service. */
const JOB_SETTINGS = Object.entries({
  Type: "oneshot",
  Restart: "no",
  TimeoutStartSec: "1d",
  TimeoutStopSec: "10",
  SuccessExitStatus: "",
  RestartForceExitStatus: "",
}).map(([name, value]) => ({ section: "Service", name, value }));

/** The running service already has the ports, and a command is not expected to pass its health check. */
const isLeftOut = (flag = ""): boolean => flag === "--port" || flag === "--sdnotify" || flag.startsWith("--health-");
const NO_CHECK = "--health-cmd=none";

const quote = (word: string): string => quoteWord(word.replaceAll(/[%$]/g, "$&$&"));

type Source = Pick<Proposal, "name" | "options" | "container" | "entrypointWords" | "dataDirectory">;

function replaceCommand(container: ContainerFacts, command: readonly string[], source: Source): string {
  const { name, entrypointWords } = source;
  const [words, args] = [container.words.filter(({ flag }) => !isLeftOut(flag)), container.command];
  const join = (kept: typeof words, ...rest: string[]) => [...kept.map(({ raw }) => raw), ...rest].join(" ");
  if (command.length === 0) return join(words, NO_CHECK, ...(args.length > 0 ? ["--", ...args] : []));
  const withoutProgram = words.filter(({ flag }) => flag !== "--exec");
  if (entrypointWords === undefined && args.length > 0 && withoutProgram.length < words.length)
    throw new ServiceError(
      `an earlier release deployed ${name}, and did not record where its entrypoint ends: name its Compose file with --file, or use fleetctl exec ${name} -- COMMAND`,
    );
  const [program, ...rest] = command;
  // With an empty entrypoint, the command names the program.
  return entrypointWords === 0
    ? join(withoutProgram, quote(`--exec=${program}`), NO_CHECK, "--", ...rest.map(quote))
    : join(words, NO_CHECK, "--", ...args.slice(0, (entrypointWords ?? 1) - 1), ...command.map(quote));
}

function adaptOptions(source: Source, command: readonly string[]): UnitOption[] {
  // A definition that fleetctl has just made is not stored yet.
  const { options, container = readContainerFacts(options) } = source;
  return options.flatMap((option, line) => {
    if (option.section === FLEET_SECTION && /^(?:Conflicts|MinAvailable)$/.test(option.name)) return [];
    return line === container?.line ? { ...option, value: replaceCommand(container, command, source) } : option;
  });
}

/** Makes the container wait for the client that has the token for a key, and gives it that client's standard streams. */
function awaitClient(options: readonly UnitOption[], key: string): UnitOption[] {
  return options.flatMap((option) =>
    option.section === "Service" && option.name === "ExecStart"
      ? [
          { ...option, value: `/usr/lib/rkt/rt-attach serve %N ${key} ${option.value}` },
          { ...option, name: "RuntimeDirectory", value: "rkt/attach/%N" },
        ]
      : option,
  );
}

const listMounts = ({ options }: Source, service: string) =>
  listVolumes(options, replicaUnit(service, 1)).filter(({ target }) => target !== undefined);

/** A specifier such as `%p` in the name of a volume stands for the job there. @throws ServiceError */
function checkVolumeNames(source: Source, job: string): void {
  const { name } = source;
  const ofJob = listMounts(source, job).map(({ path }) => path);
  const missed = listMounts(source, name).find(({ path }) => !ofJob.includes(path));
  if (missed !== undefined)
    throw new ServiceError(
      `the volume at ${missed.target} is named after the unit of ${name}, so another container would get an empty one: use fleetctl exec ${name} -- COMMAND`,
    );
}

/** Refuses a service's own command if that starts PostgreSQL on its volume. @throws ServiceError */
function checkOwnCommand(source: Source): void {
  if (findDatabase(source) !== undefined)
    throw new ServiceError(
      `without a command, this would start a second PostgreSQL on the volume of ${source.name}, and corrupt it: name a command, such as psql`,
    );
}

/**
 * Returns the job that runs a command with the image, variables, secrets and volumes of a service. An empty command stands for the service's own.
 * `id` makes the job's name unique. `clientKey` is the SHA-256 of a client's token. Without it, the output goes to the journal.
 * @throws ServiceError
 */
export function proposeOneOff<R extends Proposal["runtime"] | Definition["runtime"]>(
  source: Source & Pick<Definition, "image" | "imageConfig" | "isImageConfined" | "settings"> & { readonly runtime: R },
  command: readonly string[],
  id: string,
  clientKey?: string,
): Omit<Proposal, "runtime" | "options"> & { runtime: R; options: UnitOption[] } {
  const { name, runtime, image, imageConfig } = source;
  if (!runtime.isContainer) throw new ServiceError(`${name} is not a container: use fleetctl exec ${name} -- COMMAND`);
  if (runtime.fenceMs !== undefined)
    throw new ServiceError(
      `${name} has AtMostOnce=, so no second container may run: use fleetctl exec ${name} -- COMMAND`,
    );
  const job = serviceName(runtime.project, `${nameInProject(runtime.project, name)}-run-${id}`);
  checkVolumeNames(source, job);
  if (command.length === 0) checkOwnCommand(source);
  // The owner of a shared namespace gets a network of its own for the command, since the running container already has that one.
  const isKept = (option: UnitOption) => option.name !== "JoinsNamespaceOf" || runtime.network !== "bridge";
  const adapted = [...adaptOptions(source, command).filter(isKept), ...JOB_SETTINGS];
  const options = clientKey === undefined ? adapted : awaitClient(adapted, clientKey);
  return {
    name: job,
    options,
    container: readContainerFacts(options),
    runtime: { ...runtime, isJob: true, isGlobal: false, ports: [], healthPath: undefined, spread: undefined },
    settings: {
      replicas: 1,
      hosts: [],
      listeners: [],
      aliases: [],
      allowFrom: [],
      networks: source.settings.networks?.map(({ aliases: _aliases, ...network }) => network),
      nameServers: source.settings.nameServers,
      timeoutMs: 86_400_000,
      backup: false,
    },
    image,
    imageConfig,
    isImageConfined: source.isImageConfined,
    cause: `one-off command in ${name}`,
    isOneOff: true,
  };
}
