// A transcript is a `console` block of the manual: lines that begin with `$ ` are commands, and the others are their output.

export interface Exchange {
  readonly command: string;
  readonly output: string;
}

/** What differs from run to run, and its replacement. */
const VARYING: readonly (readonly [RegExp, string])[] = [
  [/^ +\w{3} +\d+ [\d:]{8} /g, ""],
  [/\S+…/g, "0"],
  [/\b[0-9a-f]{8,}\b/g, "0"],
  [/\b\d+\.\d+\.\d+[~+-]\S+/g, "0"],
  [/\d+(?:[.,:-]\d+)*/g, "0"],
  [/(?:0 ?(?:ms|s|min|m|h|d|seconds?|minutes?|hours?|days?|[kKMGT]i?B?|B)(?![a-z]) ?)+/g, "0 "],
  [/\s+/g, " "],
];

export function parseTranscript(block: string): Exchange[] {
  return block
    .split(/^\$ /m)
    .slice(1)
    .map((part) => {
      const [command = "", ...lines] = part.trimEnd().split("\n");
      return { command, output: lines.join("\n") };
    });
}

export function formatTranscript(exchanges: readonly Exchange[]): string {
  return exchanges.map(({ command, output }) => `${`$ ${command}\n${output}`.trimEnd()}\n`).join("");
}

/** Returns the distinct lines of an output in alphabetical order, without numbers, ids and alignment. Two runs of a command have the same shape. */
export function describeShape(output: string): string[] {
  const simplify = (line: string) => VARYING.reduce((text, [part, by]) => text.replaceAll(part, by), line).trim();
  // Whether a command prints these lines depends on the speed of the host.
  const lines = output
    .split("\n")
    .filter((line) => !/ systemd\[1\]: | is not ready: |: uploading |: copying to | waiting: /.test(line));
  return [...new Set(lines.map(simplify))].sort();
}
