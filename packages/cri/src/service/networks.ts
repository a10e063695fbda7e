import { join } from "node:path";
import { listOptional } from "@keelson/host/optional";
import { type NetworkConfig, parseNetworkConfig, readText } from "@keelson/pods/sandbox";
import { formatErrorChain } from "@keelson/types";
import { StateError } from "../errors.ts";

/**
 * Returns the network of pods: as with containerd, that of the first file by name. It is read for each pod, since a DaemonSet usually writes it
 * after kubelet has started.
 *
 * @throws StateError when there is none, or the file is invalid
 */
export async function podNetwork(directory: string): Promise<NetworkConfig> {
  const name = (await listOptional(directory)).find((each) => /\.(conf|conflist|json)$/.test(each));
  if (name === undefined) throw new StateError(`${directory} has no CNI configuration: install a network plugin`);
  const path = join(directory, name);
  try {
    return parseNetworkConfig((await readText(path)) ?? "", path);
  } catch (error) {
    throw new StateError(`the CNI configuration is invalid: ${formatErrorChain(error)}`, { path });
  }
}
