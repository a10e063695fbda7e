import type { Place, Report } from "../report.ts";

export type Lookup = (name: string) => string | undefined;

/** Variables that refer to each other can double their length with each line. */
const LENGTH_MAX = 1 << 20;
const DEPTH_MAX = 20;

/** Replaces `$NAME`, `${NAME}` and its forms with `-`, `+` and `?`. Messages do not quote the text, which may be a password. Source: Compose Specification, "Interpolation". */
export function interpolate(text: string, lookup: Lookup, at: Place, report: Report, depth = 0): string {
  const pattern = /\$(?:\$|([A-Za-z_]\w*)|\{)/g;
  let [result, from] = ["", 0];
  for (let found = pattern.exec(text); found !== null; found = pattern.exec(text)) {
    result += text.slice(from, found.index);
    if (found[0] === "${") pattern.lastIndex = closingBrace(text, found.index) + 1;
    from = pattern.lastIndex;
    const [, name = "", colon, operator, rest = ""] =
      /^([A-Za-z_]\w*)(?:(:?)([-+?])(.*))?$/s.exec(found[1] ?? text.slice(found.index + 2, Math.max(0, from - 1))) ??
      [];
    if (found[0] !== "$$" && (name === "" || depth > DEPTH_MAX))
      return (
        report.refuse(at, "${ begins no variable such as ${NAME} or ${NAME:-default}: for a dollar sign write $$") ?? ""
      );
    const value = found[0] === "$$" ? "$" : lookup(name);
    const isSet = value !== undefined && (colon !== ":" || value !== "");
    const other = () => interpolate(rest, lookup, at, report, depth + 1);
    if (operator === "+") result += isSet ? other() : "";
    else if (isSet) result += value;
    else if (operator === "-") result += other();
    else if (operator === "?")
      report.refuse(
        at,
        `the variable ${name} is required${rest === "" ? "" : ` (${rest})`}: set it in .env or in the environment`,
      );
    else report.warn(at, `the variable ${name} is not set, and becomes empty; for a dollar sign write $$`);
    if (result.length > LENGTH_MAX) report.abort(at, "variables make a value longer than 1 MiB");
  }
  return result + text.slice(from);
}

function closingBrace(text: string, from: number): number {
  for (let [i, open] = [from, 0]; i < text.length; i++) {
    if (text[i] === "{") open++;
    else if (text[i] === "}" && --open === 0) return i;
  }
  return -1;
}

const ESCAPES: Readonly<Record<string, string>> = { n: "\n", r: "\r", t: "\t", '"': '"', "\\": "\\", $: "$$" };

/** Parses `.env`, or a file of `env_file`. With `isRaw` values are as they are written. Source: Compose Specification, "Env_file format". */
export function parseDotEnv(
  text: string,
  path: string,
  lookup: Lookup,
  report: Report,
  isRaw = false,
): Map<string, string> {
  const variables = new Map<string, string>();
  const quoted = isRaw
    ? "(?!)()()"
    : String.raw`[ \t]*(?:"((?:[^"\\]|\\[^])*)"|'((?:[^'\\]|\\[^])*)')[ \t]*(?:#[^\n]*)?`;
  const statement = new RegExp(
    String.raw`[ \t]*(?:#[^\n]*|(?:export[ \t]+)?([\w.\[\]-]+)[ \t]*(?:[=:](?:${quoted}|([^\n]*)))?|([^\n]*))(?:\n|$)`,
    "gy",
  );
  let line = 1;
  for (const [whole, name, double, single, plain, invalid] of text.matchAll(statement)) {
    const at = { path, line };
    line += whole.split("\n").length - 1;
    if (invalid) report.refuse(at, "the line is not NAME=VALUE: begin a comment with #");
    if (name === undefined) continue;
    const expand = (value: string) => interpolate(value, (other) => lookup(other) ?? variables.get(other), at, report);
    let value = single?.replaceAll("\\'", "'") ?? plain ?? lookup(name);
    if (double !== undefined)
      value = expand(double.replaceAll(/\\(.)/g, (escape, char: string) => ESCAPES[char] ?? escape));
    else if (plain !== undefined && !isRaw) {
      if (/^\s*["']/.test(plain)) report.refuse(at, `the quotes of ${name} do not enclose its value`);
      value = expand((plain.trimStart().split(" #")[0] ?? "").trimEnd());
    }
    if (value !== undefined) variables.set(name, value);
  }
  return variables;
}
