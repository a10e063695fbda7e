import type { JsonObject } from "@keelson/types";
import { FormatError } from "./errors.ts";
import { asArray, asCount, asNumber, asObject, asText, optional, parseObject } from "./json.ts";
import { AGENT_LIMITS } from "./limits.ts";

/** Versions are used in file names, keys and URLs: letters, digits and `. _ + ~ -`, at most 64 characters. */
const VERSION = /^[A-Za-z0-9][A-Za-z0-9._+~-]{0,63}$/;
const CHECKSUM = /^[0-9a-f]{64}$/;
const STREAM = /^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/;
/** Maximum number of retired releases in the file. They are not in graphs. */
const RETIRED_MAX = 16_384;
/** The kernel alone has thousands of CVE ids in a year. */
const FIXES_MAX = 100_000;

/** Architecture of a release that names none. */
export const DEFAULT_ARCHITECTURE = "x86_64";

/** A release: a version and its OSTree commit. */
export interface Release {
  readonly version: string;
  /** Checksum of the commit, 64 lower-case hex digits. */
  readonly commit: string;
  /** Time of publication, in seconds since 1970. */
  readonly timestamp: number;
  /** Default {@link DEFAULT_ARCHITECTURE}. */
  readonly architecture?: string;
  /** Additional metadata for the graph. Keys that begin with `org.fedoraproject.coreos.` are reserved for the server. */
  readonly metadata?: Readonly<Record<string, string>>;
  /** CVE ids that it closes since the release before it. */
  readonly fixes?: readonly string[];
  /** CVE ids that it opens again, because it has older packages than an earlier release. */
  readonly reopens?: readonly string[];
}

/** Rollout of a release: the share of machines that may install it, over time. */
export interface Rollout {
  /** Start in seconds since 1970. Default 0. */
  readonly start_epoch?: number;
  /** Share of machines at the start, 0 to 1. Default 0 with a duration, 1 without. */
  readonly start_percentage?: number;
  /** Minutes in which the share grows linearly to 1. Without it the share stays as at the start. */
  readonly duration_minutes?: number;
}

/** How a release is offered as an update. The field names are those of Fedora CoreOS's `updates/<stream>.json`. */
export interface ReleaseUpdate {
  readonly version: string;
  /** Offers the release to machines. Without this and `barrier` the release is known but not offered. */
  readonly rollout?: Rollout;
  /** Older releases must update to this one before they update to a newer one. */
  readonly barrier?: { readonly reason: string };
  /** The barrier of a withdrawn release, until a later release has taken it over. Machines ignore it. */
  readonly former_barrier?: { readonly reason: string };
  /** Machines on this release get no further updates. */
  readonly deadend?: { readonly reason: string };
}

/** A release that is no longer offered. Machines that still run it are updated to a newer one. */
export interface RetiredRelease {
  readonly version: string;
  readonly commit: string;
  /** Default {@link DEFAULT_ARCHITECTURE}. */
  readonly architecture?: string;
  /** Version of the next release that is not retired. Machines update to it or to a newer one. */
  readonly next: string;
  readonly fixes?: readonly string[];
  readonly reopens?: readonly string[];
}

/**
 * Content of `releases/<stream>.json`, which `osctl publish` writes and the update server reads. The order of releases, oldest first,
 * determines which one is newer.
 */
export interface StreamReleases {
  readonly stream: string;
  /** Grows with each change. Machines refuse a lower one than they have seen. Absent before 0.4.0. */
  readonly serial?: number;
  /** Time after which machines report the metadata as stale, in seconds since 1970. Default: never. */
  readonly expires?: number;
  /** CVE ids for which a fix exists that no release of the stream has yet. */
  readonly pending?: readonly string[];
  readonly releases: readonly Release[];
  readonly updates: readonly ReleaseUpdate[];
  /** Oldest first; absent when there are none. */
  readonly retired?: readonly RetiredRelease[];
}

/** Returns the name of a stream's file in the server's `releases/`. @throws FormatError for a name that could escape the directory */
export function releasesFileName(stream: string): string {
  return `${checkStream(stream, "the stream")}.json`;
}

/** Returns the name of the signature file: ed25519 signatures of the release file, one per line in base64. */
export function signatureFileName(stream: string): string {
  return `${releasesFileName(stream)}.sig`;
}

/** Returns a stream without releases. */
export function emptyStream(stream: string): StreamReleases {
  return { stream: checkStream(stream, "the stream"), releases: [], updates: [] };
}

/** Parses and checks the text of `releases/<stream>.json`. @throws FormatError naming the invalid field */
export function parseReleases(text: string): StreamReleases {
  const root = parseObject(text, "release metadata");
  const releases = asArray(root["releases"], "releases", AGENT_LIMITS.nodes).map(parseRelease);
  const updates = asArray(root["updates"], "updates", AGENT_LIMITS.nodes).map(parseUpdate);
  const retired = asArray(root["retired"] ?? [], "retired", RETIRED_MAX).map(parseRetired);
  const parsed = {
    stream: checkStream(root["stream"], "stream"),
    serial: optional(root["serial"], "serial", asCount),
    expires: optional(root["expires"], "expires", asCount),
    pending: optional(root["pending"], "pending", parseFixes),
    releases,
    updates,
    ...(retired.length === 0 ? {} : { retired }),
  };
  checkReleases(parsed);
  return parsed;
}

/** Encodes a stream deterministically, so that it can be signed. */
export function encodeReleases(stream: StreamReleases): string {
  return `${JSON.stringify(parseReleases(JSON.stringify(stream)), null, 2)}\n`;
}

/**
 * Adds the newest release, or changes how a known one is offered. Without `rollout` its rollout stops.
 *
 * @throws FormatError when the version was published with another commit
 */
export function addRelease(stream: StreamReleases, release: Release, update?: ReleaseUpdate): StreamReleases {
  const known = stream.releases.find((r) => isSameVersion(r, release));
  if (known === undefined) checkNewVersion(stream, release);
  else if (known.commit !== release.commit) {
    throw new FormatError(
      `version ${release.version} of stream ${stream.stream} is already published as commit ${known.commit}; choose another version`,
      { version: release.version },
    );
  }
  const releases = known === undefined ? [...stream.releases, release] : stream.releases;
  return passBarriersOn(setUpdate({ ...stream, releases }, update ?? { version: release.version, rollout: {} }));
}

/** Ends the offer of versions. Later versions need the step that a barrier makes, so the next version that is offered becomes the barrier. */
export function withdrawReleases(stream: StreamReleases, versions: readonly string[]): StreamReleases {
  const updates = stream.updates.map((update) =>
    versions.includes(update.version)
      ? { ...update, rollout: undefined, barrier: undefined, former_barrier: update.barrier ?? update.former_barrier }
      : update,
  );
  return passBarriersOn({ ...stream, updates });
}

function passBarriersOn(stream: StreamReleases): StreamReleases {
  const updates = new Map(stream.updates.map((update) => [update.version, update]));
  const isOffered = ({ version }: Release) =>
    (updates.get(version)?.rollout ?? updates.get(version)?.barrier) !== undefined;
  const change = (version: string, changes: Partial<ReleaseUpdate>) =>
    updates.set(version, { ...updates.get(version), ...changes, version });
  for (const { version, former_barrier: barrier } of stream.updates) {
    if (barrier === undefined) continue;
    // Each flavor has its own successor.
    const heirs = stream.releases.flatMap((release, i) => {
      if (release.version !== version) return [];
      const later = ofArchitecture({ ...stream, releases: stream.releases.slice(i + 1) }, architectureOf(release));
      return [later.releases.find(isOffered)?.version];
    });
    for (const heir of heirs) if (heir !== undefined) change(heir, { barrier: updates.get(heir)?.barrier ?? barrier });
    if (!heirs.includes(undefined)) change(version, { former_barrier: undefined });
  }
  return { ...stream, updates: [...updates.values()] };
}

/** Checks that a version can be added to a stream, before it is built. @throws FormatError with a solution */
export function checkNewVersion(stream: StreamReleases, release: Named): void {
  const { version } = release;
  if (stream.releases.some((r) => isSameVersion(r, release))) return;
  if (stream.retired?.some((r) => isSameVersion(r, release)) === true) {
    throw new FormatError(`version ${version} of stream ${stream.stream} is retired; choose another version`, {
      version,
    });
  }
  if (stream.releases.length < AGENT_LIMITS.nodes) return;
  throw new FormatError(
    `stream ${stream.stream} has ${stream.releases.length} releases, and machines cannot read more: retire old ones with osctl retire`,
    { stream: stream.stream },
  );
}

/** Changes how a version is offered as an update. @throws FormatError when the stream has no such release */
export function setUpdate(stream: StreamReleases, update: ReleaseUpdate): StreamReleases {
  const updates = [...stream.updates.filter((u) => u.version !== update.version), update];
  const next = { ...stream, updates };
  checkReleases(next);
  return parseReleases(JSON.stringify(next));
}

/** Returns a version that is valid in file names. @throws FormatError */
export function checkVersion(value: unknown, where: string): string {
  const text = asText(value, where, 64);
  if (VERSION.test(text)) return text;
  throw new FormatError(`${where} is not a version (letters, digits and . _ + ~ -): ${JSON.stringify(text)}`, {
    where,
  });
}

/** Reports whether a text is the checksum of a commit. */
export function isChecksum(text: string): boolean {
  return CHECKSUM.test(text);
}

/** Returns the checksum of a commit. @throws FormatError */
export function checkChecksum(value: unknown, where: string): string {
  const text = asText(value, where, 64);
  if (isChecksum(text)) return text;
  throw new FormatError(`${where} is not 64 lower-case hex digits: ${JSON.stringify(text)}`, { where });
}

function checkStream(value: unknown, where: string): string {
  const text = asText(value, where, 64);
  if (STREAM.test(text)) return text;
  throw new FormatError(`${where} is not a stream's name (letters, digits and . _ -): ${JSON.stringify(text)}`, {
    where,
  });
}

type Named = Pick<Release, "version" | "architecture">;

function isSameVersion(a: Named, b: Named): boolean {
  return a.version === b.version && architectureOf(a) === architectureOf(b);
}

/** Returns the architecture of a release, or the default. */
export function architectureOf({ architecture = DEFAULT_ARCHITECTURE }: Pick<Release, "architecture">): string {
  return architecture;
}

/** Returns a stream with only the releases of one architecture, to be read. */
export function ofArchitecture(stream: StreamReleases, architecture: string): StreamReleases {
  return { ...stream, releases: stream.releases.filter((release) => architectureOf(release) === architecture) };
}

function parseRelease(value: unknown, index: number): Release {
  const where = `releases[${index}]`;
  const o = asObject(value, where);
  const architecture = optional(o["architecture"], `${where}.architecture`, (v, w) => checkStream(v, w));
  const metadata = optional(o["metadata"], `${where}.metadata`, parseMetadata);
  return {
    version: checkVersion(o["version"], `${where}.version`),
    commit: checkChecksum(o["commit"], `${where}.commit`),
    timestamp: asCount(o["timestamp"], `${where}.timestamp`),
    architecture,
    metadata,
    fixes: optional(o["fixes"], `${where}.fixes`, parseFixes),
    reopens: optional(o["reopens"], `${where}.reopens`, parseFixes),
  };
}

function parseRetired(value: unknown, index: number): RetiredRelease {
  const where = `retired[${index}]`;
  const o = asObject(value, where);
  const architecture = optional(o["architecture"], `${where}.architecture`, (v, w) => checkStream(v, w));
  return {
    version: checkVersion(o["version"], `${where}.version`),
    commit: checkChecksum(o["commit"], `${where}.commit`),
    architecture,
    next: checkVersion(o["next"], `${where}.next`),
    fixes: optional(o["fixes"], `${where}.fixes`, parseFixes),
    reopens: optional(o["reopens"], `${where}.reopens`, parseFixes),
  };
}

function parseFixes(value: unknown, where: string): string[] | undefined {
  const ids = asArray(value, where, FIXES_MAX).map((id) => asText(id, where, 32));
  return ids.length === 0 ? undefined : ids;
}

/** Returns metadata with a limited number of entries. @throws FormatError */
export function parseMetadata(value: unknown, where: string): Record<string, string> {
  const entries = Object.entries(asObject(value, where));
  if (entries.length > AGENT_LIMITS.metadataKeys)
    throw new FormatError(`${where} has more than ${AGENT_LIMITS.metadataKeys} keys`, { where });
  return Object.fromEntries(entries.map(([key, text]) => [key, asText(text, `${where}.${key}`)]));
}

function parseUpdate(value: unknown, index: number): ReleaseUpdate {
  const where = `updates[${index}]`;
  const o = asObject(value, where);
  const rollout = optional(o["rollout"], `${where}.rollout`, parseRollout);
  const barrier = optional(o["barrier"], `${where}.barrier`, parseReason);
  const deadend = optional(o["deadend"], `${where}.deadend`, parseReason);
  return {
    version: checkVersion(o["version"], `${where}.version`),
    rollout,
    barrier,
    former_barrier: optional(o["former_barrier"], `${where}.former_barrier`, parseReason),
    deadend,
  };
}

function parseRollout(value: unknown, where: string): Rollout {
  const o: JsonObject = asObject(value, where);
  const start = optional(o["start_epoch"], `${where}.start_epoch`, asCount);
  const share = optional(o["start_percentage"], `${where}.start_percentage`, (v, w) => asNumber(v, w, 0, 1));
  const minutes = optional(o["duration_minutes"], `${where}.duration_minutes`, asCount);
  return {
    start_epoch: start,
    start_percentage: share,
    duration_minutes: minutes,
  };
}

function parseReason(value: unknown, where: string): { reason: string } {
  return { reason: asText(asObject(value, where)["reason"], `${where}.reason`) };
}

function checkReleases({ releases, updates, retired = [] }: StreamReleases): void {
  const versions = new Set<string>();
  const listed = new Set<string>();
  const gone = new Set<string>();
  for (const [i, { version, architecture = DEFAULT_ARCHITECTURE }] of releases.entries()) {
    const key = `${version} ${architecture}`;
    if (listed.has(key)) throw new FormatError(`releases[${i}]: version ${version} occurs twice`, { version });
    listed.add(key);
    versions.add(version);
  }
  for (const [i, { version, next, architecture = DEFAULT_ARCHITECTURE }] of retired.entries()) {
    const key = `${version} ${architecture}`;
    if (!listed.has(`${next} ${architecture}`)) {
      throw new FormatError(`retired[${i}].next: version ${next} is no release`, { version });
    }
    if (gone.has(key) || listed.has(key)) {
      throw new FormatError(`retired[${i}]: version ${version} occurs twice`, { version });
    }
    gone.add(key);
  }
  const updated = new Set<string>();
  for (const [i, { version }] of updates.entries()) {
    if (!versions.has(version)) throw new FormatError(`updates[${i}]: version ${version} is no release`, { version });
    if (updated.has(version)) throw new FormatError(`updates[${i}]: version ${version} occurs twice`, { version });
    updated.add(version);
  }
}
