// The key file, from which a cluster is recovered, and the file with a location's credentials. People edit and paste both.
import { findLocationProblem, LOCATION_VARIABLES, type Location } from "./location.ts";

export interface KeyFile {
  readonly backupKey: string;
  readonly location?: Location | undefined;
}

const FILE_SETTINGS = [
  ["SSH_KEY", "sshKey"],
  ["KNOWN_HOSTS", "knownHosts"],
  ["CA_CERTIFICATE", "caCertificate"],
] as const;
const SETTINGS = ["BACKUP_KEY", "BACKUP_KEY_CHECKSUM", "LOCATION", ...FILE_SETTINGS.map(([name]) => name)];
const LENGTH_MAX = 300_000;
/** The largest prime below 2^32. The remainder changes with any mistyped digit, and with any two swapped digits. */
const CHECKSUM_MODULUS = 4_294_967_291n;

const INTRODUCTION = `# Keelson backup key. Keep this file secret, and store it outside the cluster.
# Anyone who has it can read all backups. Without it, nobody can.
#
# To recover the cluster, run this on a new server:
#   osctl cluster init --from-backup THIS_FILE
#
# Each directory of the location is a restic repository. This prints its password:
#   printf %s DIRECTORY_NAME | openssl dgst -sha256 -hmac BACKUP_KEY
`;
const NO_LOCATION = `# The cluster had no off-site location when this file was written. To recover it, you also
# need a copy of /var/lib/fleet/backups from one of its servers: add --repository DIRECTORY.
`;

/** Formats `NAME=value` as a line that a shell reads, too. */
export function formatAssignment(name: string, value: string): string {
  return `${name}=${/^[\w@%+=:,./-]+$/.test(value) ? value : `'${value.replaceAll("'", "'\\''")}'`}\n`;
}

export function formatKeyFile({ backupKey, location }: KeyFile): string {
  const head = `${INTRODUCTION}BACKUP_KEY=${backupKey}\nBACKUP_KEY_CHECKSUM=${computeChecksum(backupKey)}\n\n`;
  if (location === undefined) return head + NO_LOCATION;
  return [
    head,
    "# You may edit the rest if the backups have moved or their credentials have changed.\n",
    formatAssignment("LOCATION", location.url),
    ...Object.entries(location.variables).map(([name, value]) => formatAssignment(name, value)),
    ...FILE_SETTINGS.map(([name, field]) => (location[field] ? formatAssignment(name, location[field]) : "")),
  ].join("");
}

/** @throws Error that names the file and the line, but never quotes a value */
export function parseKeyFile(text: string, file: string): KeyFile {
  if (!/BACKUP_KEY\s*=/.test(text))
    throw new Error(
      `${file} is not a backup key file. Use the file that fleetctl backup configure or export-key wrote`,
    );
  const settings = parseSettings(text, file, [...SETTINGS, ...LOCATION_VARIABLES]);
  const read = (name: string) => settings.get(name)?.value;
  const fail = (name: string, problem: string) => new Error(`${file}:${settings.get(name)?.line ?? 1}: ${problem}`);
  const backupKey = read("BACKUP_KEY")?.toLowerCase() ?? "";
  if (!/^[0-9a-f]{64}$/.test(backupKey) || computeChecksum(backupKey) !== read("BACKUP_KEY_CHECKSUM")?.toLowerCase())
    throw fail("BACKUP_KEY", "the backup key does not match its checksum. Compare both lines with the original file");
  const url = read("LOCATION");
  if (url === undefined) return { backupKey };
  const location: Location = { url, variables: pickVariables(settings) };
  for (const [name, field] of FILE_SETTINGS) if (settings.has(name)) location[field] = read(name);
  const problem = findLocationProblem(location);
  if (problem !== undefined) throw fail("LOCATION", problem.replace(/ \(--[a-z-]+\)/, ""));
  return { backupKey, location };
}

/** Parses the file of `--env-file`. An AWS credentials file with one profile works, too. @throws Error */
export function parseLocationVariables(text: string, file: string): Location["variables"] {
  return pickVariables(parseSettings(text, file, LOCATION_VARIABLES));
}

type Settings = Map<string, { readonly value: string; readonly line: number }>;

function pickVariables(settings: Settings): Location["variables"] {
  const variables = [...settings].filter(([name]) => LOCATION_VARIABLES.includes(name));
  return Object.fromEntries(variables.map(([name, { value }]) => [name, value]));
}

function parseSettings(original: string, file: string, names: readonly string[]): Settings {
  if (original.length > LENGTH_MAX) throw new Error(`${file} is too large. Is it the right file?`);
  const text = original
    .split(/\r\n?|\n/)
    .map((line) => `${line.trim()}\n`)
    .join("");
  const entry =
    /(?:[#;].*|\[.*\]|(?:export +)?(\w+)[ \t]*=[ \t]*('(?:[^']|'\\'')*'|"[^"]*"|[^\s'"].*?)?(?:[ \t]+#.*)?)?\n/y;
  const settings: Settings = new Map();
  for (let line = 1; entry.lastIndex < text.length; ) {
    const [whole, given, value = ""] = entry.exec(text) ?? [];
    const [place, name] = [`${file}:${line}`, given?.toUpperCase()];
    if (whole === undefined)
      throw new Error(`${place}: expected NAME=VALUE. Check for a wrapped line or an unclosed quote`);
    if (name !== undefined) {
      // Anything without an underscore may be a piece of a secret in base64.
      const subject = name.includes("_") ? given : "this setting";
      if (!names.includes(name)) throw new Error(`${place}: ${subject} is not supported. Use only ${names.join(", ")}`);
      if (settings.has(name)) throw new Error(`${place}: ${name} is set twice. Remove one of the lines`);
      settings.set(name, { value: unquote(value), line });
    }
    line += whole.split("\n").length - 1;
  }
  return settings;
}

function unquote(value: string): string {
  if (value.startsWith("'")) return value.slice(1, -1).replaceAll("'\\''", "'");
  return value.startsWith('"') ? value.slice(1, -1) : value;
}

function computeChecksum(backupKey: string): string {
  return (BigInt(`0x${backupKey}`) % CHECKSUM_MODULUS).toString(16).padStart(8, "0");
}
