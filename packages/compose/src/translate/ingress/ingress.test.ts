import { describe, expect, it } from "vitest";
import { formatAssignments } from "../../print.ts";
import { load } from "../../testing.ts";
import { leaveOutDockerTools, translateProject } from "../project.ts";
import { parseRule } from "./traefik-rule.ts";

const TRAEFIK = { image: "traefik:v3", ports: ["80:80"], volumes: ["/var/run/docker.sock:/var/run/docker.sock"] };
const RULE = { "routers.a.rule": "Host(`a.example`)" };

/** Translates a service `web` next to a proxy that is left out. Labels are given without `traefik.http.`. */
function translate(labels: Readonly<Record<string, string>>, web: object = {}, proxy: object = {}, files = {}) {
  const named = Object.entries(labels).map(
    ([name, value]) => `${name.startsWith("traefik.") ? "" : "traefik.http."}${name}=${value}`,
  );
  const services = {
    proxy: { ...TRAEFIK, ...proxy },
    web: { image: "web", depends_on: ["proxy"], labels: named, ...web },
  };
  const project = leaveOutDockerTools(load(JSON.stringify({ services }), files));
  const units = translateProject(project, new Map()).map(({ assignments }) => formatAssignments(assignments));
  const keys = units
    .join("")
    .split("Project=shop\n")[1]
    ?.trim()
    .split("\n")
    .filter((line) => line !== "Alias=shop_web");
  return {
    count: units.length,
    keys,
    errors: [...project.report.errors].join("\n"),
    warnings: [...project.report.warnings].join("\n"),
  };
}

const withMiddleware = (options: Readonly<Record<string, string>>) => ({
  ...RULE,
  "routers.a.middlewares": "m@docker",
  ...Object.fromEntries(Object.entries(options).map(([name, value]) => [`middlewares.m.${name}`, value])),
});

it.each([
  ["Host(`A.example`, `b.example`)", "a.example b.example"],
  ['(Host("a") || Host(`b`)) && PathPrefix(`/x/`)', "a/x b/x"],
  ["Host(`a`) && Path(`/x`) || Host(`b`)", "a/x b"],
  ...[
    "",
    "Host(`a`) && !Path(`/x`)",
    "Host(`a`) && ClientIP(`10.0.0.0/8`)",
    "HostRegexp(`.+`)",
    "Host(`a b`)",
    "Host(`a`) && Host(`b`)",
    "(Host(`a`)",
    "Host(`a`) x",
  ].map((rule) => [rule, undefined]),
])("reads the rule %s", (rule = "", expected) => {
  expect(
    parseRule(rule)
      ?.map(({ host, prefix = "" }) => host + prefix)
      .join(" "),
  ).toBe(expected);
});

describe("Traefik's labels", () => {
  it.each<[Record<string, string>, string[]]>([
    [
      { ...RULE, "services.s.loadbalancer.server.port": "3000", "routers.a.tls.certresolver": "le" },
      ["Port=3000/http"],
    ],
    [
      { ...RULE, "services.s.loadbalancer.server.scheme": "h2c", "services.s.loadBalancer.sticky.cookie": "true" },
      ["GRPC=true", "Sticky=true"],
    ],
    [withMiddleware({ "stripprefix.prefixes": "/a,/b" }), ["StripPrefix=a.example /a /b"]],
    [withMiddleware({ "basicauth.users": "ann:$$1$$x" }), ["BasicAuth=a.example ann:$1$x"]],
    [
      { ...withMiddleware({ "chain.middlewares": "n" }), "middlewares.n.ipwhitelist.sourcerange": "10.0.0.0/8, ::1" },
      ["AllowIP=a.example 10.0.0.0/8 ::1"],
    ],
    [
      withMiddleware({ "redirectregex.regex": "^https?://a\\.(.+)", "redirectregex.replacement": "https://b.$${1}" }),
      ["Redirect=a.example https://b.example 307"],
    ],
    [
      withMiddleware({ "redirectregex.regex": "^https://www\\.(.*)", "redirectregex.replacement": "https://$${1}" }),
      [],
    ],
    [
      withMiddleware({
        "redirectregex.regex": "https://(.*)/.well-known/caldav",
        "redirectregex.replacement": "https://$$1/dav",
        "redirectregex.permanent": "true",
      }),
      ["Redirect=a.example/.well-known/caldav https://a.example/dav 308"],
    ],
    // The restriction of one router also applies to the other.
    [
      { "routers.plain.rule": "Host(`a.example`)", ...withMiddleware({ "ipallowlist.sourcerange": "10.0.0.1" }) },
      ["AllowIP=a.example 10.0.0.1"],
    ],
  ])("translates %j", (labels, expected) => {
    expect(translate(labels)).toMatchObject({ count: 1, errors: "", keys: ["Host=a.example", ...expected] });
  });

  it.each<[Record<string, string>, string]>([
    [withMiddleware({ "forwardauth.address": "http://auth" }), "no equivalent"],
    [withMiddleware({ "basicauth.usersfile": "/users" }), "no equivalent"],
    [withMiddleware({ "ipallowlist.sourcerange": "" }), "is empty"],
    [withMiddleware({ "chain.middlewares": "m" }), "may restrict access"],
    [
      withMiddleware({ "redirectregex.regex": "/(\\w+)/(\\w+)\\.php", "redirectregex.replacement": "/x" }),
      "let the application redirect",
    ],
    [{ ...RULE, "routers.a.middlewares": "auth@file" }, "may restrict access"],
    [{ ...RULE, "routers.a.tls.options": "mtls@file" }, "may restrict access"],
    [{ ...RULE, "routers.a.entrypoints": "internal" }, "no entry point on port 80"],
    [{ "routers.a.rule": "PathPrefix(`/`)" }, "needs Host"],
    [{ "traefik.frontend.rule": "Host:a.example" }, "not a label of Traefik 2 or 3"],
    [
      { ...RULE, "services.s.loadbalancer.server.port": "1", "services.t.loadbalancer.server.port": "2" },
      "only one port",
    ],
    [{ ...RULE, "services.s.loadbalancer.server.port": "1\nAllowIP=" }, "line break"],
  ])("refuses %j", (labels, message) => {
    expect(translate(labels).errors).toContain(message);
  });

  it("publishes nothing that Traefik would not", () => {
    expect(translate({ ...RULE, "traefik.enable": "false" }).keys).toEqual([]);
    expect(translate(RULE, {}, { command: ["--providers.docker.exposedByDefault=false"] }).keys).toEqual([]);
    const command = "--entryPoints.web.address=127.0.0.1:80";
    expect(translate({ ...RULE, "routers.a.entrypoints": "web" }, {}, { command }).errors).toContain("no entry point");
  });

  it("does not let x-fleet hide a restriction", () => {
    const own = { "x-fleet": { Host: "b.example" } };
    expect(translate(RULE, own)).toMatchObject({ errors: "", keys: ["Host=b.example"] });
    expect(translate(withMiddleware({ "basicauth.users": "a:b" }), own).errors).toContain("restricts access");
  });
});

it("translates the variables for nginx-proxy", () => {
  const environment = {
    VIRTUAL_HOST: "a.example,b.example",
    VIRTUAL_PORT: "81",
    VIRTUAL_PATH: "/x/",
    VIRTUAL_DEST: "/",
    NETWORK_ACCESS: "internal",
  };
  expect(translate({}, { environment }).keys).toEqual([
    "Host=a.example/x",
    "Host=b.example/x",
    "Port=81/http",
    "StripPrefix=/x",
    expect.stringMatching(/^AllowIP=.*10.0.0.0\/8/),
  ]);
});

it.each([
  { command: ["--entrypoints.web.http.middlewares=auth@docker"] },
  { environment: { TRAEFIK_ENTRYPOINTS_WEB_HTTP_MIDDLEWARES: "auth" } },
  { ports: ["10.0.0.1:80:80"] },
  { volumes: [...TRAEFIK.volumes, "./traefik.yml:/etc/traefik/traefik.yml"] },
  { image: "nginxproxy/nginx-proxy", volumes: [...TRAEFIK.volumes, "./users:/etc/nginx/htpasswd"] },
])("does not leave out a proxy that may restrict access itself: %j", (proxy) => {
  expect(
    translate(RULE, {}, proxy, { "traefik.yml": "entryPoints: { web: { http: { middlewares: [a] } } }" }).errors,
  ).toContain("Write BasicAuth or AllowIP");
});

it("leaves out no application that mounts Docker's socket", () => {
  expect(translate({}, { volumes: TRAEFIK.volumes }).errors).toContain("remove the mount");
});

it("warns that HTTPS has to be turned on again if the proxy served it", () => {
  expect(translate(RULE, {}, { ports: ["443:443"] }).warnings).toContain("over plain HTTP");
  expect(translate(RULE).warnings).not.toContain("over plain HTTP");
});
