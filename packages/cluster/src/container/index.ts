export { ClusterNetwork } from "../network/network.ts";
export { ContainerMachine, clearPacketFilter } from "./machine.ts";
export {
  ContainerProvider,
  type ContainerProviderOptions,
  type CreateContainerProviderOptions,
  createContainerProvider,
  whyNotContainer,
} from "./provider.ts";
