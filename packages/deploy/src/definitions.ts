import { VOLUME_DIRECTORY } from "@keelson/pods/internal";
import { formatPosition } from "@keelson/quadlet/internal";
import type { PushedImageEntity, ServiceEntity } from "@keelson/services/client";
import { ADDRESS_VARIABLE, type Definition, SYNTAX, serviceName } from "@keelson/services/definition";
import { CoreError } from "@keelson/types";
import { findGivenAdvice, listAdviceIds } from "./advice.ts";
import { Attachments, attachServiceFiles } from "./attachments.ts";
import { attachExtras, attachMounts, attachVariables } from "./container-files.ts";
import { joinProject } from "./container-network.ts";
import { type ContainerUnit, convertContainer, listOptions } from "./container-units.ts";
import { findDataDirectory } from "./data-directory.ts";
import { DeployError, type DeployHost, reportProblems } from "./host.ts";
import { Images, type ImagesOptions } from "./image.ts";
import type { ResolvedImage } from "./image-resolver.ts";
import { NAME_RULE, type ServiceKeys } from "./key-table.ts";
import type { Uploads } from "./large-files.ts";
import { attachHooks, describeCompose, prepareJob, takeDependencies } from "./lifecycle.ts";
import { memoize } from "./memoize.ts";
import { checkPostgresMount } from "./postgres-mount.ts";
import { readUnitSpecs } from "./read-units.ts";
import { findSpec } from "./select-services.ts";
import { takeServiceKeys } from "./service-keys.ts";
import { type Lender, shareImageVolumes } from "./shared-volumes.ts";
import type { ServiceSpec } from "./spec.ts";
import { startBackendsFirst } from "./start-order.ts";
import { checkVolumeKeys } from "./volume-keys.ts";

/** Passes the port that was chosen for `Port=auto` to the container. */
const PORT_ASSIGNMENT = "PORT=${PORT}";

export interface ReadOptions
  extends Pick<ImagesOptions, "image" | "isResolving" | "pusher" | "isBuilding" | "findRunning"> {
  /** The cluster's services. */
  readonly existing: readonly (ImagesOptions["existing"][number] & Pick<ServiceEntity, "givenAdvice">)[];
  /** The services of a Compose project. */
  readonly composeSpecs?: readonly ServiceSpec[];
  /** `--service`. */
  readonly only?: readonly string[] | undefined;
  /** A dry run also shows the advice that earlier deploys have given. */
  readonly isDryRun?: boolean;
}

/** What the files of one deploy share. */
interface Batch {
  readonly services: ReadonlySet<string>;
  readonly existing: ReadOptions["existing"];
  /** Gives a service of this deploy its image, once. */
  readonly pin: (name: string) => Promise<ResolvedImage | undefined>;
  readonly names: readonly string[];
  readonly uploads: Uploads;
  readonly writers: Map<string, string>;
  /** The global units that mount the devices of `.volume` files. */
  readonly needed: ContainerUnit[];
}

export interface Definitions {
  readonly definitions: Definition[];
  /** The global units that mount the devices of `.volume` files. */
  readonly needed: ContainerUnit[];
  readonly uploads: Uploads;
  /** The images from a takeover that the registry's replace. Remove their names when the deploy has succeeded. */
  readonly superseded: readonly Pick<PushedImageEntity, "project" | "name">[];
}

/** Turns files into the definitions of services, and prints their warnings. @throws DeployError with all errors of all files */
export async function readDefinitions(
  host: DeployHost,
  paths: readonly string[],
  options: ReadOptions,
): Promise<Definitions> {
  const specs = [...(options.composeSpecs ?? []), ...(await readUnitSpecs(host, paths))];
  const heads = specs.map((spec) => {
    const keys = takeServiceKeys(spec);
    return { spec, keys, name: nameOf(spec, keys) };
  });
  const [first, second] = options.only ?? [];
  const named = first !== undefined && second === undefined ? findSpec(specs, first) : undefined;
  const images = new Images({ ...options, isOnlyFile: specs.length === 1, named, signal: host.signal });
  const batch: Batch = {
    services: new Set([...options.existing, ...heads].map(({ name }) => name)),
    pin: memoize(async (service) => {
      const { spec, keys } = heads.find(({ name }) => name === service) ?? {};
      return spec?.isContainer && keys ? await images.pin(spec, service, keys.runtime.project) : undefined;
    }),
    names: heads.map(({ name }) => name),
    uploads: { archives: [], firstContents: [], externalVolumes: [] },
    existing: options.existing,
    writers: new Map(),
    needed: [],
  };
  const report = () => {
    const advised = heads.map(({ name, spec }) => ({ name, warnings: spec.warnings }));
    reportProblems(host, specs, options.isDryRun ? undefined : findGivenAdvice(advised, options.existing));
  };
  // A build takes minutes, so what is already known to be wrong is reported first.
  const isSlow = options.findRunning !== undefined || specs.some(({ extras }) => extras.build !== undefined);
  if (isSlow && specs.some(({ errors }) => errors.length > 0)) report();
  await images.provide(heads.map(({ spec, keys }) => ({ spec, project: keys.runtime.project })));
  const defined = new Map<Definition, ServiceSpec>();
  for (const { spec, keys, name } of heads) {
    try {
      const definition = await define(spec, name, keys, batch);
      checkVolumeKeys(spec, definition);
      defined.set({ ...definition, advice: listAdviceIds(spec.warnings) }, spec);
    } catch (error) {
      if (!(error instanceof CoreError)) throw error;
      const hasPosition = error instanceof DeployError || error.details["file"] !== undefined;
      spec.errors.push(hasPosition ? error.message : `${spec.origin}: ${error.message}`);
    }
  }
  report();
  if (options.image !== undefined && !images.isReplaced)
    throw new DeployError(`no file has an image of the repository of --image ${options.image}`);
  const definitions = startBackendsFirst(defined, options.existing);
  return { definitions, needed: batch.needed, uploads: batch.uploads, superseded: images.superseded };
}

function nameOf(spec: ServiceSpec, { runtime }: ServiceKeys): string {
  const own = spec.stem.toLowerCase();
  const name = serviceName(runtime.project, own);
  if (!SYNTAX.name.test(name) || !/^[a-z0-9](?:[\w-]*[a-z0-9])?$/.test(own))
    spec.errors.push(
      `${spec.origin}: ${name} cannot be the name of a service, which has ${NAME_RULE}: rename it, or its project`,
    );
  return name;
}

async function define(
  spec: ServiceSpec,
  name: string,
  { runtime, settings }: ServiceKeys,
  batch: Batch,
): Promise<Definition> {
  const own = spec.stem.toLowerCase();
  const after = takeDependencies(spec, runtime.project, batch.services).filter((other) => other !== name);
  for (const entry of spec.entries("Install")) spec.edit(entry, undefined);
  if (runtime.isJob) prepareJob(spec);
  const { image, imageConfig, isImageConfined } = (await batch.pin(name)) ?? {};
  if (!batch.existing.some((one) => one.name === name)) checkPostgresMount(spec, imageConfig);
  const { project } = runtime;
  const deployed = batch.existing.find((one) => one.name === name)?.archives ?? [];
  const attachments = new Attachments(
    spec,
    { service: name, project, user: imageConfig?.user, deployed },
    batch.uploads,
  );
  await shareImageVolumes(spec, project, (lender) => findLender(serviceName(project, lender), batch));
  for (const { name: volume, position } of spec.extras.externalVolumes)
    batch.uploads.externalVolumes.push({
      label: `${formatPosition(position)}: the volume ${volume}`,
      path: `${VOLUME_DIRECTORY}/${volume}`,
    });
  attachExtras(spec, attachments);
  attachHooks(spec, attachments);
  attachServiceFiles(spec, attachments);
  const { network, aliases } = spec.isContainer
    ? joinProject(spec, runtime.project)
    : { network: "host" as const, aliases: [] };
  if (spec.isContainer) {
    attachVariables(spec, attachments);
    attachMounts(spec, attachments, name, batch.writers);
    if (runtime.ports.some(({ port }) => port === 0)) spec.add("Container", "Environment", PORT_ASSIGNMENT);
  } else if (spec.values("Service", "ExecStart").length === 0)
    spec.errors.push(`${spec.path}: [Service] needs ExecStart=; a file with [Container] must be named NAME.container`);
  return {
    name,
    options:
      spec.isContainer && (spec.errors.length === 0 || (spec.format === "compose" && image !== undefined))
        ? convert(spec, batch)
        : listOptions(spec.result),
    image,
    imageConfig,
    isImageConfined,
    dataDirectory: findDataDirectory(spec, attachments.files, imageConfig?.dataDirectory),
    entrypointWords: spec.extras.entrypointWords ?? countEntrypointWords(spec),
    runtime: {
      ...runtime,
      ports:
        spec.format === "compose" && settings.hosts.length > 0
          ? addWebPort(runtime.ports, imageConfig?.ports)
          : runtime.ports,
      isContainer: spec.isContainer,
      network,
      compose: describeCompose(spec),
      files: attachments.files,
      secrets: [...attachments.secrets],
      archives: attachments.archives.length === 0 ? undefined : attachments.archives,
    },
    settings: addNames(settings, [...aliases, ...(name.endsWith(own) ? [] : [own])]),
    after,
    afterStart: after.filter((other) =>
      spec.extras.afterStart.some((one) => serviceName(runtime.project, one) === other),
    ),
    reliesOnRestarts: spec.format === "compose",
    places: spec.places,
  };
}

async function findLender(name: string, { names, pin, existing }: Batch): Promise<Lender> {
  if (names.includes(name)) return { targets: (await pin(name))?.imageConfig?.volumes };
  const { image, history = [], volumes = [] } = existing.find((one) => one.name === name) ?? {};
  const targets = history.findLast((entry) => entry.image === image)?.imageConfig?.volumes;
  return { targets, deployed: volumes.map(({ path }) => path) };
}

/** Counts the words of `Entrypoint=`, which is one program or a JSON list. The conversion has already reported an invalid one. */
function countEntrypointWords(spec: ServiceSpec): number | undefined {
  const value = spec.entries("Container", "Entrypoint").at(-1)?.value;
  if (value === undefined || spec.errors.length > 0) return undefined;
  return value.startsWith("[") ? JSON.parse(value).length : 1;
}

/** Like Traefik and nginx-proxy, takes the port for HTTP from the image if the file names none. */
function addWebPort(
  ports: Definition["runtime"]["ports"],
  exposed: readonly number[] = [],
): Definition["runtime"]["ports"] {
  if (ports.length > 0 || exposed.length === 0) return ports;
  return [{ port: exposed.includes(80) ? 80 : Math.min(...exposed), isHttp: true }];
}

/** Adds further names of a service. Only its own project knows those that are too long for an alias, or have dots. */
function addNames(settings: Definition["settings"], names: readonly string[]): Definition["settings"] {
  const aliases = names.filter((name) => SYNTAX.name.test(name));
  const others = names.filter((name) => !aliases.includes(name) && SYNTAX.host.test(name));
  return {
    ...settings,
    aliases: [...new Set([...settings.aliases, ...aliases])],
    localNames: others.length === 0 ? settings.localNames : [...new Set([...(settings.localNames ?? []), ...others])],
  };
}

function convert(spec: ServiceSpec, batch: Batch): Definition["options"] {
  const own = { path: spec.path, assignments: spec.result };
  // Other containers are services of their own.
  const others = spec.siblings.filter(({ path }) => !path.endsWith(".container"));
  // The agent sets these variables for each replica.
  const passesPort = own.assignments.some(({ value }) => value.includes(PORT_ASSIGNMENT));
  const variables = [ADDRESS_VARIABLE, ...(passesPort ? ["PORT"] : [])];
  const { options, needed, warnings, relativePaths } = convertContainer([own, ...others], spec.path, variables);
  spec.warnings.push(...warnings);
  for (const { path } of relativePaths)
    spec.errors.push(`${spec.origin}: ${path} cannot be sent: name it in Volume= or EnvironmentFile=`);
  batch.needed.push(...needed);
  return [...options];
}
