// Steps that both directions of a takeover share.
import { formatSize } from "@keelson/cli";
import { isWithin } from "@keelson/volumes/copy";
import { sortForDestroy } from "../destroy-order.ts";
import { CommandError, type Context } from "../io.ts";
import { waitForOperation } from "../operations.ts";
import { POLL_MAX_MS, patiently } from "../wait.ts";
import { THIS_MACHINE } from "./computer.ts";
import type { Site } from "./site.ts";
import { setAside, type Transfer } from "./transfer.ts";

/** Makes the first pass of a copy, and shows its progress. */
export async function copyWhileInUse({ io }: Context, transfer: Transfer): Promise<void> {
  if (transfer.copies.length > 0) io.out("Copying the data while the application keeps running\n");
  let shownMs = io.nowMs();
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

/**
 * Hides our directories once Docker has the current data, so that no later deploy starts on an outdated copy. It can be repeated.
 * Returns where their files are now.
 */
export async function retireVolumes(context: Context, { machine }: Site, paths: readonly string[]): Promise<string[]> {
  const { services } = context;
  const kept: string[] = [];
  for (const { path, machineId, usedBy } of (await services.call("listVolumes", {})).volumes)
    if (machineId === machine.id && usedBy.length > 0 && paths.includes(path))
      throw new CommandError(`${usedBy.join(" and ")} still uses ${path}. Stop it, and repeat the command`);
  for (const path of paths.toSorted()) kept.push(...[(await setAside(THIS_MACHINE, path)) ?? []].flat());
  for (const { path, machineId, state, oldCopies } of (await services.call("listVolumes", {})).volumes) {
    // The directory is gone, so this removes only its record. It would also delete old copies, which nobody has asked for.
    if (machineId !== machine.id || state !== "unused" || oldCopies.length > 0) continue;
    if (!paths.some((one) => isWithin(path, one))) continue;
    const { operations } = await services.call("removeVolume", { volume: `${path}@${machine.name}`, scope: "volume" });
    for (const operation of operations) await waitForOperation(context, operation);
  }
  return kept;
}
