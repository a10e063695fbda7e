// Projects move to another server one by one. A directory that they share must stay one directory.
import { overlap } from "@keelson/services/definition";
import { quoteShellWord } from "@keelson/types";
import { isWithin, PROJECT_DIRECTORY } from "@keelson/volumes/copy";
import type { Findings } from "./findings.ts";
import { listUsers, type Pair } from "./matching.ts";
import type { TakeoverRecord } from "./record.ts";
import type { Comparison } from "./situation.ts";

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
  const moved = ofSameServer.flatMap(({ copies }) => copies).filter(({ to }) => isPrivate(to) && !isWithin(to, own));
  for (const { name, ofDocker, ofKeelson } of pairs) {
    const consent = `${name}:shared`;
    if (forgetData.includes(consent)) continue;
    const otherwise = `If they may have a copy each, add --forget-data ${quoteShellWord(consent)}`;
    const copy = moved.find(({ from }) => overlap(from, ofDocker));
    const [user] = isPrivate(ofKeelson) ? listUsers(docker.others, [ofDocker]) : [];
    if (copy !== undefined)
      findings.refuse(
        `${name} shares its files with another project, whose takeover has moved ${copy.from} to ${copy.to}. Take that project back to Docker, write the absolute path in both files, and move both. ${otherwise}`,
      );
    else if (user !== undefined)
      findings.refuse(
        `${name} would become a private copy, but ${user.name} of another project mounts it, too. Write the absolute path in the files of both projects. ${otherwise}`,
      );
  }
}

const isPrivate = (path: string): boolean => isWithin(path, PROJECT_DIRECTORY);
