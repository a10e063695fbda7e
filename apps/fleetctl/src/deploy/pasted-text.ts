// Text from a web page or a chat can bring along characters that are hard to see, and that cause baffling errors.

const NO_BREAK_SPACE = /[\u00a0\u2007\u202f]/;
/** In the indentation, after the dash of a list or around a key. Elsewhere it may well be a part of a value. */
const MISPLACED_SPACE = /^[ \t-]*(?:[\w.-]+ *[:=]? *)?[\u00a0\u2007\u202f]/;
const FENCE = /^(?:```|~~~)/;
/** The start of a line of an error, such as `compose.yaml:3: ` or `web.container: `. */
const PLACE = /^(\S.*?)(?::(\d+)|(?<=\.(?:ya?ml|container|service))): /gm;

/** Adds a line to the message of a failed deploy for each such cause in the files that it names. */
export async function explainPastedText(
  message: string,
  readFile: (path: string) => Promise<string | undefined>,
): Promise<string> {
  const lines = [message];
  for (const [path, places] of Map.groupBy(message.matchAll(PLACE), ([, name]) => String(name))) {
    // The start of a line need not be the name of a file.
    const text = await readFile(path).catch(() => undefined);
    if (text === undefined) continue;
    const blamed = places.map(([, , line]) => Number(line));
    lines.push(...listCauses(path, text, blamed));
  }
  return lines.join("\n");
}

/** The lines are not quoted, because they may contain a password. */
function listCauses(path: string, text: string, blamed: readonly number[]): string[] {
  const lines = text.split("\n");
  const causes: string[] = [];
  const fence = lines.findIndex((line) => FENCE.test(line));
  if (fence !== -1)
    causes.push(`${path}:${fence + 1}: this line is the fence of a Markdown code block: remove all such lines`);
  const space = lines.findIndex((line, i) => (blamed.includes(i + 1) ? NO_BREAK_SPACE : MISPLACED_SPACE).test(line));
  if (space !== -1)
    causes.push(
      `${path}:${space + 1}: this line has a no-break space, which only looks like a space: replace all of them with ordinary ones`,
    );
  return causes;
}
