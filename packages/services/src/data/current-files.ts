import type { FleetStore } from "@keelson/fleet";
import { readRevision } from "@keelson/service-records";
import type { ServiceView } from "@keelson/service-records/core";
import type { Revision } from "./core/losses.ts";
import { listStoredVolumes } from "./core/volumes.ts";

/** Reads the wanted revisions of those services that may have data. */
export async function readCurrentFiles(
  store: FleetStore,
  view: ServiceView,
  names: readonly string[],
): Promise<Map<string, Revision>> {
  const files = new Map<string, Revision>();
  for (const name of names) {
    const { wanted, phase, history } = view.get("service", name) ?? {};
    if (wanted === undefined || phase === "destroying") continue;
    const { image, imageConfig, dataDirectory } = history?.find(({ revision }) => revision === wanted.revision) ?? {};
    if (wanted.hasVolumes || wanted.runtime.fenceMs !== undefined || listStoredVolumes(view, name).length > 0)
      files.set(name, {
        options: (await readRevision(store, view, name, wanted.revision)).options,
        image,
        imageConfig,
        dataDirectory,
      });
  }
  return files;
}
