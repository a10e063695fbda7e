import { resolve } from "node:path";
import { readOptional } from "@keelson/host/optional";
import { ImageBuildError } from "./errors.ts";
import { runTool } from "./run-tool.ts";

export interface AptSource {
  readonly uri: string;
  readonly release: string;
  readonly origin: string;
  readonly label: string;
}

const ARCHIVE_URL = /^(https?|file|ftp):\/\/?\S+$/;
const FORMAT = "$(REPO_URI)\t$(RELEASE)\t$(ORIGIN)\t$(LABEL)\t$(COMPONENT)";

/** Parses the output of `apt-get indextargets` in the format above. */
export function parseTargets(text: string): AptSource[] {
  return text.split("\n").flatMap((line) => {
    const [uri, release, origin = "", label = "", component] = line.split("\t");
    return uri && release && component === "main" ? [{ uri, release, origin, label }] : [];
  });
}

/**
 * Finds the Debian archive among the host's sources: Origin and Label are "Debian" (that of security has another label). Before `apt-get update` both
 * are unknown, and a URI that ends in /debian is used.
 */
export function chooseMirror(sources: readonly AptSource[]): string | undefined {
  const known = sources.find((s) => s.origin === "Debian" && s.label === "Debian");
  return (known ?? sources.find((s) => /\/debian\/?$/.test(s.uri)))?.uri;
}

/** Finds Debian's security archive among the host's sources. */
function chooseSecurityMirror(sources: readonly AptSource[]): string | undefined {
  return sources.find((s) => s.label === "Debian-Security" || /\/debian-security\/?$/.test(s.uri))?.uri;
}

/** Options that select Debian's archives. */
export interface MirrorOptions {
  /** URL of Debian's archive. Default: that of the host's apt. */
  readonly mirror?: string | undefined;
  /** URL of Debian's security archive, or `none`. Default: that of the host's apt, else the mirror's URL with `-security` appended. */
  readonly securityMirror?: string | undefined;
  /** Timestamp of a snapshot on both mirrors, such as 20260101T000000Z. */
  readonly snapshot?: string | undefined;
  /** File with the OpenPGP keys that sign both archives. Default: Debian's. */
  readonly keyring?: string | undefined;
}

/** Suites that get their fixes directly, and have no `-updates` and `-security`. */
const ROLLING = ["sid", "unstable"];

/** Returns the sources of apt for a suite with its updates and its security fixes. @throws {ImageBuildError} for missing or invalid URLs */
export function debianSources(
  options: MirrorOptions,
  host: readonly AptSource[],
  { suite, components }: { readonly suite: string; readonly components: readonly string[] },
): string[] {
  const { snapshot, keyring } = options;
  const mirror = mirrorOf(options, host);
  // The host's security archive has no snapshots.
  const ofHost = snapshot === undefined ? chooseSecurityMirror(host) : undefined;
  const security = options.securityMirror ?? ofHost ?? `${mirror.replace(/\/$/, "")}-security`;
  const archives: [url: string, suite: string][] = [[mirror, suite]];
  if (!ROLLING.includes(suite) && security !== "none") {
    archives.push([mirror, `${suite}-updates`], [checkUrl("--security-mirror", security), `${suite}-security`]);
  }
  // The indexes of updates expire after a week.
  const settings = [snapshot && "check-valid-until=no", keyring && `signed-by=${encodeURI(resolve(keyring))}`].filter(
    Boolean,
  );
  const type = settings.length === 0 ? "deb" : `deb [${settings.join(" ")}]`;
  return archives.map(([url, name]) => `${type} ${atSnapshot(url, snapshot)} ${name} ${components.join(" ")}`);
}

/** Returns the sources of the host's apt. */
export async function hostSources(): Promise<AptSource[]> {
  const targets = parseTargets(await runTool(["apt-get", "indextargets", "--format", FORMAT, "Created-By: Packages"]));
  const sources: AptSource[] = [];
  for (const target of targets) {
    // Debian's cloud images name a file with a list of mirrors.
    const [, list] = /^mirror\+file:\/*(\/.*?)\/?$/.exec(target.uri) ?? [];
    const uri = list === undefined ? target.uri : chooseFromList((await readOptional(decodeURI(list))) ?? "");
    if (uri !== undefined && ARCHIVE_URL.test(uri)) sources.push({ ...target, uri });
  }
  return sources;
}

/** Returns the preferred mirror of a list of apt-transport-mirror(1). Mirrors that have only a part of the archive are ignored. */
export function chooseFromList(text: string): string | undefined {
  const mirrors = text.split("\n").flatMap((line) => {
    const [uri = "", ...tags] = line.trim().split(/\s+/);
    if (!ARCHIVE_URL.test(uri) || tags.some((tag) => !tag.startsWith("priority:"))) return [];
    return { uri, priority: Number(tags[0]?.split(":")[1] ?? Number.MAX_SAFE_INTEGER) };
  });
  return mirrors.toSorted((a, b) => a.priority - b.priority)[0]?.uri;
}

/** Returns the mirror for a build: the given one, else that of the host. @throws {ImageBuildError} when there is none */
export async function resolveMirror(options: MirrorOptions): Promise<string> {
  return atSnapshot(mirrorOf(options, await hostSources()), options.snapshot);
}

function mirrorOf(options: MirrorOptions, host: readonly AptSource[]): string {
  const mirror = options.mirror ?? chooseMirror(host);
  if (mirror === undefined) {
    throw new ImageBuildError("this host's apt has no Debian mirror: name one with --mirror URL");
  }
  return checkUrl("--mirror", mirror);
}

function checkUrl(flag: string, url: string): string {
  if (ARCHIVE_URL.test(url)) return url;
  throw new ImageBuildError(`${flag} ${JSON.stringify(url)} is not a URL such as https://HOST/debian`);
}

function atSnapshot(url: string, snapshot: string | undefined): string {
  return snapshot === undefined ? url : `${url.replace(/\/$/, "")}/${checkSnapshot(snapshot)}/`;
}

function checkSnapshot(snapshot: string): string {
  if (!/^\d{8}T\d{6}Z$/.test(snapshot)) {
    throw new ImageBuildError(`--snapshot ${JSON.stringify(snapshot)} is not a time such as 20260101T000000Z`);
  }
  return snapshot;
}

/** Settings of the host's apt that also apply to the build: proxies and date checks. */
const INHERITED = [
  "Acquire::http::Proxy",
  "Acquire::https::Proxy",
  "Acquire::Check-Valid-Until",
  "Acquire::Check-Date",
];

/** Returns these settings as lines of an apt configuration file. */
export async function inheritedAptOptions(): Promise<string[]> {
  const text = await runTool(["apt-config", "dump", "--format", "%f\t%v%n"]);
  return pickOptions(text);
}

/** Selects the settings from the output of `apt-config dump`. */
export function pickOptions(dump: string): string[] {
  return dump.split("\n").flatMap((line) => {
    const [name = "", value = ""] = line.split("\t");
    return INHERITED.includes(name) && value !== "" ? [`${name} ${JSON.stringify(value)};`] : [];
  });
}
