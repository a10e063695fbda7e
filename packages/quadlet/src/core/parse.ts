import { NAME_ANNOTATION, sanitizeName, VOLUME_DIRECTORY } from "@keelson/pods/internal";
import type { QuadletContainer, QuadletResolver } from "./container.ts";
import { Draft } from "./draft.ts";
import { readHealth } from "./health.ts";
import { readAutoUpdate, readName, readPod } from "./identity.ts";
import { checkKeys } from "./keys.ts";
import { createLine } from "./lines.ts";
import { hasVariable, requiresMounts } from "./machine-paths.ts";
import { readMounts } from "./mounts.ts";
import { readNetworks } from "./networks.ts";
import { type Assignment, createErrorAt, type ParsedFile, parseQuadletFile, readAssignments } from "./parsed-file.ts";
import { translatePodmanArgs } from "./podman-args.ts";
import { readPorts } from "./ports.ts";
import { readCommand, readEnvironment, readImage, readLabels, readReload, readUser } from "./process.ts";
import { ContainerSection, listEntries } from "./section.ts";
import { readAppArmor, readDevices, readSecurity } from "./security.ts";
import { checkType, restartWarnings, variableWarnings } from "./service-section.ts";
import { readSettings } from "./settings.ts";

/** Options of {@link parseContainerFile}. */
export interface QuadletOptions {
  /** Finds the names that other Quadlet files define. By default only podman's default names are known. */
  readonly resolve?: QuadletResolver;
}

/** Directory of `.container` files, against which relative paths are resolved when the file's own is not known. */
const DIRECTORY = "/etc/containers/systemd";

/** Settings of [Service] that are generated from [Container], and therefore refused in the file. */
const OURS: readonly string[] = [
  "ExecStart",
  "PrivateMounts",
  "PrivateNetwork",
  "NetworkNamespacePath",
  "RootDirectory",
  "RootImage",
  "User",
  "Group",
  "DynamicUser",
];

/**
 * Parses a `.container` file: a unit file whose section [Container] defines the container with the keys of podman-systemd.unit(5). The other
 * sections are copied to the service.
 *
 * @param name the file's name without `.container`, such as `web` or `web@`
 * @param file path of the file, for errors and relative paths; default: `name` with its extension
 * @throws RequestError with file, line and reason
 */
export function parseContainerFile(
  name: string,
  text: string,
  file = `${name}.container`,
  { resolve = () => undefined }: QuadletOptions = {},
): QuadletContainer {
  return parseContainer(name, parseQuadletFile({ path: file, text }), resolve);
}

/**
 * Reads a container from the assignments of its file.
 *
 * @param variables variables that the service receives although the file does not set them
 * @throws RequestError with file, line and reason
 */
export function parseContainer(
  name: string,
  input: ParsedFile,
  resolve: QuadletResolver,
  variables: readonly string[] = [],
): QuadletContainer {
  const [file, options] = [input.path, readAssignments(input)];
  for (const option of options) {
    if (option.section === "Service" && OURS.includes(option.name))
      throw createErrorAt(option, `${option.name}= of [Service] follows from [Container]`);
  }
  const directory = file.startsWith("/") ? file.slice(0, Math.max(1, file.lastIndexOf("/"))) : DIRECTORY;
  const draft = startDraft(options, directory, resolve, name);
  const service = listEntries(options, "Service");
  checkType(service);
  for (const [entry, text] of [
    ...restartWarnings(service),
    ...variableWarnings(draft.section.entries, service, variables),
  ])
    draft.warn(entry, text);
  return {
    ...readContainer(draft, name, file),
    others: options.filter(({ section }) => section !== "Container").map(createLine),
  };
}

function startDraft(options: readonly Assignment[], directory: string, resolve: QuadletResolver, name: string): Draft {
  const entries = listEntries(options, "Container");
  const args = translatePodmanArgs(new ContainerSection(entries).words("PodmanArgs"));
  // podman reads them after the other keys.
  const all = [...entries.filter(({ key }) => key !== "PodmanArgs"), ...args.entries];
  const draft = new Draft(new ContainerSection(all), directory, resolve, name);
  for (const entry of args.ignored) draft.warn(entry, `${entry.flag} has no effect`);
  return draft;
}

function readContainer(draft: Draft, name: string, file: string): Omit<QuadletContainer, "others"> {
  const { section } = draft;
  checkKeys(draft);
  const image = readImage(draft, file);
  const app = sanitizeName(name.replace(/@.*$/, ""));
  const containerName = readName(draft, name);
  const pod = readPod(draft);
  const podService =
    pod === undefined ? undefined : (draft.resolve(pod.file) ?? pod.file.replace(/\.pod$/, "-pod.service"));
  const command = readCommand(draft);
  readSettings(draft);
  const network = readNetworks(draft, containerName, podService);
  readPorts(draft, network === "own");
  readMounts(draft);
  readEnvironment(draft);
  readLabels(draft);
  readUser(draft);
  readSecurity(draft);
  readDevices(draft);
  for (const entry of section.words("Secret")) draft.add(entry, { app: [`--secret=${entry.value}`] });
  readHealth(draft);
  readAutoUpdate(draft);
  readReload(draft);
  const listArguments = () => [
    ...draft.pod,
    image,
    `--name=${app}`,
    ...(section.last("ContainerName") === undefined && !draft.isJoining
      ? []
      : [`--annotation=${NAME_ANNOTATION}=${containerName}`]),
    ...draft.app,
    ...(command.length === 0 ? [] : ["--", ...command]),
  ];
  draft.check(listArguments(), file);
  readAppArmor(draft);
  const recentFlags = [...draft.recent, ...(draft.paths.some(hasVariable) ? ["--await-mounts"] : [])];
  return {
    arguments: listArguments(),
    app,
    hasOwnNetwork: network === "own",
    ...(recentFlags.length === 0 ? {} : { recentFlags }),
    unit: [requiresMounts([VOLUME_DIRECTORY, ...draft.paths]), ...draft.unit],
    ...(draft.relativePaths.length === 0 ? {} : { relativePaths: draft.relativePaths }),
    settings: draft.service,
    warnings: draft.warnings,
    pod,
    references: draft.references,
  };
}
