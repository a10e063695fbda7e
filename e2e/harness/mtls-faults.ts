import type { MtlsSite } from "./mtls-site.ts";
import { waitFor } from "./wait.ts";

/** The file with a machine's keys and certificate. */
export const STATE = "/var/lib/keelson/trust/state.json";

/** Kills etcd and fleetd of the machine with the leader, and waits until they are back. @param during what the timeline says of the moment */
export async function killLeader(site: MtlsSite, servers: readonly string[], during: string): Promise<void> {
  const status = `osctl status -n ${servers.join()}`;
  const findLeader = async () => /^(\S+) .* leader /m.exec((await site.try(status)).stdout)?.[1];
  const leader = await waitFor("a leader", findLeader, { timeoutMs: site.hypervisor.patienceMs });
  await site.on(leader, "systemctl kill --kill-whom=main --signal=KILL etcd fleetd");
  site.timeline.add(leader, `the leader is killed ${during}`);
  // The exit code would also be 1 for a disk that the test has made unwritable.
  await site.eventually(`test "$(${status} | grep -cE ' (leader|follower) ')" = ${servers.length}`);
}

/** Returns the certificate of a machine. */
export async function certificateOf(site: MtlsSite, name: string): Promise<string> {
  return await site.on(name, "sed '/END CERTIFICATE/q' /var/lib/keelson/trust/machine.pem");
}

/** Makes the daily renewal of a machine's certificate due. fleetd reads the time at its start. */
export async function makeRenewalDue(site: MtlsSite, name: string): Promise<void> {
  await site.on(
    name,
    `systemctl stop fleetd; sed -i 's/"renewMs":[0-9.]*/"renewMs":1/' ${STATE}; systemctl start fleetd`,
  );
}
