import { setTimeout as delay } from "node:timers/promises";
import { run } from "@keelson/host/command";
import { fileEntry, type Vms } from "./hypervisors.ts";
import type { Target } from "./instances.ts";
import type { MtlsSite } from "./mtls-site.ts";
import { NAMES } from "./updating-site.ts";

interface Pod {
  readonly metadata: { readonly name: string };
  readonly spec: { readonly nodeName?: string };
  readonly status: { readonly podIP?: string };
}

const podsOf = (name: string) => `10.244.${name.slice(1)}.0/24`;

/** Returns the files that take the place of a network plugin: a bridge on each machine, and routes to the others. */
export function podNetworkFiles(vms: Vms, name: string): string {
  const ipam = { type: "host-local", ranges: [[{ subnet: podsOf(name) }]] };
  const plugins = [{ type: "bridge", bridge: "cni0", isDefaultGateway: true, hairpinMode: true, ipam }];
  const routes = NAMES.filter((other) => other !== name).flatMap((other) => [
    "[Route]",
    `Destination=${podsOf(other)}`,
    `Gateway=${vms.addressOf(other)}`,
  ]);
  return (
    fileEntry("/etc/cni/net.d/10-pods.conflist", JSON.stringify({ cniVersion: "1.0.0", name: "pods", plugins })) +
    fileEntry("/etc/systemd/network/10-lan.network.d/pods.conf", ...routes)
  );
}

/** Lets clients in the machines' network reach each pod. */
export async function routeToPods(vms: Vms): Promise<void> {
  for (const name of NAMES)
    await run(["ip", "-n", vms.lan.namespace, "route", "add", podsOf(name), "via", vms.addressOf(name)]);
}

/** Follows the pods that have an address, by the operator's kubectl. */
export function followPods(site: MtlsSite): (() => readonly Target[]) & AsyncDisposable {
  let [targets, isStopped] = [[] as Target[], false];
  const running = (async () => {
    for (; !isStopped; await delay(5_000)) {
      const { code, stdout } = await site.try("kubectl get --raw /api/v1/namespaces/default/pods");
      if (code === 0) targets = (JSON.parse(stdout) as { items: Pod[] }).items.flatMap(targetOf);
    }
  })();
  const stop = async () => {
    isStopped = true;
    await running;
  };
  return Object.assign(() => targets, { [Symbol.asyncDispose]: stop });
}

function targetOf({ metadata, spec, status }: Pod): Target[] {
  if (status.podIP === undefined) return [];
  const instance = metadata.name.replace(/-.*-/, "-");
  return [{ instance, machine: spec.nodeName ?? "", url: `http://${status.podIP}/` }];
}
