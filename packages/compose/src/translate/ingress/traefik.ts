// Translates the labels of Traefik 2 and 3 into keys of [X-Fleet].
import type { Node } from "../../node.ts";
import type { Project } from "../../read/project.ts";
import type { Output } from "../output.ts";
import { checkSharedNetwork, findLimitedPort } from "./docker-tools.ts";
import { GUARD_KEYS } from "./guard.ts";
import { groupLabels, type Labels, readLabels } from "./labels.ts";
import { type Route, translateRoutes, warnOfUnseenProxy } from "./routes.ts";
import { type Middlewares, readMiddlewares } from "./traefik-middlewares.ts";
import { type Context, listEntryPoints, REMEDY, readRouter } from "./traefik-routers.ts";
import { assumeTraefikSetup, readTraefikSetup } from "./traefik-setup.ts";

const KNOWN =
  /^traefik\.(?:enable|constraint-label|tags|(?:docker|swarm)\.(?:network|lbswarm)|http\.(?:routers|services|middlewares)\..*)$/;
/** The sections that Traefik decodes. Other labels that begin with `traefik.` can serve its constraints. */
const DECODED = /^traefik\.(?:http|tcp|udp|tls|docker|swarm)/;
const [ROUTERS, SERVICES] = ["traefik.http.routers", "traefik.http.services"];

/** Reports whether the labels of a service ask Traefik for requests. */
export function usesTraefik(service: Node): boolean {
  const labels = readLabels(service);
  return (
    labels.get("traefik.enable")?.text !== "false" &&
    labels.keys().some((name) => /^traefik\.(?!enable$|docker\.|http\.middlewares\.)/.test(name))
  );
}

/** Translates the routers of a project. `traefik` is undefined if the proxy is not in the project. */
export function translateTraefik(project: Project, outputs: readonly Output[], traefik: Node | undefined): void {
  const setup = traefik === undefined ? assumeTraefikSetup(project) : readTraefikSetup(project, traefik);
  const enabled = new Map<Node, Labels>();
  for (const service of new Set([...project.services.values(), ...(traefik === undefined ? [] : [traefik])])) {
    const labels = setup.select(service);
    if (typeof labels !== "string") enabled.set(service, labels);
    else if (usesTraefik(service)) service.warn(`has labels for Traefik, which have no effect because ${labels}`);
  }
  const context = { ...setup, middlewares: collectMiddlewares([...enabled.values()], setup.files) };
  const ownHosts = new Map(outputs.filter((out) => out.last("Host") !== undefined).map((out) => [out.service, out]));
  for (const [service, out] of ownHosts)
    checkReplacedRouters(out, usesTraefik(service) ? readLabels(service) : new Map(), context);
  if (traefik !== undefined && ownHosts.values().some((out) => GUARD_KEYS.every((key) => out.last(key) === undefined)))
    findLimitedPort(traefik)?.refuse(
      "limits the proxy to one address, but the ingress answers on all. Write BasicAuth or AllowIP in the x-fleet of each service that needs it, and remove the address",
    );
  const translated = new Map([...enabled].filter(([service]) => !ownHosts.has(service)));
  checkUniqueNames([...translated.values()]);
  const routes = [...translated].flatMap(([service, labels]) => {
    const out = outputs.find((one) => one.service === service);
    return out === undefined ? readOtherRouters(labels, "docker", context) : readService(out, labels, context);
  });
  const places = translateRoutes(
    [...routes, ...setup.files.flatMap((file) => readOtherRouters(file, "file", context))],
    (prefix) => `(Path(\`${prefix}\`) || PathPrefix(\`${prefix}/\`))`,
  );
  for (const out of new Set(places.map((place) => place.out))) {
    translateServices(out, groupLabels(enabled.get(out.service) ?? new Map(), SERVICES));
    if (traefik !== undefined) checkSharedNetwork(traefik, out.service);
  }
  if (traefik === undefined) warnOfUnseenProxy(places, "Traefik and its settings are not in this project");
  else if (traefik.peek("build") !== undefined) warnOfUnseenProxy(places, "the image of Traefik may contain settings");
}

function collectMiddlewares(services: readonly Labels[], files: readonly Labels[]): Middlewares {
  const all = new Map<string, Labels[]>();
  for (const labels of services)
    for (const [name, options] of groupLabels(labels, "traefik.http.middlewares"))
      all.getOrInsert(`${name}@docker`, []).push(options);
  for (const file of files)
    for (const [name, options] of groupLabels(file, "http.middlewares"))
      all.getOrInsert(`${name}@file`, []).push(options);
  return all;
}

/** Traefik drops or merges the routers and services that several containers define. */
function checkUniqueNames(services: readonly Labels[]): void {
  for (const prefix of [ROUTERS, SERVICES]) {
    const seen = new Set<string>();
    for (const [name, options] of services.flatMap((labels) => [...groupLabels(labels, prefix)])) {
      if (seen.has(name))
        [...options.values()][0]?.refuse(`uses the name ${name}, as another service does: rename one`);
      seen.add(name);
    }
  }
}

/** Reads the routers that are not translated. They still matter, because they can take requests away from those that are. */
function readOtherRouters(labels: Labels, provider: "docker" | "file", context: Context): Route[] {
  return [...groupLabels(labels, provider === "file" ? "http.routers" : ROUTERS).values()].flatMap((options) => {
    const routes = readRouter({ options, provider, isOwn: false }, context);
    if (options.get("service")?.text !== "api@internal" && routes.some(({ target }) => target === "elsewhere"))
      options
        .get("rule")
        ?.warnOfLoss("has no effect: only the routers in the labels of deployed services are translated");
    return routes;
  });
}

function readService(out: Output, labels: Labels, context: Context): Route[] {
  if (!usesTraefik(out.service)) return [];
  out.service
    .peek("label_file")
    ?.refuse("is not read, but may add middlewares for Traefik: move its labels into labels");
  for (const [name, node] of labels) {
    if (name === "") node.with(null, "labels").refuse("has an empty item: is a variable not set?");
    else if (/^traefik\.(?:tcp|udp)\./.test(name)) node.refuse("cannot be translated: publish the port with ports");
    else if (
      name.startsWith("traefik.") &&
      !KNOWN.test(name) &&
      (context.entryPoints === undefined || DECODED.test(name))
    )
      node.refuse(`is not a label of Traefik 2 or 3: ${REMEDY}`);
  }
  const services = [...groupLabels(labels, SERVICES).keys()];
  const implicit = `${out.service.origin.key}-${out.project.name}`.replaceAll("_", "-");
  const routers = [...groupLabels(labels, ROUTERS).values()];
  const routes = routers.flatMap((options) => {
    const name = options.get("service")?.text.replace(/@(?:docker|swarm)$/, "");
    if (name === undefined && services.length > 1)
      options.get("rule")?.refuse("belongs to a router that names none of the container's services: add its service");
    const isOwn = name === undefined || (services.length === 0 ? [implicit] : services).includes(name);
    return readRouter({ options, provider: "docker", out, isOwn }, context);
  });
  const isPublished = routes.some(({ target }) => target === out);
  for (const options of routers.filter((one) => listEntryPoints(one, context).length === 0)) {
    const node = options.get("entrypoints") ?? options.get("rule");
    const text = "has no entry point that is open to everybody on port 80 or 443";
    // An unknown entry point of another project's Traefik may be public, and its router may be the one with the password.
    if (isPublished && context.entryPoints !== undefined) node?.warnOfLoss(`${text}, so the router is left out`);
    else
      node?.refuse(
        `${text}, as the ingress is: name one that Traefik publishes there, or write Host and AllowIP in x-fleet`,
      );
  }
  if (!isPublished && routes.length > 0)
    routes
      .find(({ target }) => target === "nowhere")
      ?.node.refuse(
        "publishes nothing, because it only redirects to HTTPS, or its use of TLS does not fit its port: give a router the entry point for port 443 and tls=true, or write Host in x-fleet",
      );
  return routes;
}

/** Refuses to drop the restrictions of a service whose hosts come from `x-fleet`, unless that has restrictions of the same kinds. */
function checkReplacedRouters(out: Output, labels: Labels, context: Context): void {
  if (usesTraefik(out.service))
    out.service.warn("has labels for Traefik, which have no effect because x-fleet has Host");
  const routers = [...groupLabels(labels, ROUTERS).values()];
  // Without routers, the lists of the entry points still show how the project's services are meant to be protected.
  for (const options of routers.length > 0 ? routers : [new Map<string, Node>()]) {
    const shared = listEntryPoints(options, context).map(([, { middlewares }]) => middlewares);
    const { guard, problems } = readMiddlewares([...shared, options.get("middlewares")], "docker", context.middlewares);
    if (GUARD_KEYS.every((key) => out.last(key) === undefined)) for (const [node, text] of problems) node.refuse(text);
    for (const key of GUARD_KEYS.filter((one) => out.last(one) === undefined))
      guard[key]?.node.refuse(
        `restricts access, but the x-fleet of ${out.name} has Host, which replaces Traefik's settings: add ${key} there, or remove Host`,
      );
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
