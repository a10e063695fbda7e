// A name that the containers of another project resolve attracts their connections, and can hide a public domain such
// as `payments.shop`. So the credential of a project keeps the names that an admin has shown to others, and adds none.
import { listLocalNames } from "@keelson/proxy/core";
import type { ServiceView } from "@keelson/service-records/core";
import type { ServiceRecord, Spec } from "@keelson/service-records/schemas";
import { listPossibleSpecs } from "../../core/history.ts";
import { hostNames, listQualifiedNames, type Named } from "../../core/names.ts";
import { listSharedNetworks } from "./networks.ts";

/** The part of a service that decides which names it has, and who sees them. */
interface Member extends Named {
  readonly runtime: Named["runtime"] & Pick<Spec["runtime"], "isJob">;
  readonly settings: Named["settings"] & Pick<Spec["settings"], "allowFrom">;
}

/** A name that other projects see, either in a network or because `AllowFrom=` has the caller. */
interface ShownName {
  readonly name: string;
  readonly network?: string;
  readonly caller?: string;
}

/** Returns the names that other projects see. During a deploy, the names of each spec reach the callers of all. */
function listShown(service: string, specs: readonly Member[], others: readonly ServiceRecord[]): ShownName[] {
  // A job gets no traffic, and so has no name.
  const serving = specs.filter(({ runtime }) => runtime.isJob !== true);
  const names = serving.flatMap((spec) => hostNames(service, spec));
  const qualified = serving.flatMap((spec) => listQualifiedNames(service, spec));
  const localNames = serving.flatMap(({ settings }) => settings.localNames ?? []);
  const shown: ShownName[] = [];
  for (const spec of serving) {
    const { project } = spec.runtime;
    for (const caller of spec.settings.allowFrom.filter((one) => one !== project))
      shown.push(...qualified.map((name) => ({ name, caller })));
    for (const network of listSharedNetworks(spec, others)) {
      const inNetwork = [...listLocalNames({ names, localNames, networks: [network] }), ...qualified];
      shown.push(...inNetwork.map((name) => ({ name, network: network.name })));
    }
  }
  return shown;
}

function findAdded(before: readonly ShownName[], after: readonly ShownName[]): ShownName | undefined {
  const held = Map.groupBy(before, ({ name }) => name);
  const covers = (old: ShownName, { network, caller }: ShownName) =>
    old.network === network && (old.caller === caller || old.caller === "*");
  return after.find((one) => held.get(one.name)?.some((old) => covers(old, one)) !== true);
}

/** Returns the name that a service would newly show to other projects, or undefined. `others` are their services. */
export function explainNames(
  view: ServiceView,
  candidate: Member & { readonly name: string },
  others: readonly ServiceRecord[],
): string | undefined {
  const record = view.listedService(candidate.name);
  const present = record === undefined ? [] : [record.wanted];
  const possible = record === undefined ? [] : listPossibleSpecs(view, record);
  const held = possible.flatMap((spec) => hostNames(candidate.name, spec));
  // `1.shop.fleet.internal` is also the first replica of a service that is called `shop`.
  const numeric = hostNames(candidate.name, candidate).find((name) => /^\d+\./.test(name) && !held.includes(name));
  if (numeric !== undefined) return `the name ${numeric}, which can also be a replica of another service`;
  const list = (specs: readonly Member[]) => listShown(candidate.name, specs, others);
  const afterDeploy = findAdded(list(present), list([candidate]));
  const added = afterDeploy ?? findAdded(list(possible), list([...possible, candidate]));
  if (added === undefined) return undefined;
  return added.network === undefined
    ? `the new name ${added.name}, which other projects would see because of AllowFrom=${added.caller}`
    : `the new name ${added.name} in the network ${added.network}, which other projects can share`;
}
