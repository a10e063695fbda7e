import type { ContainerMachine } from "@keelson/cluster/container";
import { limitCpu } from "./cpu-limit.ts";
import type { ServiceSite } from "./service-site.ts";

/** Something that is slow, stuck or full on one machine, but not dead. */
export interface PartialFault {
  /** Whether it leaves the replicas, the proxies and the network intact. Such a fault may cost no request at all. */
  readonly isOfControlPlane: boolean;
  /** Injects the fault. Disposing of the result repairs it. */
  inject(cluster: ServiceSite, machine: string): Promise<AsyncDisposable>;
}

const onMachine =
  (begin: string, end: string): PartialFault["inject"] =>
  async ({ site }, machine) => {
    await site.on(machine, begin);
    return {
      async [Symbol.asyncDispose]() {
        await site.on(machine, end);
      },
    };
  };

/** The cluster may have restarted or moved the units by the time of the repair. */
const stall = (units: string) =>
  onMachine(`systemctl kill -s STOP ${units}`, `systemctl kill -s CONT ${units} || true`);

const dropIncoming = (match: string) =>
  onMachine(
    `nft 'table inet chaos { chain lose { type filter hook prerouting priority -400; iifname "eth*" ${match} drop; }; }'`,
    "nft delete table inet chaos",
  );

const runHog = (script: string, cleanUp = "") =>
  onMachine(`systemd-run -q --collect -u hog sh -c '${script}'`, `systemctl stop hog; ${cleanUp}`);

export const PARTIAL_FAULTS = {
  "fleetd stalls": { isOfControlPlane: true, inject: stall("fleetd") },
  "etcd stalls": { isOfControlPlane: true, inject: stall("etcd") },
  "all of etcd stalls": {
    isOfControlPlane: true,
    async inject(cluster) {
      const stalls = new AsyncDisposableStack();
      for (const { spec } of cluster.site.machines) stalls.use(await stall("etcd")(cluster, spec.name));
      return stalls;
    },
  },
  "the registry is down": {
    isOfControlPlane: true,
    async inject({ registry, site }) {
      await registry.kill();
      // An outage matters only if something needs an image.
      await site.sh("fleetctl restart single");
      return { [Symbol.asyncDispose]: () => registry.restart() };
    },
  },
  "the processors are busy": {
    isOfControlPlane: false,
    inject: runHog("for i in 1 2 3 4 5 6 7 8; do while :; do :; done & done; wait"),
  },
  "it gets a tenth of a core": {
    isOfControlPlane: false,
    inject: ({ site }, machine) => limitCpu(site.machine(machine) as ContainerMachine, 0.1),
  },
  "the disk is full": {
    isOfControlPlane: false,
    inject: runHog("while :; do cat /dev/zero >>/var/hog; sleep 1; done", "rm /var/hog"),
  },
  "a tenth of the packets is lost": { isOfControlPlane: false, inject: dropIncoming("numgen random mod 10 0") },
  "it can send but not receive": { isOfControlPlane: false, inject: dropIncoming("") },
  "the proxy hangs": { isOfControlPlane: false, inject: stall("fleet-proxy") },
  "a replica hangs": { isOfControlPlane: false, inject: stall("$(ls /run/fleet/units | grep -m 1 ^triple@)") },
} satisfies Record<string, PartialFault>;
