/** Short flags, and the combinations of them that users of Docker type. */
const SHORT = /^-(?:[a-z]|it|ti|ft|tf|aq|qa)(?:=|$)/;

/**
 * Rewrites flags of older scripts: `-no-legend` and `-fields=x` as Go's flag package accepts them, `--l` and `--f` as fleet 1.0 does. Leaves
 * numbers, `-` and everything after `--` unchanged.
 */
export function modernize(given: readonly string[]): string[] {
  const argv = withCommandMarked(given);
  const end = argv.indexOf("--");
  const own = end === -1 ? argv : argv.slice(0, end);
  const rest = end === -1 ? [] : argv.slice(end);
  const modern = own.map((word) => {
    if (/^--[a-z]$/.test(word)) return word.slice(1);
    if (/^-o(?!utput(=|$))/.test(word)) return word; // -ojson
    if (SHORT.test(word) || !/^-[a-z][a-z-]*(=|$)/.test(word)) return word;
    return `-${word}`;
  });
  return [...modern, ...rest];
}

/** Puts `--` before the command of `exec` or `backup exec`, as in `exec web ls -l`, whose flags are not ours. */
function withCommandMarked(argv: readonly string[]): readonly string[] {
  const isValue = (i: number) =>
    /^--?(?:u|user|machine|at|id|wait|endpoint|request-timeout|\w+-file)$/.test(argv[i - 1] ?? "");
  const words = [...argv.keys()].filter((i) => !argv[i]?.startsWith("-") && !isValue(i));
  const [verb = 0, , command] = argv[words[0] ?? 0] === "backup" ? words.slice(1) : words;
  return argv[verb] !== "exec" || command === undefined || argv.slice(0, command).includes("--")
    ? argv
    : argv.toSpliced(command, 0, "--");
}
