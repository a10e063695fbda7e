import {
  type Alias,
  type Document,
  isAlias,
  isMap,
  isScalar,
  isSeq,
  LineCounter,
  type Node,
  parseAllDocuments,
  type Scalar,
} from "yaml";
import type { Place, Position, Report } from "./report.ts";
import type { ListNode, MapEntry, MapNode, Tree } from "./tree.ts";

/** Maximum number of values, those that aliases repeat included. */
const VALUES_MAX = 200_000;

/**
 * Parses YAML or JSON, which is YAML, into a tree with the place of each value. JSON must be valid as JSON, too.
 *
 * @returns undefined if the text has a syntax error, which is in the report
 */
export function parseTree(text: string, report: Report): Tree | undefined {
  const isJson = /^\s*[{[]/.test(text);
  const lineCounter = new LineCounter();
  // Without a schema every value stays text: its type depends on the field.
  const long = new Map<number, string>();
  const documents = parseAllDocuments(isJson ? withoutLongStrings(text, long) : text, {
    schema: "failsafe",
    lineCounter,
    prettyErrors: false,
    uniqueKeys: !isJson,
  });
  const at = (offset: number): Position => {
    const { line, col } = lineCounter.linePos(offset);
    return { line, column: col };
  };
  const [first, ...others] = "empty" in documents ? [] : documents;
  if (first === undefined) {
    report.error(undefined, "not a config (empty)");
    return undefined;
  }
  for (const { message, pos } of [...first.errors, ...first.warnings]) {
    report.error({ path: "", at: at(pos[0]) }, message);
  }
  if (report.hasErrors) return undefined;
  const ignored = others.find(({ contents }) => contents !== null);
  if (ignored !== undefined) {
    report.warn({ path: "", at: at(ignored.range[0]) }, "only the first document of the file is used");
  }
  return new TreeBuilder(
    first,
    at,
    (node) => long.get(node.range?.[0] ?? -1) ?? scalarText(node, text),
    report,
  ).build();
}

/**
 * Returns JSON with empty strings and blanks in place of embedded files, and adds these to `long` by their offsets. The YAML parser reads a
 * quoted string character by character, which takes forty times its size.
 */
function withoutLongStrings(json: string, long: Map<number, string>): string {
  return json.replace(/(?<=[{,]\s*"source"\s*:\s*)"(data:[^"\\\n]*)"/g, (quoted, content: string, offset: number) => {
    long.set(offset, content);
    return '""'.padEnd(quoted.length);
  });
}

/** Returns the text of a scalar. As in upstream's Butane, a block at the end of a file without a final newline gets none. */
function scalarText(node: Scalar, source: string): string {
  const isCut =
    node.type?.startsWith("BLOCK") === true &&
    node.range?.[1] === source.length &&
    !/\n[ \t]*$/.test(source.slice(-1000));
  return isCut ? String(node.value).replace(/\n$/, "") : String(node.value);
}

class TreeBuilder {
  readonly #document: Document;
  readonly #at: (offset: number) => Position;
  readonly #textOf: (node: Scalar) => string;
  readonly #report: Report;
  readonly #targets = new Map<Alias, Node | null>();
  #values = 0;

  constructor(document: Document, at: (offset: number) => Position, textOf: (node: Scalar) => string, report: Report) {
    this.#textOf = textOf;
    this.#document = document;
    this.#at = at;
    this.#report = report;
  }

  build(): Tree | undefined {
    const { contents } = this.#document;
    const tree = this.#read(contents, { path: "", at: this.#at(contents?.range?.[0] ?? 0) });
    if (this.#values <= VALUES_MAX) return tree;
    this.#report.error(undefined, `more than ${VALUES_MAX} values`);
    return undefined;
  }

  /** @param place where the value stands, or its key if it has no place of its own */
  #read(node: Node | null, place: Place): Tree {
    this.#values++;
    if (node === null || this.#values > VALUES_MAX) return { is: "text", place, text: "", isQuoted: false };
    if (isAlias(node)) return this.#read(this.#target(node), place);
    const own = { path: place.path, at: this.#at(node.range?.[0] ?? 0) };
    if (isMap(node)) return this.#readMap(node.items as readonly { key: Node; value: Node | null }[], own);
    if (isSeq(node)) {
      const items = node.items.map((item, i) =>
        this.#read(item as Node, { path: join(place.path, String(i)), at: own.at }),
      );
      return { is: "list", place: own, items } satisfies ListNode;
    }
    const isPlain = isScalar(node) && node.type === "PLAIN";
    return { is: "text", place: own, text: isScalar(node) ? this.#textOf(node) : "", isQuoted: !isPlain };
  }

  /** Finding the anchor walks through the whole document, so each alias does it once. */
  #target(alias: Alias): Node | null {
    const known = this.#targets.get(alias);
    if (known !== undefined) return known;
    const target = alias.resolve(this.#document) ?? null;
    this.#targets.set(alias, target);
    return target;
  }

  #readMap(items: readonly { readonly key: Node; readonly value: Node | null }[], place: Place): MapNode {
    const entries = new Map<string, MapEntry>();
    const inherited: Tree[] = [];
    for (const { key, value } of items) {
      const name = isScalar(key) ? String(key.value) : "";
      const keyPlace = { path: join(place.path, name), at: this.#at(key.range?.[0] ?? 0) };
      const tree = this.#read(value, keyPlace);
      if (name === "<<") inherited.push(...(tree.is === "list" ? tree.items : [tree]));
      else entries.set(name, { place: keyPlace, value: tree });
    }
    for (const tree of inherited) {
      if (tree.is !== "map") continue;
      for (const [name, entry] of tree.entries) if (!entries.has(name)) entries.set(name, entry);
    }
    return { is: "map", place, entries };
  }
}

const join = (path: string, key: string): string => (path === "" ? key : `${path}.${key}`);
