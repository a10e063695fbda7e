import { holdProcess } from "@keelson/log";
import { formatErrorChain } from "@keelson/types";
import { CLOUDS } from "../core/clouds.ts";
import { MetadataService } from "./cloud.ts";
import type { FindOptions } from "./find.ts";
import { routeForwardedAddresses } from "./forwarded-addresses.ts";
import { SourceError } from "./found.ts";
import { OPTIONAL_MS } from "./instance.ts";
import { platformOf } from "./platform.ts";
import { Search } from "./search.ts";
import { clearGuestinfo } from "./vmware.ts";

/** Azure's documentation has these for the WireServer, whose address is another one than that of the metadata. */
const WIRE_HEADERS = { "x-ms-version": "2012-11-30", "x-ms-agent-name": "keelson" };

/** Tells the platform that the machine has read what it was given. A failure is logged, since the machine works without this. */
export async function checkIn(options: FindOptions): Promise<void> {
  const platform = platformOf(options.root);
  try {
    if (platform === "vmware") await clearGuestinfo(options.root);
    if (platform === "azure") await reportReady(options);
  } catch (error) {
    options.log(`the check-in at ${platform} has failed: ${formatErrorChain(error)}`);
  }
}

/** Does what a cloud expects of a running machine: reports to Azure that it has booted, or accepts the addresses of GCE's load balancers. */
export async function syncWithCloud(options: FindOptions): Promise<void> {
  const platform = platformOf(options.root);
  if (platform === "azure") await reportReady(options);
  if (platform === "gcp") await routeForwardedAddresses(options);
}

/** Without this, Azure ends the deployment with `OSProvisioningTimedOut`. It ejects its disc then. */
async function reportReady(options: FindOptions): Promise<void> {
  const [cloud, address] = [CLOUDS.find(({ name }) => name === "azure"), options.addresses["azure-wireserver"]];
  if (cloud === undefined || address === undefined)
    throw new SourceError("the settings have no address of its WireServer");
  await options.openNetwork?.();
  using _hold = holdProcess();
  using search = new Search({ ...options, timeoutMs: 5 * OPTIONAL_MS });
  using server = new MetadataService(cloud, address);
  const goal = String(await server.ask({ path: "/machine?comp=goalstate", headers: WIRE_HEADERS }, search));
  const [incarnation, container, instance] = ["Incarnation", "ContainerId", "InstanceId"].map((name) => {
    const value = new RegExp(`<${name}>([^<]+)<`).exec(goal)?.[1];
    if (value === undefined) throw new SourceError(`its goal state has no ${name}`);
    return value;
  });
  const role = `<Role><InstanceId>${instance}</InstanceId><Health><State>Ready</State></Health></Role>`;
  const body = `<?xml version="1.0" encoding="utf-8"?><Health><GoalStateIncarnation>${incarnation}</GoalStateIncarnation><Container><ContainerId>${container}</ContainerId><RoleInstanceList>${role}</RoleInstanceList></Container></Health>`;
  const headers = { ...WIRE_HEADERS, "content-type": "text/xml; charset=utf-8" };
  await server.ask({ path: "/machine?comp=health", method: "POST", headers, body }, search);
}
