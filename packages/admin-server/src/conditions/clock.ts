import type { ApiTls, MachineRecord, RegistryView } from "@keelson/fleet";
import type { Probe } from "@keelson/fleet/internal";
import { HttpClient } from "@keelson/host/http";
import { assessClock, type ClockOffset, isSkewed } from "../core/host-health.ts";

const PEERS_MAX = 3;
/** Also limits the error of a measurement. */
const ANSWER_MS = 3_000;

/** Creates the check that compares this machine's clock with the `Date` header of other machines. Unlike heartbeats with a time, it writes nothing to etcd. */
export function createClockProbe(machineId: string, connectTls?: ApiTls["connect"]): Probe {
  const look = async (view: RegistryView) => {
    const ranked = [...new Set([...view.engines().sort(), ...view.machines().map(({ record }) => record.id)])];
    const peers = ranked.flatMap((id) => (id === machineId ? [] : (view.machine(id)?.record ?? [])));
    // Nobody can tell which of two machines is wrong, so only the second one reports the difference.
    if (peers.length === 1 && ranked[0] === machineId) return [];
    using client = new HttpClient({ env: {}, keepAlive: false, idleMs: ANSWER_MS, connectTls });
    const offsets: ClockOffset[] = [];
    for (const peer of peers.slice(0, PEERS_MAX)) {
      // Other conditions report a machine that does not answer.
      offsets.push(...(await measureOffset(client, peer).catch(() => [])));
      if (!offsets.every(isSkewed)) break;
    }
    return assessClock(offsets, Math.min(2, peers.length));
  };
  return { name: "its clock", everyMs: 20_000, look };
}

async function measureOffset(client: HttpClient, { id, name = id, apiUrl }: MachineRecord): Promise<ClockOffset[]> {
  if (!apiUrl?.startsWith("https:")) return [];
  const startMs = performance.now();
  const { headers, body } = await client.send({
    url: new URL("/livez", apiUrl),
    signal: AbortSignal.timeout(ANSWER_MS),
  });
  body.destroy();
  const aheadMs = Date.now() - Date.parse(String(headers["date"]));
  // If this process has stalled, the answer is old.
  return Number.isNaN(aheadMs) || performance.now() - startMs > ANSWER_MS ? [] : [{ name, aheadMs }];
}
