/** Short flags. */
const SHORT = new Set(["-l", "-f", "-o", "-h", "-v", "-p", "-n", "-g", "-u", "-i", "-t", "-it", "-ti"]);

/**
 * Rewrites flags of older scripts: `-no-legend` and `-fields=x` as Go's flag package accepts them, `--l` and `--f` as fleet 1.0 does. Leaves
 * numbers, `-` and everything after `--` unchanged.
 */
export function modernize(argv: readonly string[]): string[] {
  const end = argv.indexOf("--");
  const own = end === -1 ? argv : argv.slice(0, end);
  const rest = end === -1 ? [] : argv.slice(end);
  const modern = own.map((word) => {
    if (/^--[a-z]$/.test(word)) return word.slice(1);
    if (/^-o(?!utput(=|$))/.test(word)) return word; // -ojson
    if (SHORT.has(word.replace(/=.*/s, "")) || !/^-[a-z][a-z-]*(=|$)/.test(word)) return word;
    return `-${word}`;
  });
  return [...modern, ...rest];
}
