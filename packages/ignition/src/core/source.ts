import { parseTree } from "./parse.ts";
import type { Report } from "./report.ts";
import { type Tree, textAt } from "./tree.ts";

/** How a configuration is written, and which fields it may have. */
export interface Dialect {
  /** `ignition`, or the variant of Butane. */
  readonly variant: string;
  /** Minor version of Ignition's specification 3 that the configuration is, or is translated to. */
  readonly minor: number;
  /** Whether it may have `boot_device`. */
  readonly hasBootDevice: boolean;
  /** Whether it is JSON, whose values have types. */
  readonly isJson: boolean;
}

export interface Source {
  readonly dialect: Dialect;
  readonly tree: Tree;
}

/** The latest minor version of Ignition's specification 3. */
export const LATEST_MINOR = 6;

/** Variants of Butane: the minor version of Ignition's specification for each of their own, from 1.0 on. */
const VARIANTS: Readonly<Record<string, readonly number[]>> = {
  fcos: [0, 1, 2, 2, 3, 4, 5, 6],
  flatcar: [3, 4],
  keelson: [6],
};
const FIRST_WITH_BOOT_DEVICE = 3;

/** Reads the text of a configuration up to its variant and version. Returns undefined if that is not possible; the report says why. */
export function readSource(text: string, report: Report): Source | undefined {
  const foreign = foreignFormat(text);
  if (foreign !== undefined) {
    report.error({ path: "", at: { line: 1, column: 1 } }, foreign);
    return undefined;
  }
  const tree = parseTree(text, report);
  if (tree === undefined) return undefined;
  const variant = textAt(tree, "variant");
  const isJson = text.trimStart().startsWith("{") && variant === undefined;
  if (isJson && !isValidJson(text, report)) return undefined;
  const found = variant === undefined ? ignitionDialect(tree) : butaneDialect(variant, textAt(tree, "version"));
  if (typeof found !== "string") return { tree, dialect: { ...found, isJson } };
  const versioned = variant === undefined ? child(tree, "ignition") : tree;
  report.error((child(versioned, "version") ?? versioned ?? tree).place, found);
  return undefined;
}

const child = (tree: Tree | undefined, name: string): Tree | undefined =>
  tree?.is === "map" ? tree.entries.get(name)?.value : undefined;

/** Returns what to do with a file that is made for another program. */
function foreignFormat(text: string): string | undefined {
  if (text.trimStart() === "") return "not a config (empty)";
  if (/^#cloud-config\b/.test(text)) {
    return "this is a file for cloud-init; write users, files and units as Butane, whose variant is fcos, flatcar or keelson";
  }
  return text.startsWith("#!") ? "this is a script; put it into a file and start it by a unit" : undefined;
}

type Found = Omit<Dialect, "isJson"> | string;

function ignitionDialect(tree: Tree): Found {
  const version = textAt(tree, "ignition", "version");
  if (version === undefined) {
    return child(tree, "ignition") === undefined
      ? "error parsing variant; must be specified (such as variant: fcos)"
      : "invalid config version (couldn't parse)";
  }
  const [, major, minor = "", rest] = /^(\d+)\.(\d+)\.(\d+.*)$/.exec(version) ?? [];
  if (major === undefined) return "invalid config version (couldn't parse)";
  if (major === "2" || major === "1") {
    return `unsupported config version ${version}: convert it to 3.x with ignition-converter, or write it as Butane`;
  }
  if (major !== "3" || rest !== "0" || Number(minor) > LATEST_MINOR) {
    return `unsupported config version ${version}: the versions are 3.0.0 to 3.${LATEST_MINOR}.0`;
  }
  return { variant: "ignition", minor: Number(minor), hasBootDevice: false };
}

function butaneDialect(variant: string, version: string | undefined): Found {
  const minors = Object.hasOwn(VARIANTS, variant) ? VARIANTS[variant] : undefined;
  if (minors === undefined) {
    return `no translator exists for variant ${variant}: the variants are ${Object.keys(VARIANTS).join(", ")}`;
  }
  const [, own] = /^1\.(\d+)(?:\.0)?$/.exec(version ?? "") ?? [];
  const minor = own === undefined ? undefined : minors[Number(own)];
  if (minor === undefined) {
    const versions = minors.map((_, i) => `1.${i}.0`).join(", ");
    return version === undefined
      ? `error parsing version; must be a valid semver: the versions of ${variant} are ${versions}`
      : `no translator exists for variant ${variant} with version ${version}: the versions are ${versions}`;
  }
  const hasBootDevice = variant === "keelson" || (variant === "fcos" && Number(own) >= FIRST_WITH_BOOT_DEVICE);
  return { variant, minor, hasBootDevice };
}

/** YAML allows more than JSON, such as a comma after the last item, which other readers of the file refuse. */
function isValidJson(text: string, report: Report): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch (error) {
    const message = error instanceof Error ? error.message : "";
    const [, why = message, line = "1", column = "1"] =
      /^(.*) in JSON at position \d+(?: \(line (\d+) column (\d+)\))?/s.exec(message) ?? [];
    report.error({ path: "", at: { line: Number(line), column: Number(column) } }, `invalid JSON: ${why}`);
    return false;
  }
}
