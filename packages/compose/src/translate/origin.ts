// A project that was taken over from Docker keeps its files and its ports where Docker had them.
import { isAbsolute, posix, relative } from "node:path";
import { quoteWord } from "@keelson/unit";
import { useSlashes } from "../paths.ts";
import { isWithin, PROJECTS } from "./colocate.ts";
import { flatten } from "./copies.ts";
import { addMount, type Mount } from "./mount.ts";
import { literal, type Output } from "./output.ts";

/** A directory or a file that came from Docker. */
export interface OriginPath {
  /** As in the Compose file, such as `./uploads`. */
  readonly source: string;
  /** On the machine. */
  readonly path: string;
  /** Set if this computer has another content there. */
  readonly warning?: string;
  /** Whether each deploy repeats that warning, because it cannot tell when the content changes again. */
  readonly isRepeated?: boolean;
  /** Set if no service may mount it. */
  readonly problem?: string;
}

export interface Origin {
  readonly paths: readonly OriginPath[];
  readonly keepsPorts: boolean;
  /** During the takeover itself, the relative mounts that Docker's containers must have, too. */
  readonly requires?: "all" | "writable";
}

/** Returns how a Compose file in `directory` would name a path. */
export const nameSource = (directory: string, path: string): string =>
  `./${useSlashes(relative(directory, path))}`.replace(/\/$/, "");

const isInProject = ({ source }: OriginPath): boolean => isWithin(source, ".");
const isCopy = ({ path }: OriginPath): boolean => path.startsWith(`/var/lib/${PROJECTS}/`);

function findPath({ out, source }: Mount, { paths, keepsPorts }: Origin): OriginPath | undefined {
  // Release 0.6.0 has copied single files under flat names.
  if (!isAbsolute(source))
    return (
      paths.find((one) => one.source === source) ??
      paths.find((one) => isCopy(one) && one.source === `./${flatten(source)}`)
    );
  // `${PWD}/data` means another directory on each computer.
  const named = nameSource(out.project.directory, source);
  // Release 0.6.0, whose takeovers lack `keepsPorts`, has left such a mount in place even beside a copy.
  const candidates = paths.filter((one) => isInProject(one) && (keepsPorts || !isCopy(one)));
  return candidates.find((one) => one.source === named || one.path === source);
}

/** Returns where the machine has a relative path, if that is a part of a directory from Docker. */
export function locateInside(paths: readonly OriginPath[], source: string): string | undefined {
  const outer = paths.find((one) => isWithin(source, one.source));
  return outer && posix.join(outer.path, source.slice(outer.source.length));
}

/** Returns a mount with the machine's path as its source if its files came from Docker, or else the same mount. */
export function relocate(mount: Mount, origin: Origin | undefined): Mount {
  if (origin === undefined) return mount;
  const { node, source, isReadOnly } = mount;
  const found = findPath(mount, origin);
  if (found?.problem !== undefined) node.refuse(found.problem);
  else if (found?.warning !== undefined) node[found.isRepeated ? "warnOfRisk" : "warn"](found.warning);
  if (found !== undefined) return { ...mount, source: found.path, isFromDocker: true };
  if (!source.startsWith(".")) return mount;
  if (origin.requires === "all" || (origin.requires === "writable" && !isReadOnly))
    node.refuse(
      `has ${source}, which Docker does not mount. Remove that mount until after the takeover, or save any files that the container has there and run docker compose up -d`,
    );
  const path = locateInside(origin.paths, source);
  if (path !== undefined) return { ...mount, source: path, isFromDocker: true };
  const inner = origin.paths.find((one) => isWithin(one.source, source));
  if (inner !== undefined)
    node.refuse(
      `has ${source}, but its part ${inner.source} came from Docker and is at ${inner.path} on the machine. Mount the other parts one by one`,
    );
  return mount;
}

/** Mounts a path from Docker. The command makes it a volume, even if the service only reads it. */
export function mountFromDocker(mount: Mount): void {
  const { out, node, source } = mount;
  const command = `/usr/lib/rkt/rt-create existing ${quoteWord(literal(source))}`;
  if (!out.assignments.some(({ value }) => value === command)) out.add("Service", "ExecStartPre", command, node);
  addMount(mount);
}

/**
 * Keeps a service on the machine where Docker ran it, if it uses that machine's ports, files or devices. The script
 * rt-forward looks for this directory.
 */
export function tieToMachine(out: Output): void {
  const isTied = out.assignments.some(
    ({ name, value }) =>
      name === "PublishPort" ||
      name === "AddDevice" ||
      (name === "Network" && value === "host") ||
      (name === "AddHost" && value.endsWith(":host-gateway")) ||
      (name === "Volume" && value.startsWith("/")),
  );
  if (isTied) out.add("Service", "StateDirectory", `${PROJECTS}/.pins/${out.project.name}.from-docker`, out.service);
}
