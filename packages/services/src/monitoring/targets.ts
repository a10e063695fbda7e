import { addressAt } from "@keelson/proxy/core";
import type { Parts } from "@keelson/service-records";
import { replicaInfo } from "@keelson/service-records/core";
import { parseReplicaUnit, SURGE } from "@keelson/service-records/schemas";
import type { Labels } from "@keelson/types/metrics";
import type { TargetsQuery } from "../api/entities.ts";
import { routesOf } from "../core/names.ts";
import { instancesOf } from "../core/units.ts";
import { isSpare } from "../replicas/core/rollout/spares.ts";

/** `GET /prometheus?service=&port=`: the replicas, ready or not, for `http_sd_configs`. Without `port`, each has its first HTTP port. */
export function replicaTargets(
  { view, isEmbedded }: Parts,
  { service, port: given }: TargetsQuery,
): { targets: string[]; labels: Labels }[] {
  const names = service?.split(",") ?? [];
  return view.listedServices().flatMap((record) => {
    const { name, address, wanted } = record;
    if (wanted.runtime.isJob || (names.length > 0 && !names.includes(name))) return [];
    return [...instancesOf(view, name)].flatMap(({ name: unit, options, target = "" }) => {
      const [info, index = SURGE] = [replicaInfo(options), parseReplicaUnit(unit)?.index];
      const machine = view.fleet.machine(target)?.record;
      if (info === undefined || machine === undefined || index === SURGE || info.runtime.network === "none") return [];
      if (isSpare(record, { index, revision: info.revision })) return [];
      const port =
        given ??
        routesOf(info.runtime, view.fleet.states(unit).get(target)?.autoPort).find(({ id }) => id === "h0")?.port;
      const host =
        info.runtime.network === "bridge"
          ? addressAt(address, index)
          : isEmbedded
            ? "127.0.0.1"
            : machine.publicIp.replace(/.*:.*/, "[$&]");
      const labels = {
        instance: `${name}@${index}`,
        service: name,
        project: info.runtime.project,
        machine: view.nameOf(target),
        __meta_fleet_revision: String(info.revision),
      };
      return port ? { targets: [`${host}:${port}`], labels } : [];
    });
  });
}
