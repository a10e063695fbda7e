// A link in an image can make two mounts meet. Docker and rkt mount them in different orders, so another one may end up on top.
import { isWithin } from "@keelson/volumes/copy";
import type { Computer } from "./computer.ts";
import type { Findings } from "./findings.ts";
import type { DockerContainer } from "./inventory.ts";

/** Prints each further argument without links, as a process whose root is $1 would resolve it. */
const RESOLVE = `root=$1; shift
for rest; do
  real= links=0
  while [ -n "$rest" ]; do
    rest=\${rest#/}; part=\${rest%%/*}; rest=\${rest#"$part"}
    if [ -z "$part" ] || [ "$part" = . ]; then continue
    elif [ "$part" = .. ]; then real=\${real%/*}
    elif [ -h "$root$real/$part" ] && [ $links -lt 40 ]; then
      link=$(readlink "$root$real/$part"); links=$((links + 1)); rest=/$link$rest
      case $link in /*) real= ;; esac
    else real=$real/$part; fi
  done
  printf '%s\\0' "\${real:-/}"
done`;

const countParts = (path: string): number => path.split("/").length;

/** Reports whether both Docker, which goes by depth, and rkt, which goes by name, mount one target before another. */
const comesFirst = (first: string, second: string): boolean => countParts(first) < countParts(second) && first < second;

/** @param root the container's root, as Docker's computer sees it */
export async function checkLinkedTargets(
  docker: Computer,
  { name, mounts }: DockerContainer,
  root: string,
  findings: Findings,
): Promise<void> {
  if (mounts.length < 2) return;
  const output = await docker.run(RESOLVE, [root, ...mounts.map(({ target }) => target)]);
  const points = output.split("\0");
  const resolved = mounts.map(({ source, target }, i) => ({ source, target, point: points[i] ?? target }));
  for (const outer of resolved)
    for (const inner of resolved) {
      if (inner === outer || !isWithin(inner.point, outer.point)) continue;
      const isHarmless =
        inner.point === outer.point ? inner.source === outer.source : comesFirst(outer.target, inner.target);
      if (isHarmless) continue;
      const targets = [outer.target, inner.target].toSorted().join(" and ");
      findings.refuse(
        `a link makes the mounts at ${targets} of ${name} meet in ${inner.point}, and the wrong one might hide the other. Save the files there. Then write the paths without links, or mount your volume at the path that the image declares, and run docker compose up -d`,
      );
    }
}
