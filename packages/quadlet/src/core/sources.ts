import { RequestError } from "@keelson/pods/internal";
import type { FileContext } from "./convert.ts";
import { defaultService, isQuadletFile } from "./dependencies.ts";
import { type MergedFile, mergeDropins, selectDropins } from "./dropins.ts";
import { defaultContainerName } from "./identity.ts";
import { parseNetworkFile } from "./network.ts";
import type { QuadletInput } from "./resource.ts";
import { entryOf, readOptions } from "./section.ts";

/** A file that is used, with its drop-ins. */
export interface Source {
  readonly name: string;
  readonly input: QuadletInput;
  readonly merged: MergedFile;
  readonly service: string;
  /** Position among the files that were given. */
  readonly position: number;
}

const directoryOf = (path: string) => path.slice(0, Math.max(0, path.lastIndexOf("/")));
const nameOf = (path: string) => path.slice(path.lastIndexOf("/") + 1);
const typeOf = (path: string) => path.slice(path.lastIndexOf(".") + 1);

/** Order of conversion: a file needs only files of earlier types. */
const ORDER: readonly string[] = ["image", "build", "kube", "network", "volume", "pod", "container"];

/** Selects the files that are used and applies their drop-ins, in the order of conversion. */
export function collectSources(files: readonly QuadletInput[]): ReadonlyMap<string, Source> {
  const isDropin = ({ path }: QuadletInput) => directoryOf(path).endsWith(".d");
  const dropins = Map.groupBy(files.filter(isDropin), ({ path }) => directoryOf(path));
  const directories = [
    ...new Set(files.map((file) => directoryOf(isDropin(file) ? directoryOf(file.path) : file.path))),
  ];
  const sources = new Map<string, Source>();
  for (const [position, file] of files.entries()) {
    const name = nameOf(file.path);
    if (isDropin(file) || !isQuadletFile(name) || sources.has(name)) continue;
    const merged = mergeDropins(file, selectDropins(name, directories, dropins));
    const input = { path: file.path, text: merged.text };
    sources.set(name, { name, input, merged, service: serviceName(name, input), position });
  }
  const rank = (name: string) => ORDER.indexOf(typeOf(name));
  return new Map([...sources].toSorted(([a], [b]) => rank(a) - rank(b)));
}

/** Returns `ServiceName=` of a file, or the default name of its service. */
function serviceName(name: string, input: QuadletInput): string {
  const value = lastValue(input, "ServiceName");
  return /^[\w:.\\@-]+$/.test(value) ? `${value}.service` : defaultService(name);
}

/** Returns the last value of a key, or an empty text. */
function lastValue(input: QuadletInput, key: string): string {
  try {
    const option = readOptions(input.text, input.path).findLast(({ name }) => name === key);
    return option === undefined ? "" : entryOf(option, input.path).value;
  } catch (error) {
    // The conversion reports the error.
    if (!(error instanceof RequestError)) throw error;
    return "";
  }
}

/** Returns the name by which podman knows a container. */
function containerName({ name, input }: Source): string {
  return lastValue(input, "ContainerName") || defaultContainerName(name.slice(0, -".container".length));
}

/** Returns what the files know of each other before their conversion. */
export function contextOf(sources: ReadonlyMap<string, Source>): FileContext {
  return {
    files: new Map([...sources].map(([name, { input }]) => [name, input])),
    services: new Map([...sources].map(([name, { service }]) => [name, service])),
    containers: new Map(
      [...sources.values()]
        .filter(({ name }) => name.endsWith(".container"))
        .map((source) => [containerName(source), source.service]),
    ),
    resources: new Map(),
    subnets: [...sources.values()].filter(({ name }) => name.endsWith(".network")).flatMap(declaredSubnets),
  };
}

/** Returns the subnets that a `.network` file declares, so that none of them is chosen for another network. */
function declaredSubnets({ input }: Source): string[] {
  try {
    return parseNetworkFile(input).settings.ranges.map(({ subnet }) => subnet);
  } catch (error) {
    // The conversion reports the error.
    if (error instanceof RequestError) return [];
    throw error;
  }
}

/** Replaces the position in a message: lines of drop-ins have been appended to the file. */
export function relocate({ input, merged }: Source, message: string): string {
  const rest = message.startsWith(`${input.path}:`) ? message.slice(input.path.length + 1) : undefined;
  const match = rest === undefined ? null : /^(\d+):/.exec(rest);
  if (match === null) return rest === undefined ? `${input.path}: ${message}` : message;
  const place = merged.locate(Number(match[1]));
  return `${place.path}:${place.line}:${rest?.slice(match[0].length)}`;
}
