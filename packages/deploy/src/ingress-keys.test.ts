import { expect, it } from "vitest";
import { defineService } from "./testing.ts";

const HASH = `$2y$05$${"a".repeat(53)}`;
const define = (keys: string) =>
  defineService({ "web.container": `[Container]\nImage=web\n[X-Fleet]\nHost=a.example\n${keys}` });
const scope = { host: "a.example", prefix: "/admin" };

it.each([
  ["AllowIP=10.0.0.1, fd00::/8", { allowedClients: [{ network: "10.0.0.1" }, { network: "fd00::/8" }] }],
  ["AllowIP=A.example/admin/ 10.0.0.0/8", { allowedClients: [{ network: "10.0.0.0/8", scope }] }],
  [`BasicAuth=ann:${HASH}`, { logins: [{ user: "ann", hash: HASH }] }],
  [`BasicAuth=a.example/admin ann:${HASH.split("$").join("$$")}`, { logins: [{ user: "ann", hash: HASH, scope }] }],
  ["StripPrefix=/api/", { stripPrefixes: [{ prefix: "/api" }] }],
  [
    "Redirect=www.example https://A.example/",
    { hosts: [{ host: "a.example" }, { host: "www.example" }], redirects: [{ to: "https://a.example", status: 308 }] },
  ],
])("reads %s", async (keys, settings) => {
  expect(await define(keys)).toMatchObject({ settings });
});

it.each([
  "AllowIP=10.0.0.256 10.0.0.1",
  "AllowIP=10.0.0.0/33",
  "AllowIP=a.example",
  `BasicAuth=ann:${HASH.replace("05", "31")}`,
  "StripPrefix=/a'b",
  "Redirect=a.example b.example",
  "Redirect=a.example https://b.example/?q",
  "Redirect=a.example https://b.example 200",
])("refuses %s", async (keys) => {
  await expect(define(keys)).rejects.toThrow("web.container:5: ");
});

it("does not print a password that was given in place of a hash", async () => {
  await expect(define("BasicAuth=ann:hunter2")).rejects.toThrow(/^(?!.*hunter2).*htpasswd/s);
});
