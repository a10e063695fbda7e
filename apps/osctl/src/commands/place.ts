import { clusterNames } from "@keelson/desk/places";

/** Reports whether the user operates a closed cluster from here, so that `apply` and `update` mean its machines, and not this computer. */
export function isAtDesk(): boolean {
  return Boolean(process.env["KEELSON_PROFILE"]) || clusterNames(process.env).length > 0;
}
