import type { ServiceEntity } from "@keelson/services/client";
import { expect, it } from "vitest";
import type { Context } from "../io.ts";
import { requireOriginPaths } from "./gone-paths.ts";

const path = "/srv/shop/web.conf";

function check(exists: boolean | undefined, ready: number, used = path) {
  const options = [{ section: "Service", name: "ExecStartPre", value: `/usr/lib/rkt/rt-create existing ${used}` }];
  const context = {
    client: {
      machines: async () => [{ id: "1".repeat(32), name: "m1" }],
      units: async () => [{ name: "shop-web@1.service", options }],
    },
    services: { call: async () => ({ exists }) },
  } as unknown as Context;
  const service = {
    name: "shop-web",
    ready,
    volumes: [{ name: path, path, machine: "m1" }],
  } as unknown as ServiceEntity;
  return requireOriginPaths(context, { paths: [{ source: "./web.conf", path }], keepsPorts: true }, [service]);
}

it("refuses to replace a running service that could not start again", async () => {
  await expect(check(false, 1)).rejects.toThrow(`${path} is gone from m1`);
});

it.for([
  [true, 1],
  [undefined, 1],
  [false, 0],
] as const)("accepts a path whose existence is %s, with %i ready replicas", async ([exists, ready]) => {
  await expect(check(exists, ready)).resolves.toBeUndefined();
});

it("ignores a path that only an earlier revision has used", async () => {
  await expect(check(false, 1, "/srv/shop/other.conf")).resolves.toBeUndefined();
});
