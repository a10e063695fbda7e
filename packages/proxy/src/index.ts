export { EmbeddedProxy } from "./embedded/client.ts";
export { type Proxy, ProxyError, type ProxyStatus, type ResponsesBySlot, type Traffic } from "./port.ts";
export { listeningPorts, listTcpPeers, machineRoutes } from "./proc-net.ts";
export { rangeProblem, SystemProxy } from "./system-proxy.ts";
