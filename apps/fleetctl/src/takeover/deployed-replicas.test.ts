import { expect, it } from "vitest";
import { listDeployedReplicas } from "./deployed-replicas.ts";
import { containerOf, mountOf } from "./testing.ts";

it("finds the data of a service that has no unit, such as a destroyed one", () => {
  const paths = {
    "/named": "/var/lib/rkt/volumes/shop_db",
    "/anonymous": "/var/lib/rkt/volumes/shop_db.anonymous.1",
    "/declared": "/var/lib/rkt/volumes/.units/shop-db@1/%2Fdeclared",
    "/copied": "/var/lib/rkt/projects/shop/copied",
    "/kept": "/srv/shop/kept",
  };
  const mounts = [
    mountOf("shop_db", "/named"),
    mountOf("a1", "/anonymous"),
    mountOf("b2", "/declared"),
    mountOf("/srv/shop/copied", "/copied"),
    mountOf("/srv/shop/kept", "/kept"),
    mountOf("shop_new", "/new"),
    mountOf("c3", "/named/inner"),
  ];
  const volumes = Object.values(paths).map((path) => ({ path }));
  const project = { name: "shop", directory: "/srv/shop" };
  const [replica] = listDeployedReplicas(project, [], [], [containerOf("db", { mounts })], volumes);
  expect(Object.fromEntries(replica?.mounts.map(({ target, path }) => [target, path]) ?? [])).toEqual({
    ...paths,
    "/named/inner": "/var/lib/rkt/volumes/shop_db/inner",
  });
});
