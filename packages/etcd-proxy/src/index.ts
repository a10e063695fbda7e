export { commonNameOf, ProxyRightsError } from "./own-rights.ts";
export { EtcdProxy, type EtcdProxyOptions } from "./proxy.ts";
