import { readFile, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { ifMissing } from "@keelson/host/optional";
import * as z from "zod";
import { asStoreError, isOwnerAlive, scratchName } from "./files.ts";
import type { StoreLayout } from "./layout.ts";

/**
 * Files that a running pull needs before its image is recorded. Claims are not fsynced, since they end with their process.
 *
 * Claims and {@link sweep} need no lock. A pull claims a file and then checks that it exists. A sweep moves a file away and then reads the
 * claims. So either the sweep sees the claim and moves the file back, or the pull sees that the file is missing.
 *
 * A file that is moved back was missing for a moment. A claim therefore waits for the sweeps that may not have seen it, so that an image is complete
 * from the moment at which it is recorded.
 */
export class Claim implements AsyncDisposable {
  readonly #layout: StoreLayout;
  readonly #path: string;
  readonly #names = new Set<string>();

  constructor(layout: StoreLayout) {
    this.#layout = layout;
    this.#path = join(layout.directory("claims"), scratchName("claim"));
  }

  /** Claims files by name. A sweep that runs already may remove them before this resolves, but not afterwards. */
  async add(names: Iterable<string>): Promise<void> {
    for (const name of names) this.#names.add(name);
    const temporary = join(this.#layout.directory("tmp"), scratchName("claim"));
    try {
      await writeFile(temporary, JSON.stringify([...this.#names]), { flag: "wx" });
      await rename(temporary, this.#path);
    } catch (error) {
      await rm(temporary, { force: true });
      throw asStoreError(error);
    }
    await sweepsEnded(this.#layout);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await rm(this.#path, { force: true });
  }
}

/** Kind of the scratch file that exists while a sweep runs. */
export const SWEEP = "sweep";

/** Waits for the end of the sweeps that run now. */
async function sweepsEnded(layout: StoreLayout): Promise<void> {
  const running = (names: readonly string[]) =>
    names.filter((name) => name.startsWith(`${SWEEP}.`) && isOwnerAlive(name));
  for (let left = running(await layout.list("tmp")); left.length > 0; ) {
    await sleep(5);
    const names = new Set(running(await layout.list("tmp")));
    left = left.filter((name) => names.has(name));
  }
}

/** Returns the names that running pulls have claimed, and removes claims of dead processes. */
export async function readClaims(layout: StoreLayout): Promise<Set<string>> {
  const result = new Set<string>();
  for (const name of await layout.list("claims")) {
    const path = join(layout.directory("claims"), name);
    if (!isOwnerAlive(name)) {
      await rm(path, { force: true });
      continue;
    }
    const text = await readFile(path, "utf8").catch(ifMissing("[]")); // it has just ended
    for (const claimed of z.array(z.string()).parse(JSON.parse(text))) result.add(claimed);
  }
  return result;
}
