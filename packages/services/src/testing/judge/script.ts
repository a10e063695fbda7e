// The format of a script: one command on each line. docs/internals/testing.md lists the commands.
import { assert } from "@keelson/types";

const VERBS = [
  "cluster",
  "deploy",
  "rollback",
  "scale",
  "stop",
  "start",
  "restart",
  "secret",
  "run",
  "destroy",
  "backup",
  "restore",
  "undo",
  "mark",
  "move",
  "drain",
  "undrain",
  "wait",
  "crash",
  "reboot",
  "lose",
  "disks",
  "offsite",
  "upgrade",
  "disaster",
] as const;
export type Verb = (typeof VERBS)[number];

/** A service in the user's file, such as `web v2 fails host=a.test users=ann,bob`. */
export interface Service {
  readonly name: string;
  readonly version: number;
  /** The values of each key. A key such as `fails` has none. See `KEYS`. */
  readonly keys: Readonly<Partial<Record<Key, readonly string[]>>>;
}

const KEYS = [
  // The process exits at once, or never listens.
  "fails",
  "unready",
  // The name of its image. Default: that of the service.
  "image",
  // The job runs for some minutes.
  "slow",
  // `limit` stands for any setting that changes without a new revision.
  "job",
  "after",
  "replicas",
  "limit",
  "secret",
  // `admin` lists the users of the path /admin, and `from` the admitted addresses.
  "host",
  "users",
  "admin",
  "from",
  "listen",
  "publish",
  // With `declares`, the image declares /data as a volume. `mount` is the mount point of `volume`, by default /data.
  "volume",
  "declares",
  // The image runs PostgreSQL, with its database in /data.
  "postgres",
  "mount",
  "log",
  // `shares` lists further volumes, which other services may mount too. `machine` is a `MachineID=`.
  "shares",
  "machine",
] as const;
export type Key = (typeof KEYS)[number];

export interface Command {
  readonly verb: Verb;
  /** The arguments that are not flags. */
  readonly words: readonly string[];
  /** Such as `--atomic` or `--point=2`. */
  readonly flags: readonly string[];
  /** Empty unless the command is a deploy. */
  readonly file: readonly Service[];
}

const isFlag = (word: string): boolean => word.startsWith("--");
const splitWords = (text: string): string[] => text.split(/\s+/).filter((word) => word !== "");

function parseService(text: string): Service {
  const [name, version, ...pairs] = splitWords(text).filter((word) => !isFlag(word));
  assert(name !== undefined && version !== undefined, `"${text}" begins with a name and a version`);
  assert(/^v\d+$/.test(version), `${version} is a version such as v1`);
  const keys: Partial<Record<Key, string[]>> = {};
  for (const pair of pairs) {
    const [word, values] = pair.split("=");
    const key = KEYS.find((one) => one === word);
    assert(key !== undefined, `${word} is a key of a service`);
    keys[key] = values === undefined ? [] : values.split(",");
  }
  return { name, version: Number(version.slice(1)), keys };
}

export function parseCommand(line: string): Command {
  const [first, ...rest] = splitWords(line);
  const verb = VERBS.find((one) => one === first);
  assert(verb !== undefined, `${first} is a command`);
  const flags = rest.filter(isFlag);
  if (verb === "deploy") return { verb, words: [], flags, file: rest.join(" ").split(";").map(parseService) };
  return { verb, words: rest.filter((word) => !isFlag(word)), flags, file: [] };
}

/** Parses a script or a transcript. It ignores comments, and the output from `----` to the next empty line. */
export function parseScript(text: string): Command[] {
  const lines = text.replaceAll(/^----\n(?:.+(?:\n|$))*/gm, "").split("\n");
  return lines.filter((line) => line.trim() !== "" && !line.startsWith("#")).map(parseCommand);
}

function formatService({ name, version, keys }: Service): string {
  const words = [name, `v${version}`];
  for (const key of KEYS) {
    const values = keys[key];
    if (values !== undefined) words.push(values.length === 0 ? key : `${key}=${values.join()}`);
  }
  return words.join(" ");
}

export function formatCommand({ verb, words, flags, file }: Command): string {
  const head = [verb, ...words, ...flags].join(" ");
  return file.length === 0 ? head : `${head} ${file.map(formatService).join("; ")}`;
}

export const formatScript = (script: readonly Command[]): string => `${script.map(formatCommand).join("\n")}\n`;

export const hasFlag = ({ flags }: Command, name: string): boolean => flags.includes(`--${name}`);

/** Returns the value of a flag such as `--point=2`. */
export function readFlag({ flags }: Command, name: string): string | undefined {
  return flags.find((flag) => flag.startsWith(`--${name}=`))?.slice(name.length + 3);
}

/** Returns an argument that the command must have. */
export function readWord(command: Command, index: number): string {
  const word = command.words[index];
  assert(word !== undefined, `"${formatCommand(command)}" has an argument number ${index + 1}`);
  return word;
}

const UNITS_MS: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/** Returns the milliseconds of a duration such as `5s` or `3d`. */
export function parseDuration(text: string): number {
  const unitMs = UNITS_MS[text.replace(/^\d+/, "")];
  assert(unitMs !== undefined, `${text} is a duration`);
  return Number.parseInt(text, 10) * unitMs;
}
