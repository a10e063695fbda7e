import { normalize } from "node:path/posix";
import { literal } from "@keelson/compose";
import { script, VOLUME_DIRECTORY } from "@keelson/pods/internal";
import type { Position } from "@keelson/quadlet/internal";
import { quoteWord } from "@keelson/unit";
import type { Attachments } from "./attachments.ts";
import type { ServiceSpec } from "./spec.ts";

const ROOT = "0:0";

/** A directory that a container writes to, such as `./data`. */
export interface WritableDirectory {
  /**
   * Where the machine keeps the data: in a named volume for a `.container` file, and at a path for a Compose file. Clusters hold data in both places, so
   * neither may change.
   */
  readonly destination: { readonly volume: string } | { readonly path: string };
  /** The local directory with the initial content, if it exists. */
  readonly seed: string | undefined;
  /** The local directory that shows who may write. Default: the seed. */
  readonly model?: string;
  /** The `UID:GID` that the file asks for. For root, the owner is chosen from the model and the container's user. */
  readonly owner?: string;
  readonly position: Position;
  /** Set if the directory lies in another one, whose content includes it. */
  readonly isInner?: boolean;
}

/** Sends the initial content of a writable directory, and adds the command that creates the directory before the container starts. */
export function provideDirectory(
  spec: ServiceSpec,
  attachments: Attachments,
  { destination, seed, model = seed, owner = ROOT, position, isInner }: WritableDirectory,
): void {
  const { owner: chosen, mode } =
    model !== undefined && owner === ROOT ? attachments.chooseAccess(model) : { owner, mode: undefined };
  const sent = seed && attachments.trySending(() => attachments.sendTree(seed));
  const link = seed && sent && attachments.findLink(seed);
  if (link)
    spec.warnings.push(
      `${spec.origin}: the link ${link} arrives as a copy of its target. If a program such as certbot needs its links, copy ${seed} to a machine yourself, mount it by its absolute path, and name that machine with MachineID=`,
    );
  const path = "path" in destination ? destination.path : `${VOLUME_DIRECTORY}/${destination.volume}`;
  if (seed !== undefined && sent === undefined && isInner !== true)
    attachments.sendLater(position, seed, { path, owner: chosen });
  // Earlier releases of rt-create ignore the variable.
  const prefix = mode && `/usr/bin/env RKT_MODE=${mode}`;
  const create = (...words: (string | undefined)[]) =>
    spec.add("Service", "ExecStartPre", [prefix, script("rt-create"), ...words].filter(Boolean).join(" "));
  if ("path" in destination) return create("directory", quoteWord(literal(destination.path)), chosen, sent);
  // Without any content, a volume starts as a copy of the image's directory, and gets its owner.
  const hasContent = sent !== undefined && attachments.files.at(-1)?.entries.length !== 1;
  if (hasContent) create("seed", path, sent, chosen === ROOT ? undefined : chosen);
}

/** Sends a file that a container may write to, and adds the command that creates or updates its copy at `path`. */
export function provideFile(
  spec: ServiceSpec,
  attachments: Attachments,
  { path, seed, position }: { readonly path: string; readonly seed?: string; readonly position: Position },
): void {
  // Without a local file, the machine already has it.
  const found = seed === undefined ? undefined : attachments.stat(seed);
  if (seed === undefined || found === undefined) return;
  const { owner, mode } = attachments.chooseFileAccess(found);
  const send = () => attachments.sendTree(seed, attachments.read(attachments.locate(seed)));
  const sent = attachments.trySending(send);
  if (sent === undefined) attachments.sendLater(position, seed, { path, owner });
  else spec.add("Service", "ExecStartPre", `${script("rt-create")} file ${path} ${owner} ${mode} ${sent}`);
}

/** Returns the name of the volume for a relative directory of a `.container` file, such as `web.data` for `./data`. */
export function nameDirectoryVolume(service: string, path: string): string {
  return [service, ...(normalize(path).match(/[^/]*[^/.][^/]*/g) ?? [])]
    .join(".")
    .replaceAll(/[^\w.%-]/gu, (char) => `_${char.codePointAt(0)}`);
}
