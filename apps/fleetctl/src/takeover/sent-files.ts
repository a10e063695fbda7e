// Docker mounts a file as it is. A deploy sends a copy, gives it to the container's user, and follows its links.
import { quoteShellWord } from "@keelson/types";
import type { Findings } from "./findings.ts";
import { isWritten, listSuccessions } from "./matching.ts";
import { isOfSystem } from "./same-files.ts";
import type { Comparison } from "./situation.ts";

/** Prints the links in the directory $1 that lead nowhere in a container, because they are absolute or leave it. */
const LIST_LINKS = `[ -d "$1" ] && cd -P "$1" || exit 0
find . -type l ! -xtype l -exec sh -c 'for link; do
  case $(readlink "$link") in /*) echo "$link"; continue ;; esac
  case $(realpath "$link")/ in "$PWD"/*) ;; *) echo "$link" ;; esac
done' sh {} +`;

/** Prints a file in $1 that the user $2 with the group $3 cannot read. */
const FIND_PRIVATE = `[ ! -e "$1" ] || find -H "$1" ! -perm -o=r ! -uid "$2" ! '(' -gid "$3" -perm -g=r ')' -print -quit`;

/** Owns no file. It stands for a user or a group whose number is known only inside the image. */
const UNKNOWN_ID = "4294967294";

/** Returns the user's files that Docker mounts, and that deploys send. */
function listSentMounts({ docker, replicas }: Comparison) {
  return listSuccessions(replicas, docker.containers).flatMap(({ container, replica }) =>
    container.mounts.flatMap(({ source, target, isVolume }) => {
      const isSent = replica.mounts.some((one) => one.target === target && one.kind === "sent");
      return source === undefined || isVolume || !isSent || isOfSystem(source) ? [] : { container, source };
    }),
  );
}

/** Refuses a takeover if a container can change a secret or a config, since no such change reaches the copy. */
export function checkWrittenSecrets(comparison: Comparison, findings: Findings): void {
  const { docker, forgetData } = comparison;
  for (const { container, source } of listSentMounts(comparison))
    if (!forgetData.includes(source) && isWritten(source, [...docker.containers, ...docker.others]))
      findings.refuse(
        `a container can write to ${source}, but ${container.service} would keep the copy that a deploy has sent. Mount that file under volumes with :ro instead, and run docker compose up -d. If no container changes it, add --forget-data ${quoteShellWord(source)}`,
      );
}

/** Refuses the way back if Docker's container could not read a file that deploys have sent to its replica. */
export async function checkSentFiles(comparison: Comparison, findings: Findings): Promise<void> {
  const { site, forgetData } = comparison;
  for (const { container, source } of listSentMounts(comparison)) {
    const consent = `${source}:readable`;
    if (forgetData.includes(consent)) continue;
    const { name } = container;
    const flag = `--forget-data ${quoteShellWord(consent)}`;
    const [link] = (await site.docker.run(LIST_LINKS, [source])).split("\n");
    if (link)
      findings.refuse(
        `${name} could not follow the link ${link} in ${source}, which leads out of that mount. Replace it with a copy of its target. If the container does not need it, add ${flag}`,
      );
    const user = container.process.User || "root";
    if (/^(?:0|root)(?::|$)/.test(user)) continue;
    const [, uid = UNKNOWN_ID, gid = UNKNOWN_ID] = /^(\d+)(?::(\d+))?/.exec(user) ?? [];
    const hidden = (await site.docker.run(FIND_PRIVATE, [source, uid, gid])).trim();
    if (hidden)
      findings.refuse(
        `${name} runs as ${user}, who may not be able to read ${hidden} on ${site.docker.name}. Give that file to this user with chown. If the user can already read it, add ${flag}`,
      );
  }
}
