import { mkdir, rm } from "node:fs/promises";
import { dirname } from "node:path";
import { replaceFile } from "@keelson/host/files";
import { readOptional } from "@keelson/host/optional";
import { parseJsonObject } from "@keelson/types";
import type { DrainRecord, DrainStore } from "../ports.ts";

/** Stores the open drain in a JSON file. A file that is damaged stands for a drain by all `drainers`, so that their cordons are still removed. */
export function drainFile(path: string, drainers: readonly string[]): DrainStore {
  return {
    load: async () => {
      const text = await readOptional(path);
      if (text === undefined) return undefined;
      const json = parseJsonObject(text);
      const isValid = json !== undefined && Object.values(json).every(isTexts);
      return isValid ? (json as DrainRecord) : Object.fromEntries(drainers.map((name) => [name, []]));
    },
    save: async (record) => {
      // A record that returns after a power cut only repeats the end of the drain.
      if (record === undefined) return await rm(path, { force: true });
      await mkdir(dirname(path), { recursive: true, mode: 0o700 });
      await replaceFile(path, `${JSON.stringify(record)}\n`, { mode: 0o600, temporary: `${path}.new` });
    },
  };
}

function isTexts(value: unknown): boolean {
  return Array.isArray(value) && value.every((item) => typeof item === "string");
}
