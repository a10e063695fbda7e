// Reads the rule of a Traefik router, such as Host(`example.com`) && PathPrefix(`/api`).

/** One alternative of a rule. */
export interface Match {
  readonly host?: string;
  readonly prefix?: string;
  /** Whether `prefix` comes from `Path`, which matches no longer paths. */
  readonly isExact?: boolean;
}

const TOKEN = /\s*(?:(\w+)\s*\(((?:\s*(?:`[^`]*`|"[^"]*")\s*,?)*)\s*\)|(&&|\|\||\S))/g;
const ALTERNATIVES_MAX = 200;

class Unsupported extends Error {}

function readMatcher(name: string, list: string): Match[] {
  const values = [...list.matchAll(/`([^`]*)`|"([^"]*)"/g)].map(([, first, second = ""]) => first ?? second);
  if (/^Host(?:Header)?$/i.test(name) && values.every((host) => /^[^\s,/]+$/.test(host)))
    return values.map((host) => ({ host: host.toLowerCase() }));
  if (!/^Path(?:Prefix)?$/i.test(name) || !values.every((path) => /^\/[^\s,{]*$/.test(path))) throw new Unsupported();
  return values.map((path) => ({ prefix: path.replace(/\/$/, ""), isExact: /^Path$/i.test(name) }));
}

function combine(left: readonly Match[], right: readonly Match[]): Match[] {
  if (left.length * right.length > ALTERNATIVES_MAX) throw new Unsupported();
  return left.flatMap((a) =>
    right.map((b) => {
      if (Object.keys(a).some((key) => key in b)) throw new Unsupported();
      return { ...a, ...b };
    }),
  );
}

/** Returns the alternatives of a rule, or undefined if it has more than hosts and paths. */
export function parseRule(rule: string): Match[] | undefined {
  const tokens = [...rule.slice(0, 20_000).matchAll(TOKEN)];
  const take = (operator: string) => tokens[0]?.[3] === operator && tokens.shift() !== undefined;
  const readTerm = (depth: number): Match[] => {
    if (depth < 20 && take("(")) {
      const inner = readAny(depth + 1);
      if (!take(")")) throw new Unsupported();
      return inner;
    }
    const [, name = "", list = ""] = tokens.shift() ?? [];
    return readMatcher(name, list);
  };
  const readAll = (depth: number): Match[] => {
    let matches = readTerm(depth);
    while (take("&&")) matches = combine(matches, readTerm(depth));
    return matches;
  };
  const readAny = (depth: number): Match[] => {
    const matches = readAll(depth);
    while (take("||")) matches.push(...readAll(depth));
    return matches;
  };
  try {
    const matches = readAny(0);
    return tokens.length === 0 && matches.length > 0 ? matches : undefined;
  } catch (error) {
    if (error instanceof Unsupported) return undefined;
    throw error;
  }
}
