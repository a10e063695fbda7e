import { expect, it } from "vitest";
import { Findings } from "./findings.ts";
import { checkSharedNetworks, checkSharedPaths } from "./neighbours.ts";

it("refuses a network that another project has joined, until the user consents", () => {
  const services = [
    { name: "shop-db", project: "shop", networks: ["shop_default", "shared"] },
    { name: "shop-web", project: "shop", networks: ["shop_default"] },
    { name: "blog-web", project: "blog", networks: ["blog_default"] },
    { name: "stats-web", project: "stats", networks: ["shared"] },
  ];
  const findings = new Findings();
  checkSharedNetworks("shop", services, ["shop:networks"], findings);
  expect(findings.problems).toEqual([]);
  checkSharedNetworks("shop", services, [], findings);
  expect(findings.problems).toEqual([expect.stringContaining("stats-web shares the network shared")]);
});

it("refuses a path that another project only reads", () => {
  const unitOf = (service: string, source: string) => {
    const value = `/usr/lib/rkt/rt-prepare %n --volume=v,kind=host,source=${source},readOnly=true --mount=volume=v,target=/v`;
    return { name: `${service}@1.service`, options: [{ section: "Service", name: "ExecStartPre", value }] };
  };
  const units = [
    unitOf("shop-web", "/srv/films"),
    unitOf("player-web", "/srv/films/new"),
    unitOf("monitor-agent", "/"),
    unitOf("blog-web", "/srv/blog"),
  ];
  const findings = new Findings();
  checkSharedPaths([{ name: "shop-web" }], units, ["/srv/films"], [], findings);
  expect(findings.problems).toEqual([expect.stringContaining("player-web@1.service belongs to another project")]);
});
