// Steps that both directions of a takeover share.
import { formatSize } from "@keelson/cli";
import { sortForDestroy } from "../destroy-order.ts";
import type { Context } from "../io.ts";
import { POLL_MAX_MS, patiently } from "../wait.ts";
import type { Transfer } from "./transfer.ts";

/** Makes the first pass of a copy, and shows its progress. */
export async function copyWhileInUse({ io }: Context, ...transfers: readonly Transfer[]): Promise<void> {
  if (transfers.some(({ copies }) => copies.length > 0))
    io.out("Copying the data while the application keeps running\n");
  let shownMs = io.nowMs();
  for (const transfer of transfers)
    await transfer.begin(io.signal, ({ name }, doneBytes) => {
      if (io.nowMs() - shownMs < 10_000) return;
      shownMs = io.nowMs();
      io.out(`  ${name}: ${formatSize(doneBytes)}\n`);
    });
}

/** Destroys those of some services that exist, and waits until all of their containers have stopped. */
export async function destroyServices({ io, services }: Context, names: readonly string[]): Promise<void> {
  for (;;) {
    io.signal.throwIfAborted();
    const all = await patiently(io, Number.POSITIVE_INFINITY, () => services.services());
    const left = all.filter(({ name }) => names.includes(name));
    if (left.length === 0) return;
    for (const { name, phase } of sortForDestroy(left)) if (phase !== "destroying") await services.destroy(name);
    await io.sleep(POLL_MAX_MS);
  }
}
