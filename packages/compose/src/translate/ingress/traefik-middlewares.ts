// Translates Traefik's middlewares. One that might restrict access is either translated or refused.
import type { Node } from "../../node.ts";
import { groupLabels, type Labels, splitList } from "./labels.ts";

/** What the middlewares of one router do. */
export interface Effects {
  /** Keys of [X-Fleet] with their items. */
  readonly settings: Map<
    "StripPrefix" | "BasicAuth" | "AllowIP",
    { readonly items: readonly string[]; readonly node: Node }
  >;
  /** Options of `redirectregex`. */
  readonly redirects: Labels[];
  isRedirectToHttps: boolean;
}

const KEYS = {
  "stripprefix.prefixes": "StripPrefix",
  "basicauth.users": "BasicAuth",
  "ipallowlist.sourcerange": "AllowIP",
  "ipwhitelist.sourcerange": "AllowIP",
} as const;
/** The ingress already behaves like this, or the difference is invisible. */
const SATISFIED =
  /^(?:redirectscheme\.|redirectregex\.|stripprefix\.forceslash$|basicauth\.realm$|retry\.|headers\.(?:ssl|customrequestheaders\.x-forwarded-(?:proto|port|ssl)$))/;
/** An application works without these. */
const DISPENSABLE =
  /^(?:compress|buffering\.|basicauth\.removeheader$|headers\.(?:sts|forcests|framedeny|customframeoptions|contenttypenosniff|browserxssfilter|referrerpolicy|permissionspolicy|featurepolicy|contentsecuritypolicy|customresponseheaders\.(?!access-control)))/;
const CHAIN_DEPTH_MAX = 10;

/** Returns the effects of the middlewares that a label names. `labels` are those of the whole project. */
export function readMiddlewares(list: Node | undefined, labels: Labels): Effects {
  const definitions = groupLabels(labels, "traefik.http.middlewares");
  const effects: Effects = { settings: new Map(), redirects: [], isRedirectToHttps: false };
  const visit = (node: Node | undefined, depth: number): void => {
    for (const name of new Set(splitList(node))) {
      const options = definitions.get(name.toLowerCase().replace(/@(?:docker|swarm)$/, ""));
      if (options === undefined || depth > CHAIN_DEPTH_MAX)
        return node?.refuse(
          `names ${name}, which no label of this project defines. It may restrict access, so define it in labels, or remove it`,
        );
      for (const [option, value] of options) {
        if (option === "chain.middlewares") visit(value, depth + 1);
        else readOption(effects, option, value);
      }
      if (options.has("redirectregex.regex")) effects.redirects.push(options);
    }
  };
  visit(list, 0);
  return effects;
}

function readOption(effects: Effects, option: string, node: Node): void {
  if (option === "redirectscheme.scheme" && node.text === "https") effects.isRedirectToHttps = true;
  if (Object.hasOwn(KEYS, option)) {
    const key = KEYS[option as keyof typeof KEYS];
    if (splitList(node).length === 0) node.refuse("is empty: is a variable not set?");
    else if (effects.settings.has(key)) node.refuse("is the second middleware of its kind in one router: merge them");
    effects.settings.set(key, { items: splitList(node), node });
  } else if (DISPENSABLE.test(option))
    node.warn("has no effect: the ingress passes requests and responses on as they are");
  else if (!SATISFIED.test(option))
    node.refuse(
      "has no equivalent in the ingress. Let the application do this, and remove the middleware from its routers",
    );
}

/** The paths that calendar and contact servers commonly redirect. */
const WELL_KNOWN = ["carddav", "caldav", "webfinger", "nodeinfo"].map((name) => `/.well-known/${name}`);

/**
 * Returns the values of `Redirect=` that have the effect of a `redirectregex` on one host, or undefined if there are none. The expression is tried
 * on sample URLs, and must either replace their beginning or match well-known paths.
 */
export function translateRedirect(options: Labels, host: string, prefix: string): string[] | undefined {
  const [pattern = "", replacement = ""] = ["regex", "replacement"].map(
    (key) => options.get(`redirectregex.${key}`)?.text,
  );
  const status = options.get("redirectregex.permanent")?.isTrue === true ? 308 : 307;
  const expression = compile(pattern);
  if (expression === undefined) return undefined;
  const apply = (path: string) => {
    const urls = [`https://${host}${path}`, `http://${host}${path}`];
    const target = urls
      .find((url) => expression.test(url))
      ?.replace(expression, replacement.replaceAll(/\$\{(\d)\}/g, "$$$1"));
    return target && URL.parse(target, urls[0])?.href;
  };
  const [to, ...others] = ["/", "/sample/path?query"].map((rest) => {
    const target = apply(prefix + rest);
    return target?.endsWith(rest) ? target.slice(0, -rest.length) : target && "";
  });
  if (to && others.every((other) => other === to))
    return to.replace(/^https?:\/\//, "") === host + prefix ? [] : [`${host}${prefix} ${to} ${status}`];
  if (to !== undefined || others[0] !== undefined) return undefined;
  const found = WELL_KNOWN.flatMap((path) => (apply(path) ? `${host}${path} ${apply(path)} ${status}` : []));
  // An expression without a path is meant for another host of the router.
  return found.length > 0 || /^\^?[^/]*\/\/[^/]*(?:\/?\(?\/?\.[*+]\)?)?\$?$/.test(pattern.replaceAll("\\/", "/"))
    ? found
    : undefined;
}

function compile(pattern: string): RegExp | undefined {
  try {
    return new RegExp(pattern);
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}
