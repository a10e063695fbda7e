import { mkdtempDisposable, readFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { ignoreMissing } from "@keelson/host/optional";
import type { Repo } from "@keelson/ostree";
import { buildInfoOf } from "./build-info.ts";
import { readControl, sourceOf } from "./control.ts";
import { compareVersions } from "./debian-version.ts";
import { findDeb, lockOf } from "./debs.ts";
import { byStableName, isKernel, type LockedPackage } from "./lock.ts";
import { versionOf } from "./read-commit.ts";
import { runTool } from "./run-tool.ts";

/** A package whose version differs. A new one has no `from`, and a removed one no `to`. */
export interface PackageNote {
  readonly name: string;
  readonly from?: string;
  readonly to?: string;
  /** CVE ids in the entries of its changelog between the two versions. */
  readonly fixes: readonly string[];
}

/** Content of `releases/notes/VERSION.json`. */
export interface ReleaseNotes {
  readonly version: string | undefined;
  readonly previous: string | undefined;
  /** CVE ids of all packages. */
  readonly fixes: readonly string[];
  readonly packages: readonly PackageNote[];
  readonly node?: { readonly from: string | undefined; readonly to: string; readonly url: string };
}

/** A commit, and the repository that has it. */
export type Located = readonly [repo: Repo, commit: string];

/** Compares the packages of two versions. `stores` are directories with their .deb files, which have the changelogs. */
export async function makeNotes(
  before: Located | undefined,
  after: Located,
  stores: readonly string[],
): Promise<ReleaseNotes> {
  const version = await versionOf(...after);
  if (before === undefined) return { version, previous: undefined, fixes: [], packages: [] };
  const [old, now] = [byStableName(await lockOf(...before)), byStableName(await lockOf(...after))];
  const [oldInfo, info] = [await buildInfoOf(...before), await buildInfoOf(...after)];
  const packages: PackageNote[] = [];
  for (const name of [...new Set([...old.keys(), ...now.keys()])].toSorted()) {
    const [from, to] = [old.get(name), now.get(name)];
    if (from?.version === to?.version || info?.drop.includes(name)) continue;
    packages.push({
      name,
      from: from?.version,
      to: to?.version,
      fixes: from && to ? await fixesBetween(from, to, stores) : [],
    });
  }
  const node =
    info === undefined || info.node === oldInfo?.node
      ? undefined
      : { from: oldInfo?.node, to: info.node, url: `https://nodejs.org/en/blog/release/${info.node}` };
  const fixes = [...new Set(packages.flatMap((each) => each.fixes))].toSorted();
  return { version, previous: await versionOf(...before), fixes, packages, node };
}

/** Returns the CVE ids that one version of a package closes since another. `stores` must contain the newer .deb file. */
export async function fixesBetween(
  from: LockedPackage,
  to: LockedPackage,
  stores: readonly string[],
): Promise<string[]> {
  const [old, now] = [findDeb(stores, from), findDeb(stores, to)];
  if (now === undefined) return [];
  const { Package: name = "" } = await readControl(now);
  // A changelog has the versions of the source. That of a signed kernel goes on with those of the unsigned one.
  const since = old === undefined || isKernel(name) ? from.version : sourceOf(await readControl(old)).version;
  return fixesSince(await readChangelog(now, name), since);
}

/** Returns nothing for a package whose documents are a link to those of another one of its source. */
async function readChangelog(deb: string, name: string): Promise<string> {
  await using work = await mkdtempDisposable(join(tmpdir(), "keelson-changelog-"));
  await runTool(["dpkg-deb", "--extract", deb, work.path]);
  const read = (file: string) => readFile(join(work.path, "usr/share/doc", name, file)).catch(ignoreMissing);
  const packed = (await read("changelog.Debian.gz")) ?? (await read("changelog.gz"));
  return packed === undefined ? "" : gunzipSync(packed).toString();
}

/** Returns the CVE ids in the entries of a deb-changelog(5) that are newer than a version. */
export function fixesSince(changelog: string, version: string): string[] {
  const known = changelog
    .matchAll(/^\S+ \(([^)\s]+)\) .*;/gm)
    .find(([, own = ""]) => compareVersions(own, version) <= 0);
  // An id can be wrapped at its hyphens.
  const ids = changelog.slice(0, known?.index).matchAll(/(?<![a-z])CVE-\s*(\d{4})-\s*(\d{4,19})/gi);
  return [...new Set(ids.map(([, year, number]) => `CVE-${year}-${number}`))].toSorted();
}

/** Describes notes, with a line for each package. */
export function describeNotes({ packages, node }: ReleaseNotes): string[] {
  return [
    ...packages.map(
      ({ name, from = "none", to = "none", fixes }) =>
        `package ${name}: ${from} -> ${to}${fixes.length === 0 ? "" : `, closes ${fixes.join(" ")}`}`,
    ),
    ...(node === undefined ? [] : [`Node: ${node.from ?? "?"} -> ${node.to}, see ${node.url}`]),
  ];
}
