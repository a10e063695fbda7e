import { expect, it } from "vitest";
import { listDeployedReplicas } from "./deployed-replicas.ts";
import { containerOf, mountOf } from "./testing.ts";

it("finds the data of a service without a unit where its definition says, and ignores an abandoned copy", () => {
  const declared = {
    "/named": "/var/lib/rkt/volumes/shop_db",
    "/copied": "/var/lib/rkt/projects/shop/copied",
    "/kept": "/srv/shop/kept",
  };
  const ofImage = "/var/lib/rkt/volumes/.units/shop-db@1/%2Fimage";
  const flags = Object.entries({ ...declared, "/new": "/var/lib/rkt/volumes/shop_new" }).map(
    ([target, path], i) => `--volume=v${i},kind=host,source=${path} --mount=volume=v${i},target=${target}`,
  );
  const options = [
    { section: "Service", name: "ExecStartPre", value: `/usr/lib/rkt/rt-prepare ${flags.join(" ")} db` },
  ];
  const paths = [...Object.values(declared), "/var/lib/rkt/projects/shop/kept"];
  const volumes = paths.map((path) => ({ path }));
  const mounts = [
    mountOf("shop_db", "/named"),
    mountOf("b2", "/image"),
    mountOf("/srv/shop/copied", "/copied"),
    mountOf("/srv/shop/kept", "/kept"),
    mountOf("shop_new", "/new"),
    mountOf("c3", "/named/inner"),
  ];
  const isDirectory = (path: string) => path === ofImage;
  const cluster = { services: [], units: [], definitions: [{ name: "shop-db", options }], volumes, isDirectory };
  const [replica] = listDeployedReplicas("shop", cluster, [containerOf("db", { mounts })]);
  expect(Object.fromEntries(replica?.mounts.map(({ target, path }) => [target, path]) ?? [])).toEqual({
    ...declared,
    "/image": ofImage,
    "/named/inner": "/var/lib/rkt/volumes/shop_db/inner",
  });
});
