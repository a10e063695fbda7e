import { matchesGlob } from "node:path";

/**
 * Returns which of `paths` (absolute in the image) match an exclusion. `/a/**` matches everything below `/a` but not `/a` itself, since tmpfiles and
 * daemons expect the directories of packages. Wildcards also match hidden files.
 */
export function isExcluded(path: string, globs: readonly string[]): boolean {
  return globs.some((glob) => {
    // Most paths differ before the first wildcard, and matchesGlob is slow.
    const start = glob.slice(0, glob.search(/[*?[{(!]|$/));
    if (!path.startsWith(start)) return false;
    return (glob === `${start}**` && start.endsWith("/")) || matchesGlob(path, glob);
  });
}
