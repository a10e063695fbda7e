/** Returns words as arguments of a shell command. None of them may contain an apostrophe. */
export const quote = (...words: readonly string[]): string => words.map((word) => `'${word}'`).join(" ");

/** Returns a command that writes a file, or appends to it. */
export function formatWrite(path: string, text: string, redirection: ">" | ">>" = ">"): string {
  return `cat ${redirection}${quote(path)} <<'EOF'\n${text}\nEOF`;
}
