import { isAbsolute, join } from "node:path";
import { similarNames } from "@keelson/cli";
import type { Position } from "@keelson/quadlet/internal";
import { parseGoDuration } from "@keelson/types";
import type { Place, Report } from "./report.ts";

export type Value = string | null | Node[] | Map<string, Node>;

export interface Origin extends Place {
  /** The key of the value, or of its list, for messages. */
  readonly key: string;
  /** Where its relative paths begin. */
  readonly directory: string;
  readonly report: Report;
  /** Such as `!reset`. */
  readonly tag?: string;
  readonly isNumber?: boolean;
  /** Whether a variable was replaced in the text, which may therefore contain a password. */
  readonly hasVariables?: boolean;
}

/** A value of a Compose file with its place. It notes which of its keys were read, so that none is dropped silently. */
export class Node {
  readonly value: Value;
  readonly origin: Origin;
  readonly #asked = new Set<string>();

  constructor(value: Value, origin: Origin) {
    this.value = value;
    this.origin = origin;
  }

  /** Returns another value at the same place. */
  with(value: Value, key = this.origin.key): Node {
    return new Node(value, { ...this.origin, key });
  }

  /** Returns a mapping at the same place. */
  withFields(fields: Readonly<Record<string, string | Node | undefined>>): Node {
    return this.with(
      new Map(
        Object.entries(fields).flatMap(([key, value]) =>
          value === undefined ? [] : [[key, typeof value === "string" ? this.with(value) : value]],
        ),
      ),
    );
  }

  get position(): Position {
    return { file: this.origin.path, line: this.origin.line };
  }

  get text(): string {
    if (typeof this.value === "string") return this.value;
    if (this.value !== null) this.refuse("must be a text; one with a colon and a blank needs quotes");
    return "";
  }

  get isTrue(): boolean {
    if (!/^(?:true|false|yes|no|y|n|on|off)$/i.test(this.text)) this.refuse("must be true or false");
    return /^(?:true|yes|y|on)$/i.test(this.text);
  }

  get durationMs(): number {
    return parseGoDuration(this.text).ms ?? this.refuse("must be a duration such as 30s or 1m30s") ?? 0;
  }

  /** The text as a path of this computer. */
  get filePath(): string {
    return isAbsolute(this.text) ? this.text : join(this.origin.directory, this.text);
  }

  /** The items of a list. A single text is a list of one. */
  get items(): Node[] {
    if (this.value instanceof Map) return this.refuse("must be a list") ?? [];
    return Array.isArray(this.value) ? this.value : this.value === null ? [] : [this];
  }

  get fields(): Map<string, Node> {
    if (this.value instanceof Map) return this.value;
    if (this.value !== null) this.refuse("must be a mapping: check its indentation");
    return new Map();
  }

  /** Returns the value at a path of keys; undefined if it is missing or null. From then on {@link refuseUnread} refuses other keys. */
  get(key: string, ...deeper: readonly string[]): Node | undefined {
    this.#asked.add(key);
    const [found, [next, ...rest]] = [this.fields.get(key), deeper];
    if (found === undefined || found.value === null) return undefined;
    return next === undefined ? found : found.get(next, ...rest);
  }

  /** Like {@link get}, for a look that says nothing about the other keys. */
  peek(key: string): Node | undefined {
    const found = this.value instanceof Map ? this.value.get(key) : undefined;
    return found?.value === null ? undefined : found;
  }

  /** Leaves out some harmless keys. A deploy names those that are present and not false. */
  ignore(keys: string, reason: string): void {
    for (const node of keys.split(" ").map((key) => this.get(key)))
      if (node?.value !== "false") node?.origin.report.omit(node.origin, node.origin.key, reason);
  }

  refuse(text: string): undefined {
    this.origin.report.refuse(this.origin, `${this.origin.key} ${text}`);
  }

  /** Gives advice, which a deploy shows only once. */
  warn(text: string): undefined {
    this.origin.report.warn(this.origin, `${this.origin.key} ${text}`);
  }

  /** Warns that requests which a proxy has served would no longer arrive. */
  warnOfLoss(text: string): undefined {
    this.origin.report.warnOfLoss(this.origin, `${this.origin.key} ${text}`);
  }

  /** Warns in every deploy that the value may let strangers in, or lose data. An edit must be able to end that. */
  warnOfRisk(text: string): undefined {
    this.origin.report.warnOfRisk(this.origin, `${this.origin.key} ${text}`);
  }

  refuseUnread(): void {
    if (Array.isArray(this.value)) for (const item of this.value) item.refuseUnread();
    for (const [key, child] of this.value instanceof Map ? this.value : []) {
      const [similar] = this.#asked.has(key) ? [] : similarNames(key, [...this.#asked]);
      if (this.#asked.size === 0 || this.#asked.has(key)) child.refuseUnread();
      else if (!key.startsWith("x-"))
        child.refuse(
          `is not a known key of ${this.origin.key}: ${similar === undefined ? "check its indentation, or remove it" : `did you mean ${similar}?`}`,
        );
    }
  }

  toJSON(): unknown {
    return this.value instanceof Map ? Object.fromEntries(this.value) : this.value;
  }
}
