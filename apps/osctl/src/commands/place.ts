import { clusterNames } from "@keelson/admin-client/places";

/** Reports whether the user operates a cluster with mTLS from here, so that `apply` and `update` mean its machines, and not this computer. */
export function hasProfile(): boolean {
  return Boolean(process.env["KEELSON_PROFILE"]) || clusterNames(process.env).length > 0;
}
