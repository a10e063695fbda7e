import { formatConfig } from "../../core/config.ts";
import { keyNodes, type NodeStep, nodesOf, pathOf } from "../../core/reconcile/plan-nodes.ts";
import type { Config } from "../../core/schema.ts";
import { Journal } from "../journal.ts";
import { Contents } from "./content.ts";
import { NodeError, Nodes } from "./node-writer.ts";
import { Root } from "./root.ts";
import { undoOthers } from "./undo.ts";
import { removeUnitLinks } from "./units.ts";
import { applyUsers } from "./user-step.ts";

export interface ApplyOptions {
  /** The root directory of the machine. */
  readonly root: string;
  /** File that makes an interrupted run continue where it was. Default: none, and a second run starts from the beginning. */
  readonly journal?: string | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly log: (message: string) => void;
}

/** Opens the contents of a configuration, with the CAs that it adds. */
export async function openContents(config: Config, options: Pick<ApplyOptions, "signal" | "log">): Promise<Contents> {
  const { ignition } = config;
  const { certificateAuthorities } = ignition.security.tls;
  if (certificateAuthorities.length === 0) return new Contents({ ...options, ignition });
  using plain = new Contents({ ...options, ignition });
  const certificates: string[] = [];
  for (const resource of certificateAuthorities) certificates.push((await plain.read(resource)).toString());
  return new Contents({ ...options, ignition }, certificates);
}

/** Creates the users, files and units of a configuration below a root directory. */
export async function applyFiles(config: Config, options: ApplyOptions): Promise<void> {
  const { root: path, journal: journalPath, log } = options;
  const root = new Root(path);
  const journal = new Journal(journalPath, formatConfig(config));
  const steps = nodesOf(config, { keys: () => undefined });
  await undoOthers(root, journal, new Set(steps.map(pathOf)));
  const ordered = orderNodes(steps, root);
  const users = await applyUsers(root, config.passwd, journal, log);
  using contents = await openContents(config, options);
  const nodes = new Nodes(root, contents, journal, users);
  // A file of the configuration may replace the keys of a user, as upstream.
  for (const { file } of keyNodes(config, users)) await nodes.file(file);
  for (const step of ordered) {
    if (step.does === "directory") await nodes.directory(step.directory);
    else if (step.does === "file") await nodes.file(step.file);
    else await nodes.link(step.link);
  }
  await removeUnitLinks(root, config.systemd.units);
  await journal.complete();
}

/**
 * Returns files, directories and links in the order in which they are created, outer directories first, where links of the machine lead them.
 *
 * @throws NodeError two of them are the same
 */
function orderNodes(steps: readonly NodeStep[], root: Root): readonly NodeStep[] {
  const places = new Map<string, NodeStep>();
  for (const step of steps) {
    const place = root.resolve(pathOf(step));
    const other = places.get(place);
    if (other !== undefined)
      throw new NodeError(`${pathOf(other)} and ${pathOf(step)} are the same on this machine, because of its links`);
    places.set(place, step);
  }
  const depth = ([place, step]: readonly [string, NodeStep]) =>
    step.does === "link" && step.link.hard === true ? Number.MAX_SAFE_INTEGER : place.split("/").length;
  return [...places].toSorted((a, b) => depth(a) - depth(b)).map(([, step]) => step);
}
