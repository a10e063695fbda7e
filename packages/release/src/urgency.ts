// Decides whether updates contain security fixes. When that cannot be found out, they count as fixes, so that none is delayed.
import { compareVersions, type LockedPackage } from "@keelson/image-builder/internal";
import * as z from "zod";
import type { NewestPackages } from "./archive.ts";
import { download } from "./download.ts";
import { NODE_MIRROR, type NodeOptions } from "./node.ts";

const NodeIndex = z.array(z.object({ version: z.string(), security: z.boolean() }));

/** Reports whether the update of one of these packages may fix a vulnerability. `store` contains their current versions. */
export async function hasDebianFixes(
  outdated: readonly (readonly [name: string, current: LockedPackage])[],
  newest: NewestPackages,
  store: string,
): Promise<boolean> {
  if (outdated.some(([name]) => newest.isSecurityUpload(name))) return true;
  for (const [name, current] of outdated) {
    // The build reports a package that cannot be downloaded.
    const [fixes] = await Promise.allSettled([newest.listFixes(name, current, store)]);
    if (fixes.status === "rejected" || fixes.value.length > 0) return true;
  }
  return false;
}

/** Reports whether a release of Node after `from`, up to `to`, may be a security release. */
export async function hasNodeFixes(
  from: string,
  to: string,
  { nodeMirror = NODE_MIRROR, signal }: NodeOptions,
): Promise<boolean> {
  if (from === to) return false;
  // The npm registry does not mark security releases.
  if (nodeMirror === "npm") return true;
  try {
    const text = await download(`${nodeMirror.replace(/\/+$/, "")}/index.json`, { signal });
    const between = NodeIndex.parse(JSON.parse(text.toString())).filter(
      ({ version }) => compareVersions(version, from) > 0 && compareVersions(version, to) <= 0,
    );
    return between.some(({ security }) => security) || !between.some(({ version }) => version === to);
  } catch {
    signal.throwIfAborted();
    return true;
  }
}
