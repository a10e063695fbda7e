import type { ApiRequest } from "@keelson/fleet";
import type { Assignment } from "./core/index.ts";
import type { VolumeCluster } from "./port.ts";

/** A request for `/fleet/v1/volume-data/<assignment>/<protocol>/<path>` whose caller has been verified. */
export interface DataRequest {
  readonly request: ApiRequest;
  /** What follows the protocol, without a leading or trailing slash. It is not decoded. */
  readonly path: string;
  /** `signal` aborts when the assignment ends. */
  readonly assignment: Assignment & { readonly signal: AbortSignal };
  readonly cluster: VolumeCluster;
  readonly repositoryDirectory: string;
  /** The same directories as in the `WorkOrder` of this assignment. They need not exist. */
  readonly operationDirectory: string;
  readonly runtimeDirectory: string;
}
