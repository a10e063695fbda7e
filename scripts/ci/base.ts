import { findCommit, git } from "../git.ts";

/** A fresh clone cannot know which of its commits are new. It takes those from this period before the newest one. */
const RECENT_SECONDS = 4 * 60 * 60;

/** Returns the commit after which the changes under test begin. `given` is the argument of `.ci/run`. */
export function findBase(given: string | undefined): string {
  if (given !== undefined) {
    const commit = findCommit(given);
    if (commit !== undefined) return git("merge-base", "HEAD", commit);
    // That happens in the first push of a branch, and after a forced push.
    process.stderr.write(`this clone has no commit ${given}, so the recent commits count as changes\n`);
  }
  const upstream = findCommit("@{upstream}");
  const hasUnpushedCommits = upstream !== undefined && git("rev-list", `${upstream}..HEAD`) !== "";
  if (hasUnpushedCommits) return git("merge-base", "HEAD", upstream);

  const newestSeconds = Number(git("log", "--max-count=1", "--format=%ct"));
  const earlier = git(
    "rev-list",
    "--max-count=1",
    "--first-parent",
    `--min-age=${newestSeconds - RECENT_SECONDS}`,
    "HEAD",
  );
  if (earlier !== "") return earlier;
  return git("rev-list", "--max-count=1", "--first-parent", "--max-parents=0", "HEAD");
}
