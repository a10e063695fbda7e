export { ACCESS_KINDS, type Access, type AccessKind, findGuard, listEnclosing, resolveAccess } from "./access.ts";
export { addressAt, ipv4Number, locateReplica, SERVICE_SUBNETS, serviceAddress, subnetsOverlap } from "./addresses.ts";
export { createPlainGroup, identifyGroup, nameDefaultNetwork } from "./callers.ts";
export { nameFiles } from "./names.ts";
export { NO_OUTCOMES, type Outcomes, subtractOutcomes, sumOutcomes } from "./outcomes.ts";
export { SYNTAX } from "./syntax.ts";
export {
  CHALLENGE_PATH,
  DEFAULT_HEALTH_CHECK,
  DNS_PORT,
  DOMAIN,
  DYNAMIC_PORT_MIN,
  type Endpoint,
  type Group,
  type HealthCheck,
  HOLD_MS,
  type HostRule,
  type Ingress,
  isHttp,
  PAGE_BYTES_MAX,
  type ProxiedService,
  type ProxyKeys,
  type Relay,
  type Route,
  type RouteId,
  routeOf,
  SELF_CHECK_TOKEN,
  type Slot,
  type Table,
  VISITOR_ADDRESS,
} from "./table.ts";
export { listContainerNames, listLocalNames, nameHost } from "./zones.ts";
