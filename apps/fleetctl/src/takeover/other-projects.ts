// Projects move to another server one by one. A directory that they share must stay one directory.
import { posix } from "node:path";
import { overlap } from "@keelson/services/definition";
import { quoteShellWord } from "@keelson/types";
import { isWithin, PROJECT_DIRECTORY } from "@keelson/volumes/copy";
import type { Findings } from "./findings.ts";
import { isOfCluster, listSources, listUsers, type Pair } from "./matching.ts";
import type { TakeoverRecord } from "./record.ts";
import type { Comparison } from "./situation.ts";
import type { Copy } from "./transfer.ts";

/** @param records of the takeovers on this machine */
export function checkOtherProjects(
  { site, docker, forgetData }: Comparison,
  pairs: readonly Pair[],
  records: readonly TakeoverRecord[],
  findings: Findings,
): void {
  if (site.address === undefined) return;
  const ids = new Set(docker.others.map(({ id }) => id));
  const ofSameServer = records.filter(
    ({ address, containers }) => address === site.address || containers.some(({ id }) => ids.has(id)),
  );
  const own = `${PROJECT_DIRECTORY}/${site.project}`;
  const moved = ofSameServer.flatMap(({ copies }) => copies).filter(({ to }) => !isWithin(to, own));
  for (const pair of pairs) {
    const { name, ofKeelson } = pair;
    const consent = `${name}:shared`;
    if (forgetData.includes(consent)) continue;
    const otherwise = `If they may have a copy each, add --forget-data ${quoteShellWord(consent)}`;
    const copy = moved.find((one) => isSeparated(one, pair));
    const [user] = isPrivate(ofKeelson) ? listUsers(docker.others, listSources([pair])) : [];
    if (copy !== undefined)
      findings.refuse(
        `${name} shares its files with another project, whose takeover has moved ${copy.from} to ${copy.to}. Take that project back to Docker, write the same absolute path in both files, and move both. ${otherwise}`,
      );
    else if (user !== undefined)
      findings.refuse(
        `${name} would become a private copy, but ${user.name} of another project mounts it, too. Write the absolute path in the files of both projects. ${otherwise}`,
      );
  }
}

const isPrivate = (path: string): boolean => isWithin(path, PROJECT_DIRECTORY);

/** Reports whether an earlier copy has files of a pair, but at another place than the pair's. Volumes keep their names. */
function isSeparated({ from, to, link = to }: Copy, { ofDocker, realSource = ofDocker, ofKeelson }: Pair): boolean {
  const isVolume = isOfCluster(link) && !isPrivate(link);
  if (isVolume || !overlap(from, realSource)) return false;
  return isPrivate(link) || posix.resolve(link, posix.relative(from, realSource)) !== ofKeelson;
}
