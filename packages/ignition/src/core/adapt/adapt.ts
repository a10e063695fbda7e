import { decodeDataUrl } from "../data-url.ts";
import { placeOf } from "../decode.ts";
import type { Report } from "../report.ts";
import { type Config, type ConfigFile, type ConfigUnit, FILE, RESOURCE } from "../schema.ts";
import { complete, ORIGIN, type Origin } from "../shape.ts";
import { replaceAbsentUnits } from "./absent-units.ts";
import { containerFile } from "./docker-run.ts";
import { ignoredSettings, networkFiles } from "./network-manager.ts";
import { NetworkError } from "./networkd.ts";
import { updatedSettings, ZincatiError } from "./zincati.ts";

const CONNECTIONS = /^\/etc\/NetworkManager\/system-connections\/([^/]+)$/;
const ZINCATI = /^\/etc\/zincati\/config\.d\/([^/]+\.toml)$/;

const QUADLET = /^\/etc\/containers\/systemd\/.+\.(?:container|pod|kube)$/;

/** Returns content that stands in the configuration, and can therefore be translated; undefined for that of a server. */
export function textOf(
  { contents }: ConfigFile,
  gunzip: (content: Uint8Array) => Uint8Array,
  report: Report,
): string | undefined {
  const { source = "", compression = "" } = contents;
  if (!source.startsWith("data:")) return undefined;
  const content = decodeDataUrl(source);
  try {
    return new TextDecoder().decode(compression === "gzip" ? gunzip(content) : content);
  } catch {
    report.error(placeOf(contents, "compression"), "the content is not compressed with gzip, or incomplete");
    return undefined;
  }
}

/** Returns a file that the configuration implies. */
const newFile = (path: string, text: string, origin: Origin | undefined): ConfigFile =>
  complete(FILE, {
    path,
    mode: 0o644,
    contents: complete(RESOURCE, { source: `data:,${encodeURIComponent(text)}` }),
    [ORIGIN]: origin,
  });

/** Returns a file with this text, in the place of the one that it comes from. */
const fileWith = (path: string, text: string, from: ConfigFile): ConfigFile => ({
  ...newFile(path, text, from[ORIGIN]),
  overwrite: from.overwrite,
});

/**
 * Translates files for programs that Keelson does not have: connections of NetworkManager, settings of Zincati, and services that run `docker run`. The report names each, so that
 * people find their settings again.
 */
export function adaptFiles(config: Config, gunzip: (content: Uint8Array) => Uint8Array, report: Report): Config {
  const files: ConfigFile[] = [];
  const connections = new Map<string, { readonly file: ConfigFile; readonly text: string }>();
  for (const file of config.storage.files) {
    const [, connection] = CONNECTIONS.exec(file.path) ?? [];
    const [, settings] = ZINCATI.exec(file.path) ?? [];
    const text = connection === undefined && settings === undefined ? undefined : textOf(file, gunzip, report);
    if (text === undefined) files.push(file);
    else if (connection !== undefined) connections.set(connection, { file, text });
    else files.push(...adaptZincati(file, `/etc/keelson/update.d/${settings}`, text, report));
  }
  const [first] = connections.values();
  if (first !== undefined) {
    try {
      const translated = networkFiles(new Map([...connections].map(([name, { text }]) => [name, text])));
      files.push(...translated.map(({ name, text }) => fileWith(`/etc/systemd/network/${name}`, text, first.file)));
      for (const { file, text } of connections.values()) {
        const place = placeOf(file, "path");
        report.warn(place, "NetworkManager is not there: the connection becomes files in /etc/systemd/network");
        for (const key of ignoredSettings(text)) report.warn(place, `${key} has no translation, and is ignored`);
      }
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error;
      report.error(placeOf(first.file, "path"), error.message);
    }
  }
  const { units: running, containers } = adaptUnits(config.systemd.units, report);
  files.push(...containers);
  const hasContainers = files.some(({ path }) => QUADLET.test(path));
  const { units, files: implied } = replaceAbsentUnits(running, hasContainers, report);
  files.push(...implied.map(({ path, text, from }) => newFile(path, text, from[ORIGIN])));
  return { ...config, storage: { ...config.storage, files }, systemd: { ...config.systemd, units } };
}

/** Turns services that run `docker run` into files of rkt's containers. */
function adaptUnits(
  units: readonly ConfigUnit[],
  report: Report,
): { readonly units: readonly ConfigUnit[]; readonly containers: readonly ConfigFile[] } {
  const containers: ConfigFile[] = [];
  const others = units.flatMap((unit): readonly ConfigUnit[] => {
    const text =
      unit.name.endsWith(".service") && unit.mask !== true
        ? containerFile(
            unit.contents ?? "",
            unit.enabled === true,
            unit.dropins.map(({ contents = "" }) => contents),
          )
        : undefined;
    if (text === undefined) return [unit];
    const path = `/etc/containers/systemd/${unit.name.replace(/service$/, "container")}`;
    containers.push(newFile(path, text, unit[ORIGIN]));
    report.warn(placeOf(unit, "contents"), `Docker is not there: rkt runs the container, whose file is ${path}`);
    return unit.dropins.length === 0 ? [] : [{ ...unit, contents: undefined, enabled: undefined }];
  });
  return { units: others, containers };
}

function adaptZincati(file: ConfigFile, path: string, text: string, report: Report): readonly ConfigFile[] {
  try {
    const settings = updatedSettings(text);
    report.warn(placeOf(file, "path"), `Zincati is not there: its settings become ${path}`);
    for (const note of settings.notes) report.warn(placeOf(file, "path"), note);
    return [fileWith(path, settings.text, file)];
  } catch (error) {
    report.error(
      placeOf(file, "path"),
      error instanceof ZincatiError ? error.message : `invalid TOML: ${String(error)}`,
    );
    return [file];
  }
}
