/** Compares versions of Debian packages by deb-version(7). The result is negative if `a` is older. */
export function compareVersions(a: string, b: string): number {
  const [left, right] = [partsOf(a), partsOf(b)];
  return left.map((part, i) => compareLists(weightsOf(part), weightsOf(right[i] ?? ""))).find(Boolean) ?? 0;
}

/** Returns epoch, upstream version and revision. */
export function partsOf(version: string): [string, string, string] {
  const [, epoch = "", upstream = "", revision = ""] = /^(?:(\d+):)?(.*?)(?:-([^-]*))?$/.exec(version) ?? [];
  return [epoch, upstream, revision];
}

/** Text and numbers alternate. In a text, `~` comes before its end, and letters before other characters. */
function weightsOf(part: string): number[] {
  const weightOf = (character: string) =>
    character === "~" ? -1 : character.charCodeAt(0) + (/[a-z]/i.test(character) ? 0 : 256);
  return [...part.matchAll(/(\D*)(\d*)/g)].flatMap(([, text = "", digits]) => [
    ...text.split("").map(weightOf),
    0,
    Number(digits),
  ]);
}

function compareLists(a: readonly number[], b: readonly number[]): number {
  return Array.from({ length: Math.max(a.length, b.length) }, (_, i) => (a[i] ?? 0) - (b[i] ?? 0)).find(Boolean) ?? 0;
}
