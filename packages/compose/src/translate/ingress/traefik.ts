// Translates the labels of Traefik 2 and 3 into keys of [X-Fleet].
import type { Node } from "../../node.ts";
import type { Output } from "../output.ts";
import { groupLabels, type Labels, splitList } from "./labels.ts";
import { type Effects, readMiddlewares, translateRedirect } from "./traefik-middlewares.ts";
import { parseRule } from "./traefik-rule.ts";

/** What the project says about its Traefik. */
export interface TraefikSetup {
  /** The labels of all services. A middleware may be defined on any of them. */
  readonly labels: Labels;
  readonly needsEnableLabel: boolean;
  /** Whether everybody can reach an entry point, on port 80 or 443. */
  readonly isPublic: (entryPoint: string) => boolean;
}

/** One host and prefix of one router. */
interface Route {
  readonly host: string;
  readonly prefix: string;
  readonly node: Node;
  readonly effects: Effects;
}

const KNOWN =
  /^traefik\.(?:enable|constraint-label|tags|(?:docker|swarm)\.(?:network|lbswarm)|http\.(?:routers|services|middlewares)\..*)$/;
const ROUTER_OPTIONS =
  /^(?:rule|entrypoints|middlewares|service|priority|tls|tls\.(?:certresolver|domains\[\d+\]\.\w+)|observability\..*)$/;
const REMEDY = "remove Traefik's labels from this service, and write Host in x-fleet";

/** Reports whether the labels of a service ask Traefik for requests. */
export function usesTraefik(labels: Labels): boolean {
  return (
    labels.get("traefik.enable")?.isTrue !== false &&
    labels.keys().some((name) => /^traefik\.(?!enable$|docker\.|http\.middlewares\.)/.test(name))
  );
}

/** Translates the routers of one service. */
export function translateTraefik(out: Output, labels: Labels, setup: TraefikSetup): void {
  if (setup.needsEnableLabel && !labels.has("traefik.enable"))
    return out.service.warn("has labels for Traefik, which have no effect without traefik.enable=true");
  for (const [name, node] of labels)
    if (name.startsWith("traefik.") && !KNOWN.test(name))
      node.refuse(
        /^traefik\.(?:tcp|udp)\./.test(name)
          ? "cannot be translated: publish the port with ports"
          : `is not a label of Traefik 2 or 3: ${REMEDY}`,
      );
  const services = groupLabels(labels, "traefik.http.services");
  const routes = [...groupLabels(labels, "traefik.http.routers").values()].flatMap((router) =>
    readRouter(router, services, setup),
  );
  if (routes.length === 0) return;
  for (const same of Map.groupBy(routes, ({ host, prefix }) => host + prefix).values())
    addRoute(out, chooseRoute(same));
  translateServices(out, services);
}

/** Refuses the restrictions in the labels of a service whose hosts come from `x-fleet`, unless that has restrictions too. */
export function checkUntranslatedRouters(out: Output, labels: Labels, setup: TraefikSetup): void {
  if ((out.last("BasicAuth") ?? out.last("AllowIP")) !== undefined) return;
  for (const router of groupLabels(labels, "traefik.http.routers").values())
    if (describeRestrictions(readMiddlewares(router.get("middlewares"), setup.labels)) !== "")
      router
        .get("middlewares")
        ?.refuse(
          "restricts access, but x-fleet has Host, which replaces the labels: remove Host, or add BasicAuth or AllowIP there",
        );
}

function readRouter(router: Labels, services: ReadonlyMap<string, Labels>, setup: TraefikSetup): Route[] {
  for (const [option, node] of router)
    if (!ROUTER_OPTIONS.test(option) && !(option === "tls.options" && node.text === "default"))
      node.refuse("has no equivalent in the ingress, and may restrict access: remove it");
  const [node, entryPoints, service] = ["rule", "entrypoints", "service"].map((option) => router.get(option));
  if (node === undefined)
    return [...router.values()][0]?.refuse("belongs to a router without a rule: add one with Host(`NAME`)") ?? [];
  router.get("priority")?.warn("has no effect: the rule with the longest path wins");
  if (entryPoints !== undefined && !splitList(entryPoints).some(setup.isPublic))
    entryPoints.refuse(
      "names no entry point on port 80 or 443, where the ingress would publish the service: name web or websecure, or use ports",
    );
  const effects = readMiddlewares(router.get("middlewares"), setup.labels);
  const serviceName = service?.text.toLowerCase().replace(/@(?:docker|swarm)$/, "");
  const isRedirect = effects.isRedirectToHttps || effects.redirects.length > 0;
  if (serviceName !== undefined && !services.has(serviceName) && services.size > 0 && !isRedirect)
    service?.refuse(`names ${service.text}, which the labels of this container do not define: ${REMEDY}`);
  const matches = parseRule(node.text) ?? node.refuse(`can only combine Host, PathPrefix and Path: ${REMEDY}`) ?? [];
  if (matches.some(({ isExact }) => isExact)) node.warn("also matches what is below its Path");
  return matches.flatMap(({ host, prefix = "" }) =>
    host === undefined
      ? (node.refuse("needs Host(`NAME`), because all projects share the ingress") ?? [])
      : { host, prefix, node, effects },
  );
}

const describeRestrictions = ({ settings }: Effects): string =>
  [settings.get("BasicAuth"), settings.get("AllowIP")].flatMap((setting) => setting?.items ?? []).join();

/** HTTP and HTTPS often have separate routers. The ingress has one rule for both, which must have the restrictions of either. */
function chooseRoute([first, ...others]: readonly Route[]): Route | undefined {
  const weigh = ({ effects }: Route) =>
    (describeRestrictions(effects) === "" ? 0 : 100) + effects.settings.size + effects.redirects.length;
  const [chosen, ...rest] = first === undefined ? [] : [first, ...others].toSorted((a, b) => weigh(b) - weigh(a));
  for (const { node, effects } of rest)
    if (chosen !== undefined && !["", describeRestrictions(chosen.effects)].includes(describeRestrictions(effects)))
      node.refuse("has the same host and path as another router, but other restrictions: give both the same");
  return chosen;
}

function addRoute(out: Output, route: Route | undefined): void {
  if (route === undefined) return;
  const { host, prefix, node, effects } = route;
  out.add("X-Fleet", "Host", host + prefix, node);
  for (const [key, setting] of effects.settings)
    out.add("X-Fleet", key, [host + prefix, ...setting.items].join(" "), setting.node);
  for (const options of effects.redirects) {
    const regex = options.get("redirectregex.regex") ?? node;
    const values =
      translateRedirect(options, host, prefix) ??
      regex.refuse("does more than to replace the beginning of a URL: let the application redirect") ??
      [];
    for (const value of values) out.add("X-Fleet", "Redirect", value, regex);
  }
}

function translateServices(out: Output, services: ReadonlyMap<string, Labels>): void {
  const set = (key: string, value: string, node: Node) => {
    if (out.last(key) === undefined) out.add("X-Fleet", key, value, node);
    else if (out.last(key) !== value)
      node.refuse(
        "differs from another service of this container, but the ingress reaches only one port of it: publish the other with ports",
      );
  };
  for (const [name, node] of [...services.values()].flatMap((options) => [...options])) {
    const option = name.replace(/^loadbalancer\./, "");
    if (option === "server.port") set("Port", `${node.text}/http`, node);
    else if (option === "server.scheme" && node.text === "h2c") set("GRPC", "true", node);
    else if (option === "healthcheck.path") set("HealthPath", node.text, node);
    else if (option.startsWith("sticky") && node.text !== "false") set("Sticky", "true", node);
    else if (
      !/^(?:sticky|healthcheck\.|responseforwarding\.|server\.scheme=http$|passhostheader=true$)/.test(
        `${option}=${node.text}`,
      )
    )
      node.refuse(
        "has no equivalent in the ingress, which speaks plain HTTP to a container and passes the host on: remove it",
      );
  }
}
