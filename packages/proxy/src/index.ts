export { EmbeddedProxy } from "./embedded/client.ts";
export {
  isContainerPathBlocked,
  isForwardingBlocked,
  listProbeArguments,
  type ProbeResult,
  probeHaproxy,
  probeNameServers,
  probePort,
} from "./path-probes.ts";
export {
  type FailedCheck,
  type FailedChecks,
  type Failure,
  type OutcomesBySlot,
  type Proxy,
  type ProxyChecks,
  ProxyError,
  type ProxyStatus,
  type Traffic,
} from "./port.ts";
export {
  countConnections,
  countSockets,
  hasUdpListener,
  listeningPorts,
  listTcpPeers,
  machineRoutes,
} from "./proc-net.ts";
export { listOwnAddresses } from "./system-floating.ts";
export { rangeProblem } from "./system-names.ts";
export { SystemProxy } from "./system-proxy.ts";
