import { run } from "@keelson/host/command";
import { holdProcess } from "@keelson/log";
import { isInSubnets } from "../core/adapt/addresses.ts";
import { CLOUDS } from "../core/clouds.ts";
import { parseForwardedAddresses } from "../core/instance.ts";
import { MetadataService } from "./cloud.ts";
import type { FindOptions } from "./find.ts";
import { SourceError } from "./found.ts";
import { Search } from "./search.ts";

const INTERFACES = "/computeMetadata/v1/instance/network-interfaces/?recursive=true";
const TIMEOUT_MS = 30_000;
/** Marks the routes as ours. Google's guest agent uses the same protocol number. */
const OWN_ROUTES = ["dev", "lo", "proto", "66"];

/** Makes the addresses of GCE's passthrough load balancers local. Their packets keep the balancer's address, so the kernel would drop them. */
export async function routeForwardedAddresses(options: FindOptions): Promise<void> {
  const [cloud, address] = [CLOUDS.find(({ name }) => name === "gcp"), options.addresses["gcp"]];
  if (cloud === undefined || address === undefined) throw new SourceError("the settings have no address for gcp");
  using _hold = holdProcess();
  using search = new Search({ ...options, timeoutMs: TIMEOUT_MS });
  using service = new MetadataService(cloud, address);
  const answer = await service.ask({ path: INTERFACES }, search);
  if (answer === undefined) throw new SourceError(`${service.what} lists no network interfaces`);
  const wanted = parseForwardedAddresses(answer.toString());
  for (const range of wanted) await run(["ip", "route", "replace", "local", range, ...OWN_ROUTES]);

  const ranges = wanted.map((range) => (range.includes("/") ? range : `${range}/${range.includes(":") ? 128 : 32}`));
  const { stdout } = await run(["ip", "-json", "route", "show", "table", "all", ...OWN_ROUTES]);
  for (const { dst } of JSON.parse(stdout) as { dst: string }[])
    if (!isInSubnets(dst.replace(/\/.*/, ""), ranges))
      await run(["ip", "route", "delete", "local", dst, ...OWN_ROUTES]);
}
