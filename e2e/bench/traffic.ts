// What the proxies cost an application: queries by name on one machine and across two, and HTTPS through the ingress.
//   npm run bench -- traffic
import { notMeasured } from "@keelson/testkit";
import { whyNot } from "../harness/kinds.ts";
import { whyNoRegistry } from "../harness/registry.ts";
import { ServiceSite } from "../harness/service-site.ts";
import { ShopImages } from "../harness/shop-images.ts";
import { finish } from "./finish.ts";
import { measureIngress } from "./traffic/ingress.ts";
import { measureQueries } from "./traffic/queries.ts";

const reason = whyNot("container") ?? whyNoRegistry() ?? (await ShopImages.whyNot());
if (reason === undefined) {
  await using parts = new AsyncDisposableStack();
  // Podman gets the network namespace of a machine that does not boot.
  const cluster = await ServiceSite.create(parts, ["m1", "m2", "podman"]);
  const { registry } = cluster;
  await Promise.all([
    ShopImages.pushPostgres(registry),
    ShopImages.pushRedis(registry),
    ShopImages.pushNginx(registry),
  ]);
  await cluster.start(["m1", "m2"]);
  finish([...(await measureQueries(cluster)), ...(await measureIngress(cluster))]);
} else finish([notMeasured("traffic", "queries and HTTPS", "1/s", reason)]);
