import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { listOptional } from "@keelson/host/optional";
import { RegistryConfigError } from "./errors.ts";
import {
  EMPTY_REGISTRIES_CONF,
  mergeRegistriesConf,
  parseRegistriesConf,
  type RegistriesConf,
} from "./registries-conf.ts";

/** Paths of registries.conf and its drop-in directories. */
export interface RegistriesConfPaths {
  readonly file: string;
  /** Whether a missing file is an error. */
  readonly isRequired?: boolean;
  /** Directories in the order in which they are read. */
  readonly directories: readonly string[];
}

const SYSTEM = "/etc/containers/registries.conf";

/** Returns the paths that podman uses. The user's file replaces that of the machine, its drop-in files included. */
export function defaultRegistriesConfPaths(
  home: string | undefined,
  environment: NodeJS.ProcessEnv = process.env,
): RegistriesConfPaths {
  const user = home === undefined ? undefined : join(home, ".config/containers/registries.conf");
  const directories = user === undefined ? [`${SYSTEM}.d`] : [`${SYSTEM}.d`, `${user}.d`];
  const given = environment["CONTAINERS_REGISTRIES_CONF"];
  if (given !== undefined && given !== "") return { file: given, isRequired: true, directories };
  if (user !== undefined && existsSync(user)) return { file: user, directories: [`${user}.d`] };
  return { file: SYSTEM, directories };
}

/** Reads the settings. containers-registries.conf.d(5) @throws RegistryConfigError with the name of the file */
export async function loadRegistriesConf(paths: RegistriesConfPaths): Promise<RegistriesConf> {
  let result = (await readConf(paths.file, paths.isRequired === true)) ?? EMPTY_REGISTRIES_CONF;
  for (const directory of paths.directories) {
    const names = await listOptional(directory);
    for (const name of names.filter((n) => n.endsWith(".conf")).sort()) {
      result = mergeRegistriesConf(result, (await readConf(join(directory, name), false)) ?? EMPTY_REGISTRIES_CONF);
    }
  }
  return result;
}

async function readConf(path: string, isRequired: boolean): Promise<RegistriesConf | undefined> {
  let text: string;
  try {
    text = new TextDecoder("utf-8", { fatal: true }).decode(await readFile(path));
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    if ((code === "ENOENT" || code === "ENOTDIR") && !isRequired) return undefined;
    throw new RegistryConfigError(`cannot read ${path}`, { path }, { cause });
  }
  return parseRegistriesConf(text, path);
}
