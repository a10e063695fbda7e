import { convertQuadletFiles } from "@keelson/quadlet";
import { parseExec, parseOptions, type UnitOption, UnitSyntaxError, UnitValueError, unfoldValue } from "@keelson/unit";
import { placeOf } from "../decode.ts";
import { formatCommand } from "../disks/filesystem.ts";
import type { Place, Report } from "../report.ts";
import type { Config } from "../schema.ts";
import type { EmbeddedFiles, ImageContents } from "./contents.ts";
import { Programs } from "./programs.ts";

const QUADLET = /^\/etc\/containers\/systemd\/(?!users\/).+\.(?:container|volume|network|pod|image|kube|build|conf)$/;
const UNIT_FILE = /^\/etc\/systemd\/system\/([^/]+\.\w+)$/;
const EXTENSION = /^\/(?:etc|var\/lib)\/extensions\/./;
/** Types of units that exist only with a file. Generators and udev make the others. */
const FROM_FILE = /\.(?:service|socket|timer|path|target)$/;
/** Units of generators, and names with a specifier before the instance. */
const UNKNOWABLE = /^(?:systemd-(?:cryptsetup|makefs|mkswap|veritysetup)@|[^@]*%)/;
const METADATA = /^(?:coreos-metadata|afterburn)/;

/** The text of a unit or of a drop-in. */
interface UnitText {
  readonly place: Place | undefined;
  readonly text: string;
  /** Whether the machine may never start the unit. */
  readonly isOff: boolean;
}

/** Receives a problem, and whether the unit certainly fails. */
type OnProblem = (problem: string, isCertain: boolean) => void;

/**
 * Checks a configuration against what the image has: programs that units and scripts call, units that they require, kernel modules and file
 * systems. Quadlet files are converted as rkt will do it. What certainly fails is an error. It is a warning if the configuration has an
 * extension, which may bring what is missing.
 */
export function checkAgainstImage(config: Config, files: EmbeddedFiles, image: ImageContents, report: Report): void {
  const programs = new Programs(image, files);
  const texts: UnitText[] = [];
  const names = new Set(image.units);
  for (const unit of config.systemd.units) {
    if ((unit.contents ?? "") !== "") names.add(unit.name);
    const isOff = unit.mask === true || unit.enabled === false;
    for (const part of [unit, ...unit.dropins])
      texts.push({ place: placeOf(part, "contents"), text: part.contents ?? "", isOff });
  }
  for (const [path, { node, text = "" }] of files) {
    const [name, place] = [UNIT_FILE.exec(path)?.[1], placeOf(node, "path")];
    if (name !== undefined) {
      names.add(name);
      texts.push({ place, text, isOff: true });
    }
    if (text.startsWith("#!")) for (const problem of programs.problemsOfScript(text)) report.warn(place, problem);
    if (path.startsWith("/etc/modules-load.d/"))
      for (const problem of problemsOfModules(text, image)) report.warn(place, problem);
  }
  for (const { name, ...service } of checkQuadletFiles(files, report)) {
    names.add(name);
    texts.push({ ...service, isOff: false });
  }
  for (const { text } of texts) for (const [, alias = ""] of text.matchAll(/^Alias=(\S+)/gm)) names.add(alias);
  const exists = (name: string) =>
    !FROM_FILE.test(name) || UNKNOWABLE.test(name) || names.has(name) || names.has(name.replace(/@.*\./, "@."));

  const hasExtension = files.keys().some((path) => EXTENSION.test(path));
  for (const { place, text, isOff } of texts) {
    checkUnit(text, programs, exists, (problem, isCertain) => {
      // checkLimits has a better remedy for what it refuses.
      if (report.findings.some((one) => one.level === "error" && one.place?.path === place?.path)) return;
      if (isCertain && !isOff && !hasExtension) report.error(place, problem);
      else report.warn(place, problem);
    });
  }
  for (const unit of config.systemd.units) {
    if (!exists(unit.name) && unit.mask !== true && unit.enabled !== false)
      report.warn(
        placeOf(unit, "name"),
        `there is no ${unit.name}, so this has no effect: ${remedyForUnit(unit.name)}`,
      );
    const isReplaced = (unit.contents ?? "") !== "" || files.has(`/etc/systemd/system/${unit.name}`);
    if (image.masked?.has(unit.name) && unit.enabled === true && !isReplaced)
      report.warn(
        placeOf(unit, "name"),
        `the image masks ${unit.name}, so enabling it has no effect: remove it, or give it contents`,
      );
  }
  for (const filesystem of config.storage.filesystems) {
    const program = formatCommand(filesystem, "")?.[0];
    // Disks are prepared before any extension is merged.
    if (program !== undefined && !image.programs.has(program))
      report.error(
        placeOf(filesystem, "format"),
        `the image has no ${filesystem.format}: use ext4 or xfs, or an image of your own`,
      );
  }
}

function checkUnit(text: string, programs: Programs, exists: (unit: string) => boolean, onProblem: OnProblem): void {
  for (const { name, value } of optionsOf(text)) {
    if (/^Exec(?:Condition|Start|Stop|Reload)/.test(name))
      checkCommands(value, programs, (problem, isCertain) =>
        onProblem(problem, isCertain && name.startsWith("ExecStart")),
      );
    if (!/^(?:Requires|Requisite|BindsTo)$/.test(name)) continue;
    for (const unit of unfoldValue(value)
      .split(/\s+/)
      .filter((one) => !exists(one)))
      onProblem(`${name}=${unit}: there is no such unit, so this one cannot start: ${remedyForUnit(unit)}`, true);
  }
}

function remedyForUnit(name: string): string {
  if (METADATA.test(name)) return "remove it; EnvironmentFile=/etc/environment has the addresses of the machine";
  return /^(?:docker|containerd|podman)\./.test(name)
    ? "remove it, since rkt needs no daemon"
    : "remove it, or add the unit to this file";
}

function checkCommands(line: string, programs: Programs, onProblem: OnProblem): void {
  try {
    for (const { path, args, ignoreFailure } of parseExec(unfoldValue(line))) {
      const problem = programs.problemOf(path);
      // Another unit may install a program that is called by its name.
      if (problem !== undefined) onProblem(problem, !ignoreFailure && path.includes("/"));
      if (path.endsWith("sh") && /^-\w*c$/.test(args[0] ?? ""))
        for (const one of programs.problemsOfScript(args[1] ?? "")) onProblem(one, false);
    }
  } catch (error) {
    if (!(error instanceof UnitValueError)) throw error;
  }
}

function problemsOfModules(text: string, image: ImageContents): string[] {
  const missing = (text.match(/^[\w-]+(?=\s*$)/gm) ?? []).filter(
    (name) => !image.modules.has(name.replaceAll("-", "_")),
  );
  return missing.map((name) => `the image has no kernel module ${name}: remove it, or use an image of your own`);
}

/** Converts the Quadlet files, and returns their services. A file that rkt would refuse is an error. */
function checkQuadletFiles(files: EmbeddedFiles, report: Report) {
  const all = [...files].filter(([path]) => QUADLET.test(path));
  const known = all.flatMap(([path, { text }]) => (text === undefined ? [] : { path, text }));
  const place = (path: string) => placeOf(files.get(path)?.node ?? {}, "path");
  const { services, warnings, errors } = convertQuadletFiles(known, { isPartial: known.length < all.length });
  for (const { path, message } of errors) report.error(place(path), message);
  for (const { path, message } of warnings) report.warn(place(path), message);
  // The services of the other files have their default names.
  const others = all
    .filter(([path]) => !services.some(({ source }) => source === path))
    .map(([path]) =>
      path
        .replace(/^.*\//, "")
        .replace(/\.(?:container|kube)$/, "")
        .replace(/\.(volume|network|pod|image|build)$/, "-$1"),
    );
  return [
    ...services.map(({ name, text, source }) => ({ name, text, place: place(source) })),
    ...others.map((name) => ({ name: `${name}.service`, text: "", place: undefined })),
  ];
}

/** Returns no options for a text that systemd cannot parse, which the validation of units reports. */
function optionsOf(text: string): readonly UnitOption[] {
  try {
    return parseOptions(text);
  } catch (error) {
    if (error instanceof UnitSyntaxError) return [];
    throw error;
  }
}
