import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { decode } from "@jridgewell/sourcemap-codec";
import type { Positions } from "../packages/cli/src/clone/source-positions.ts";

/**
 * Returns the first position of each line in a source map (version 3).
 *
 * @param directory the one that the map's paths are relative to
 * @param added number of lines that will be inserted before the mapped ones
 */
export function positionsOf(map: string, directory: string, added: number): Positions {
  const { sources, mappings } = JSON.parse(map) as { sources: string[]; mappings: string };
  const groups: number[] = [];
  for (const [i, segments] of decode(mappings).entries()) {
    const [, source, sourceLine] = segments[0] ?? [];
    if (source === undefined || sourceLine === undefined) continue;
    const at = i + 1 + added;
    const [first = 0, lastSource = -1, lastLine = 0] = groups.slice(-3);
    if (source !== lastSource || sourceLine + 1 - lastLine !== at - first) groups.push(at, source, sourceLine + 1);
  }
  return {
    sources: sources.map((path) => pathToFileURL(resolve(directory, path)).href),
    groups: Buffer.from(Uint32Array.from(groups).buffer).toString("base64"),
  };
}
