import type { Write } from "@keelson/coordination";
import { listOwnAddresses } from "@keelson/proxy";
import type { Parts } from "@keelson/service-records";
import type { ServiceView } from "@keelson/service-records/core";
import { requireFeature } from "@keelson/service-records/core";
import type { AcmeSettings, IngressRequest, ServiceRecord } from "@keelson/service-records/schemas";
import { ServiceError } from "@keelson/service-records/schemas";
import { findAddressOwner } from "../agent/proxy-sync.ts";
import type { IngressEntity } from "../api/entities.ts";
import { COPY_WARNING, isCopy } from "../core/copy.ts";
import { checkIngressMachines } from "../gate/ingress-ports.ts";
import { planMaintenance } from "../releases/core/commands/maintenance.ts";
import { existing } from "../releases/stored.ts";
import { certificateEntities } from "../traffic/certificates/describe.ts";
import { acmeHosts } from "../traffic/core/certificates.ts";

/** `GET /ingress`. */
export function ingressEntity({ view }: Parts): IngressEntity {
  const {
    trusted = [],
    proxyProtocol = [],
    acme,
    hasAccessLog = false,
    floatingAddress,
  } = view.single("ingress") ?? {};
  const machines = view.ingressMachines.map((id) => {
    const [address, proxy] = [view.fleet.machine(id)?.record.publicIp, view.get("proxy", id)];
    const cordon = Object.keys(view.fleet.cordonsOf(id)).length > 0 ? "cordoned" : undefined;
    return {
      name: view.nameOf(id),
      address,
      port: proxy?.isEmbedded === true ? proxy.peerPort : undefined,
      problem: address === undefined ? "away" : (proxy?.problem ?? cordon),
    };
  });
  return {
    machines: machines.sort((a, b) => a.name.localeCompare(b.name)),
    trusted,
    proxyProtocol,
    hasAccessLog,
    floatingAddress: floatingAddress || undefined,
    acme: acme?.directory,
    acmeProfile: acme?.profile,
    certificates: certificateEntities(view),
  };
}

/** `PUT /ingress`. */
export async function setIngress(
  parts: Pick<Parts, "view" | "writer" | "keyring" | "contents">,
  { renew = [], ...changes }: IngressRequest,
): Promise<void> {
  const { view, writer, keyring } = parts;
  const { acme, ...lists } = changes;
  if (lists.proxyProtocol?.length) requireFeature(view, "proxyProtocol");
  if (lists.hasAccessLog) requireFeature(view, "accessLog");
  if (lists.floatingAddress) await checkFloatingAddress(view, lists.floatingAddress);
  if (lists.machines !== undefined) checkIngressMachines(view, view.chooseIngress(lists.machines));
  if (acme?.profile) requireFeature(view, "acmeProfile");
  if (acme?.eab !== undefined) await checkEab(parts, acme.eab.secret);
  await keyring.require();
  await writer.attempt(() => {
    const old = view.single("ingress");
    const record = { machines: [], trusted: [], ...old, ...lists, acme: mergeAcme(old?.acme, acme) };
    const writes = [...new Set(renew)].map((host) => requestRenewal(view, record.acme, host));
    // A write of the settings ends the pauses of all hosts, which a renewal of one host must not do.
    if (Object.keys(changes).length > 0) writes.push(view.putSingle("ingress", record));
    const conditions = [
      view.unchanged("cluster", "ingress"),
      ...renew.map((host) => view.unchanged("certificate", host)),
    ];
    return { conditions, writes, then: undefined };
  });
}

async function checkFloatingAddress(view: ServiceView, address: string): Promise<void> {
  requireFeature(view, "floatingAddress");
  // Machines publish their addresses only once the cluster has services or settings, so this server also checks its own.
  const owner =
    findAddressOwner(view, address) ?? ((await listOwnAddresses()).includes(address) ? "this server" : undefined);
  if (owner !== undefined)
    throw new ServiceError(`${address} is the address of ${owner}: choose one that no machine has`);
  if (view.ingressMachines.some((id) => view.fleet.machine(id)?.record.publicIp?.includes(":")))
    throw new ServiceError("a floating address needs ingress machines with IPv4 addresses");
}

/** `PUT /services/:name/maintenance`. */
export async function setMaintenance(
  parts: Pick<Parts, "view" | "writer">,
  name: string,
  maintenance: ServiceRecord["maintenance"],
): Promise<void> {
  const { view, writer } = parts;
  if (maintenance !== undefined) requireFeature(view, "maintenance");
  await writer.attempt(() => ({ ...planMaintenance(view, existing(parts, name), maintenance), then: undefined }));
}

/** While the CA stays the same, so do its profile and account binding. An empty profile selects the CA's default. */
function mergeAcme(old: AcmeSettings | undefined, given: IngressRequest["acme"]): AcmeSettings | undefined {
  if (!given) return given === null ? undefined : old;
  const merged = { ...(old?.directory === given.directory ? old : {}), email: undefined, ca: undefined, ...given };
  return { ...merged, profile: merged.profile || undefined };
}

async function checkEab({ view, contents }: Pick<Parts, "view" | "contents">, name: string): Promise<void> {
  requireFeature(view, "acmeBinding");
  const secret = view.get("secret", name);
  if (secret === undefined || !/^\s*[\w+/-]+=*\s*$/.test((await contents.read(secret.content)).toString()))
    throw new ServiceError(
      `the secret ${name} must contain the HMAC key from your CA, in base64url: fleetctl secret set ${name} < FILE`,
    );
}

function requestRenewal(view: ServiceView, acme: AcmeSettings | undefined, host: string): Write {
  requireFeature(view, "acmeRenewal");
  if (acme === undefined || !acmeHosts(view).includes(host))
    throw new ServiceError(`the cluster does not order a certificate for ${host} by ACME (see: fleetctl ingress)`);
  if (isCopy(view)) throw new ServiceError(COPY_WARNING);
  const { order, ...rest } = view.get("certificate", host) ?? {};
  return view.put("certificate", host, {
    ...rest,
    order: order && { ...order, pollMs: undefined },
    error: undefined,
    isRequested: true,
  });
}
