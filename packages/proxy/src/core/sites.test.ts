import { expect, it } from "vitest";
import { planGuards } from "./guards.ts";
import { listSites } from "./sites.ts";
import type { HostRule } from "./table.ts";

const [office, home] = [["192.0.2.0/24"], ["198.51.100.7"]];
const WILDCARD: HostRule[] = [
  { host: "*.example", prefix: "", service: "any", allowedClients: office },
  { host: "*.example", prefix: "/api/admin", service: "any", allowedClients: home },
];

const describeHost = (...own: HostRule[]) =>
  listSites([...WILDCARD, ...own])
    .get("shop.example")
    ?.map(({ prefix, service, allowedClients }) => [prefix, service, allowedClients]);

it("gives a host without a root the places of its wildcard, with the service that gets their requests", () => {
  expect(describeHost({ host: "shop.example", prefix: "/api", service: "api" })).toEqual([
    ["/api/admin", "api", home],
    ["/api", "api", office],
    ["", "any", office],
  ]);
});

it("ignores the wildcard of a host with a root", () => {
  expect(describeHost({ host: "shop.example", prefix: "", service: "web" })).toEqual([["", "web", undefined]]);
});

it("numbers equal lists once, and lists open hosts only if another host has a list", () => {
  const open = { host: "shop.example", prefix: "", service: "web" };
  const closed = { ...open, host: "blog.example", allowedClients: [...office] };
  expect(planGuards([...WILDCARD, open, closed])).toMatchObject({ networks: [home, office], openHosts: [open.host] });
  expect(planGuards([open]).openHosts).toEqual([]);
});

it("puts the shadowed lists of a path behind the place that gets its requests", () => {
  const shadowed = { service: "web", allowedClients: ["10.0.0.0/8"] };
  const rules = [
    { host: "a", prefix: "", service: "web" },
    { host: "a", prefix: "/admin", service: "admin", shadowed },
  ];
  expect(listSites(rules).get("a")).toMatchObject([
    { prefix: "/admin", service: "admin", allowedClients: undefined },
    { prefix: "/admin", ...shadowed },
    { prefix: "", service: "web", allowedClients: undefined },
  ]);
});
