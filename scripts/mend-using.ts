import { readFile, writeFile } from "node:fs/promises";
import { resolve } from "node:path";
import type { Plugin } from "esbuild";

/** Matches the end of a block with `using`, as esbuild writes it for a version of Node without that syntax. */
const BLOCK_END =
  /var (_error\d*) ?= ?(_\d*), ?(_hasError\d*) ?= ?(?:true|!0)(;?\s*\}\s*finally ?\{[^{}(]*__callDispose\d*)\((_stack\d*), ?\1, ?\3\)/g;

/**
 * Corrects the code that esbuild 0.28 makes of `using`. It keeps the error of a block in variables of the function, so a loop that has caught
 * one error gets it again in each later turn. The block's stack is new in each turn, and can hold the error instead. The length stays the same,
 * for the source map.
 */
export function mendUsing(code: string): string {
  const mended = code.replace(BLOCK_END, (all, _error, caught, _flag, between, stack) =>
    `${stack}.e=[${caught}]${between}(${stack},${stack}.e?.[0],${stack}.e)`.padEnd(all.length),
  );
  if (/var _error\d* ?=/.test(mended))
    throw new Error("esbuild has changed its code for `using`: adapt or remove scripts/mend-using.ts");
  return mended;
}

/** Applies `mendUsing` to the files of a build with `metafile`. */
export const mendedUsing: Plugin = {
  name: "mended-using",
  setup(bundler) {
    bundler.onEnd(async ({ metafile }) => {
      for (const file of Object.keys(metafile?.outputs ?? {}).filter((name) => name.endsWith("js"))) {
        const path = resolve(bundler.initialOptions.absWorkingDir ?? ".", file);
        await writeFile(path, mendUsing(await readFile(path, "utf8")));
      }
    });
  },
};
