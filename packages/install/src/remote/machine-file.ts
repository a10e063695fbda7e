import { readFile } from "node:fs/promises";
import { dirname } from "node:path";
import { gzipSync } from "node:zlib";
import {
  configForMachine,
  embeddedFiles,
  FilesDirectory,
  formatConfig,
  formatFinding,
  Report,
  readConfig,
} from "@keelson/ignition";
import { InstallError } from "../core/errors.ts";
import { changeButane, type FileChanges } from "./core/butane.ts";
import { NETWORK_DIRECTORY } from "./core/network-files.ts";
import type { Described } from "./core/settings.ts";

const READABLE_BY_ALL = 0o004;

/** A machine's Butane file, as it is or would be. */
export interface MachineFile extends Described {
  readonly text: string;
  /** The same as Ignition JSON. */
  readonly ignition: string;
}

/** Reads a Butane file, and applies changes to it without writing them. @throws {InstallError} if it has errors */
export async function readMachineFile(
  name: string,
  changes: FileChanges = { remove: [], put: {} },
): Promise<MachineFile> {
  const parse = (text: string) => {
    const { config, findings } = readConfig(text, { local: new FilesDirectory(dirname(name)), gzip: gzipSync });
    if (config !== undefined) return config;
    throw new InstallError(
      [`${name} has errors:`, ...findings.map((finding) => formatFinding(finding, name))].join("\n"),
    );
  };
  const original = await readFile(name, "utf8");
  parse(original);
  const text = changeButane(original, changes, name);
  const config = parse(text);
  // The installer in the live system reports what its own image lacks.
  const files = Array.from(embeddedFiles(configForMachine(config, new Report()))).flatMap(([path, file]) => {
    const { mode = READABLE_BY_ALL } = file.node as { readonly mode?: number };
    // Such a file has the keys of a tunnel. They must not pass through the old system.
    const isSecret = path.startsWith(NETWORK_DIRECTORY) && (mode & READABLE_BY_ALL) === 0;
    return file.text === undefined || isSecret ? [] : [[path, file.text] as const];
  });
  return { name, text, files: Object.fromEntries(files), ignition: formatConfig(config, 0) };
}
