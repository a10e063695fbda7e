import { expect, it } from "vitest";
import { isOfSystem } from "./same-files.ts";

it.for([
  ["/usr/local/shop/httpd.conf", false],
  ["/usr/src/shop", false],
  ["/usr/share/nginx/html", false],
  ["/srv/shop", false],
  ["/usr/share/zoneinfo/UTC", true],
  ["/usr/bin/docker", true],
  ["/etc/localtime", true],
  ["/var/log", true],
] as const)("tells whether %s belongs to the system: %s", ([path, expected]) => {
  expect(isOfSystem(path)).toBe(expected);
});
