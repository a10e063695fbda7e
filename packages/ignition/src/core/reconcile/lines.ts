/** Texts with more lines than this, after what they have in common, are not compared. */
const LINES_MAX = 200;

/** Returns the lines that differ, those of the old text with `- ` and those of the new one with `+ `; undefined if there are too many. */
export function changedLines(before: string, after: string): readonly string[] | undefined {
  const [old, now] = [linesOf(before), linesOf(after)];
  let start = 0;
  while (start < old.length && start < now.length && old[start] === now[start]) start++;
  let end = 0;
  while (end < Math.min(old.length, now.length) - start && old.at(-1 - end) === now.at(-1 - end)) end++;
  const [a, b] = [old.slice(start, old.length - end), now.slice(start, now.length - end)];
  return a.length + b.length > LINES_MAX ? undefined : compare(a, b);
}

/** A last line without a line end is another line, as in diff(1). */
const linesOf = (text: string): readonly string[] =>
  text === ""
    ? []
    : text
        .replace(/\n$/, "")
        .split("\n")
        .concat(text.endsWith("\n") ? [] : ["\\ No newline at end of file"]);

function compare(a: readonly string[], b: readonly string[]): readonly string[] {
  // common[i][j] is the length of the longest common subsequence of a from i on and b from j on.
  const common = Array.from({ length: a.length + 1 }, () => new Uint16Array(b.length + 1));
  const at = (i: number, j: number): number => common[i]?.[j] ?? 0;
  for (let i = a.length - 1; i >= 0; i--) {
    const row = common[i] ?? new Uint16Array();
    for (let j = b.length - 1; j >= 0; j--)
      row[j] = a[i] === b[j] ? at(i + 1, j + 1) + 1 : Math.max(at(i + 1, j), at(i, j + 1));
  }
  const result: string[] = [];
  for (let i = 0, j = 0; i < a.length || j < b.length; ) {
    if (i < a.length && j < b.length && a[i] === b[j]) {
      i++;
      j++;
    } else if (j === b.length || (i < a.length && at(i + 1, j) >= at(i, j + 1))) result.push(`- ${a[i++]}`);
    else result.push(`+ ${b[j++]}`);
  }
  return result;
}
