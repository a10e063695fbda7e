// A new simulated cluster that is started from what another one has stored off-site, as with `--from-backup`.
import type { Write } from "@keelson/coordination";
import { Prng } from "@keelson/testkit";
import { assert, VERSION } from "@keelson/types";
import type { WantedTime } from "../backups/core/points.ts";
import { SimOperator } from "./sim-operator.ts";
import { SimVolumes } from "./sim-volumes.ts";
import { makeRecipient } from "./test-cluster.ts";

export interface Recovery {
  readonly sim: SimVolumes;
  readonly user: SimOperator;
}

/**
 * Starts the recovery on one new server. The original cluster is left as it is. `observe` gets the new cluster before
 * anything runs on it. With `reusesServer`, the new server is the old `m1` with its volumes.
 */
export async function recoverElsewhere(
  original: SimVolumes,
  observe: (sim: SimVolumes) => void,
  { reusesServer = false, ...wanted }: WantedTime & { readonly reusesServer?: boolean } = {},
): Promise<Recovery> {
  const { offSiteState } = original;
  assert(offSiteState !== undefined, "the cluster's state has been saved off-site");
  const prefix = reusesServer ? "m" : "n";
  const server = `${prefix}1`;
  const sim = new SimVolumes(1, new Prng(1), prefix);
  for (const [place, data] of original.disks.directories)
    if (place.startsWith(`${server} `)) sim.disks.directories.set(place, data);
  const { fleet, view } = sim;
  const keys = Promise.withResolvers<void>();
  sim.keysImported = keys.promise;
  sim.disks.copyOffSite(original.disks);
  for (const machine of fleet.machines) sim.skewsMs.set(machine, original.situation.nowMs - fleet.clock.wallMs());
  for (const { key, value } of offSiteState) fleet.etcd.commit([], [{ type: "put", key, value } satisfies Write]);
  observe(sim);
  await fleet.until("the server is registered", () => view.fleet.machine(server) !== undefined);

  const user = new SimOperator(sim);
  const source = view.single("backup")?.locations.at(-1);
  assert(source !== undefined, "the state names its location");
  const logEnds = Object.fromEntries(Array.from(view.all("volume").keys(), (id) => [id, sim.disks.listLogEnds(id)]));
  await user.adoptRecords({ source, clusterId: server, waitMs: 0, logEnds, ...wanted });
  sim.removed.push(...original.fleet.machines.map(({ id }) => id).filter((id) => id !== server));
  await sim.decide((_, change) => {
    const keyring = view.single("keyring");
    const recipient = makeRecipient(server);
    change.put("holder", server, { recipient, version: VERSION });
    if (keyring !== undefined) change.putSingle("keyring", { ...keyring, holders: [recipient] });
  });
  keys.resolve();
  return { sim, user };
}
