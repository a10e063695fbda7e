import { runtimeArguments, type StartCommand, startCommands, withoutEnv } from "./container-commands.ts";
import { unfoldValue } from "./document.ts";
import { UnitValueError } from "./errors.ts";
import { parseExec } from "./exec.ts";
import type { UnitNameInfo } from "./name.ts";
import type { UnitOption } from "./options.ts";
import { expandSpecifiers } from "./specifiers.ts";
import { splitWords } from "./words.ts";

/** The directories of its machine that a service uses for data. */
export interface ServiceVolumes {
  /** Absolute paths, and `docker:NAME` or `podman:NAME` for their named volumes; sorted. Specifiers that depend on the machine are kept. */
  readonly volumes: readonly string[];
  /** Directories on which the service mounts other storage, as that of a `.volume` file with `Device=` does. */
  readonly mountPoints: readonly string[];
}

const STATE_DIRECTORY = "/var/lib";
/** Prefixes of named volumes, by the program that runs the container. */
const NAMED_VOLUMES: Readonly<Record<string, string>> = {
  rkt: "/var/lib/rkt/volumes/",
  docker: "docker:",
  podman: "podman:",
};

/** Paths that belong to the machine or do not outlive a boot, and sockets. */
const NO_DATA =
  /^(?:\/(?:dev|proc|sys|run|tmp|usr\/(?:s?bin|lib|share)|lib\/modules|var\/(?:run|tmp|log|cache))(?:\/|$)|\/etc\/(?:localtime|timezone|machine-id|hosts|resolv\.conf)$|\/$|.*\.sock$)/;

/**
 * Returns the volumes of a service: `StateDirectory=`, and the named volumes and writable directories of the containers that it starts
 * with rkt, podman or Docker. Settings that cannot be parsed are ignored, since the unit manager refuses them.
 */
export function serviceVolumes(options: readonly UnitOption[], unit: UnitNameInfo | undefined): ServiceVolumes {
  let state: string[] = [];
  const [mounted, mountPoints]: [string[], string[]] = [[], []];
  for (const { section, name, value } of options) {
    if (section !== "Service") continue;
    try {
      if (name === "StateDirectory") {
        const names = splitWords(unfoldValue(value)).map(({ text }) => `${STATE_DIRECTORY}/${text.split(":")[0]}`);
        state = names.length === 0 ? [] : [...state, ...names];
      } else if (/^ExecStart(?:Pre)?$/.test(name) && /-v|--mount|rt-create existing /.test(value)) {
        mounted.push(...parseExec(unfoldValue(value)).map(withoutEnv).flatMap(containerVolumes));
      } else if (name === "ExecStop" && value.includes("umount")) {
        for (const { program, args } of parseExec(unfoldValue(value)).map(withoutEnv))
          if (program === "umount") mountPoints.push(...args);
      }
    } catch (error) {
      if (!(error instanceof UnitValueError)) throw error;
    }
  }
  const clean = (paths: readonly string[]) => [...new Set(paths.map((path) => cleanPath(path, unit)))].toSorted();
  return {
    volumes: clean([...state, ...mounted]).filter((path) => !NO_DATA.test(path)),
    mountPoints: clean(mountPoints),
  };
}

/** Returns the mounts of the service that a `.container` file became. `source` is a path of the machine, `tmpfs`, or empty for an unnamed volume. */
export function containerMounts(
  options: readonly UnitOption[],
  unit: UnitNameInfo | undefined,
): { readonly source: string; readonly target: string; readonly isReadOnly: boolean }[] {
  const args = startCommands(options)
    .filter(({ program }) => program === "rt-prepare")
    .flatMap(runtimeArguments);
  return args.flatMap((arg) => {
    const [, name, target = ""] = /^--mount=volume=([^,]+),target=([^,]+)/.exec(arg) ?? [];
    const volume = name && args.find((other) => other.startsWith(`--volume=${name},`));
    if (!volume) return [];
    const { source, isReadOnly } = parseFields(volume);
    return {
      source: volume.includes(",kind=tmpfs") ? "tmpfs" : cleanPath(source, unit),
      target: cleanPath(target.replaceAll("%%2C", ","), unit),
      isReadOnly,
    };
  });
}

function cleanPath(path: string, unit: UnitNameInfo | undefined): string {
  return expand(path, unit)
    .replaceAll(/\/+/g, "/")
    .replace(/(.)\/$/, "$1");
}

function containerVolumes(command: StartCommand): string[] {
  // What came from Docker exists on one machine only, so even its readers need that machine.
  if (command.program === "rt-create") return command.args[0] === "existing" ? command.args.slice(1) : [];
  // The service of a `.container` file passes the arguments of `rkt run` to rt-prepare.
  const isPrepared = command.program === "rt-prepare";
  const program = isPrepared ? "rkt" : command.program;
  // It has one container, so all words after `--` are that container's command, even if they look like a volume.
  const args = isPrepared ? runtimeArguments(command) : command.args;
  const named = Object.hasOwn(NAMED_VOLUMES, program) ? NAMED_VOLUMES[program] : undefined;
  if (named === undefined) return [];
  return args.flatMap((arg, i) => {
    const [, flag, joined] = /^(-v|--volume|--mount)(?:=(.*))?$/s.exec(arg) ?? [];
    if (flag === undefined || (program === "rkt" && flag !== "--volume")) return [];
    const value = joined ?? args[i + 1] ?? "";
    const { source, isReadOnly } = program === "rkt" || flag === "--mount" ? parseFields(value) : parseColons(value);
    const volume = /^[\w][\w.@%-]*$/.test(source) ? named + source : source;
    // A reader of a named volume needs the machine of its writer.
    return volume.startsWith(named) || (!isReadOnly && /^(?:\/|%S)/.test(volume)) ? [volume] : [];
  });
}

/** Parses `NAME,kind=host,source=PATH,readOnly=true` of rkt, and `type=bind,src=PATH,ro` of the others. */
function parseFields(value: string): { source: string; isReadOnly: boolean } {
  const source = /(?:^|,)(?:source|src)=([^,]*)/.exec(value)?.[1] ?? "";
  return { source: source.replaceAll("%%2C", ","), isReadOnly: /,(?:ro|readonly)(?:=true|=1)?(?:,|$)/i.test(value) };
}

/** Parses `SOURCE:TARGET[:OPTIONS]`. */
function parseColons(value: string): { source: string; isReadOnly: boolean } {
  const [source = "", target, options = ""] = value.split(":");
  return { source: target === undefined ? "" : source, isReadOnly: options.split(",").includes("ro") };
}

/** Expands the specifiers that are the same on all machines. */
function expand(path: string, unit: UnitNameInfo | undefined): string {
  if (unit === undefined) return path;
  return path.replaceAll(/%[%nNpPiIjJS]/g, (specifier) =>
    expandSpecifiers(specifier, unit, { stateDirectory: STATE_DIRECTORY }),
  );
}
