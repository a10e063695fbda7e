// Since version 18, PostgreSQL's image keeps its data in /var/lib/postgresql/MAJOR/docker. Many Compose files still mount the old path, often
// with a tag such as `alpine` that has moved on. The image then refuses to start, and the failed deploy would leave two volumes behind.
import { formatPosition } from "@keelson/quadlet/internal";
import type { Definition } from "@keelson/services/definition";
import { splitWords } from "@keelson/unit";
import type { ServiceSpec } from "./spec.ts";

const PARENT = "/var/lib/postgresql";
/** The image's entrypoint, and Keelson's wrapper of it. Neither changes `PGDATA`. */
const KNOWN_ENTRYPOINT = /^(?:\S*\/)?(?:docker-entrypoint|pitr)\.sh$/;
const SHELL = /(?:^|\/)(?:ba)?sh$/;

/** Returns the words of the entrypoint and the command that the file sets. */
function listWords(spec: ServiceSpec): string[] {
  const entrypoint = spec.values("Container", "Entrypoint").at(-1);
  const command = spec.values("Container", "Exec").at(-1);
  const words: string[] = entrypoint === undefined ? [] : JSON.parse(entrypoint.value);
  if (command !== undefined) words.push(...splitWords(command.value).map(({ text }) => text));
  return words;
}

/** Reports whether the image's entrypoint starts the server. Returns undefined behind an unknown entrypoint. */
function startsServer(spec: ServiceSpec): boolean | undefined {
  const words = listWords(spec);
  if (spec.values("Container", "Entrypoint").length > 0) {
    const script = words.find((word) => !SHELL.test(word));
    if (script === undefined || !KNOWN_ENTRYPOINT.test(script)) return undefined;
    words.splice(0, words.indexOf(script) + 1);
  }
  const [program = "postgres"] = words;
  return program === "postgres" || program.startsWith("-");
}

/** Refuses a new database of a Compose file whose volume the image would not use. */
export function checkPostgresMount(spec: ServiceSpec, imageConfig: Definition["imageConfig"]): void {
  const dataDirectory = imageConfig?.dataDirectory;
  if (dataDirectory === undefined || spec.format !== "compose") return;
  const major = /^\/var\/lib\/postgresql\/(\d+)\/docker$/.exec(dataDirectory)?.[1];
  if (major === undefined) return;
  const findMount = (target: string) =>
    spec.values("Container", "Volume").find(({ value }) => value.split(":")[1] === target);
  const mount = findMount(`${PARENT}/data`);
  if (mount === undefined || findMount(PARENT) !== undefined) return;
  const setsDataDirectory = spec.values("Container", "Secret").some(({ value }) => value.endsWith("target=PGDATA"));
  if (setsDataDirectory) return;
  const problem = `PostgreSQL ${major} does not keep its data in ${PARENT}/data`;
  const remedy = `mount the volume at ${PARENT}, or use the tag of the earlier version that wrote your data`;
  const isServer = startsServer(spec);
  if (isServer === true) spec.refuseAt(mount, `${problem}: ${remedy}`);
  // An unknown entrypoint may set PGDATA, or start no server at all.
  if (isServer === undefined)
    spec.risks.push(
      `${formatPosition(mount)}: ${problem}. If the entrypoint starts the server without setting PGDATA, ${remedy}`,
    );
}
