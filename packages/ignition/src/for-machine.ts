import { gunzipSync } from "node:zlib";
import { adaptFiles, textOf } from "./core/adapt/adapt.ts";
import { placeOf } from "./core/decode.ts";
import { checkAgainstImage } from "./core/image/check.ts";
import type { EmbeddedFiles, ImageContents } from "./core/image/contents.ts";
import { checkLimits } from "./core/limits.ts";
import { mergeConfigs } from "./core/merge-configs.ts";
import { type Finding, Report } from "./core/report.ts";
import { CONFIG, type Config, type ConfigFile, type ConfigUnit, UNIT } from "./core/schema.ts";
import { complete, ORIGIN } from "./core/shape.ts";
import { checkSystemDisk, splitSystemDisk, withoutSystemDisk } from "./core/system-disk.ts";
import { imageContents } from "./image-contents.ts";
import { fetchConfig } from "./stages/files/fetch.ts";
import type { ApplyOptions } from "./stages/files/files.ts";
import { systemConfigs } from "./system-configs.ts";

/** Size above which an embedded file is neither a script nor a setting. */
const TEXT_BYTES_MAX = 1024 * 1024;
const UNIT_FILE = /^\/etc\/systemd\/system\/([^/]+\.(?:service|mount|timer|socket))$/;

/**
 * Returns a configuration as a Keelson machine carries it out: files for programs that it does not have are translated. The report has what was
 * translated as warnings, and what Keelson does not have as errors.
 *
 * @param image default: this machine's if it runs Keelson OS, else that of this version
 */
export function configForMachine(config: Config, report: Report, image: ImageContents = imageContents()): Config {
  const adapted = adaptFiles(withoutSystemDisk(config, report), gunzipSync, report);
  checkLimits(adapted, report);
  // The machine starts without such a unit, so that it is no error.
  const units = new Report();
  checkLimits(complete(CONFIG, { systemd: { units: unitsInFiles(adapted, report) } }), units);
  for (const { place, message } of units.findings) report.warn(place, message);
  checkAgainstImage(adapted, embeddedFiles(adapted), image, report);
  return adapted;
}

/** Returns the files and links of a configuration by their paths, with the texts that it contains itself. */
export function embeddedFiles({ storage }: Config): EmbeddedFiles {
  const gunzip = (content: Uint8Array) => gunzipSync(content, { maxOutputLength: TEXT_BYTES_MAX });
  const read = (file: ConfigFile) =>
    (file.contents.source ?? "").length > TEXT_BYTES_MAX ? undefined : textOf(file, gunzip, new Report());
  return new Map<string, { node: object; text: string | undefined }>([
    ...storage.links.map((node) => [node.path, { node, text: undefined }] as const),
    ...storage.files.map((node) => [node.path, { node, text: read(node) }] as const),
  ]);
}

/** Returns the units that a configuration writes as files. */
function unitsInFiles({ storage }: Config, report: Report): readonly ConfigUnit[] {
  return storage.files.flatMap((file) => {
    const [, name] = UNIT_FILE.exec(file.path) ?? [];
    const contents = name === undefined ? undefined : textOf(file, gunzipSync, report);
    return name === undefined || contents === undefined
      ? []
      : [complete(UNIT, { name, contents, [ORIGIN]: file[ORIGIN] })];
  });
}

/** Returns {@link configForMachine} of a configuration with everything that it refers to and with those of the system, and what it finds. */
export async function wholeConfig(
  config: Config,
  options: Pick<ApplyOptions, "signal" | "log"> & {
    /** The kernel command line, if the configuration is for the machine that this runs on. */
    readonly commandLine?: string;
  },
  parents: readonly Config[] = [],
): Promise<{ readonly config: Config; readonly findings: readonly Finding[] }> {
  const report = new Report();
  const merged = mergeConfigs([...systemConfigs(), ...parents, await fetchConfig(config, options)]);
  if (options.commandLine !== undefined) checkSystemDisk(merged, options.commandLine, report);
  return { config: configForMachine(merged, report), findings: report.findings };
}

/**
 * Reports what the first boot would refuse, as far as that is known without a network. It includes the embedded
 * configurations that this one merges. One that must be downloaded may supply a unit or a program, but cannot lift a limit.
 */
export async function checkBeforeInstalling(config: Config, report: Report): Promise<void> {
  let isComplete = true;
  const known = await fetchConfig(config, { log: () => {}, skipDownload: () => (isComplete = false) });
  if (isComplete) configForMachine(known, report);
  else checkLimits(adaptFiles(withoutSystemDisk(known, report), gunzipSync, report), report);
  const [own, whole] = [splitSystemDisk(config), splitSystemDisk(known)];
  if (whole.source !== undefined && own.source === undefined)
    report.error(
      placeOf(whole.source, undefined),
      "the installer does not look for boot_device in a merged file: move it to the main file",
    );
}
