import { expect, it } from "vitest";
import { butaneOf } from "./butane.ts";
import { parseAddress } from "./create.ts";

it.each([
  ["192.168.122.11", "192.168.122.1"],
  ["10.3.7.9/16", "10.3.0.1"],
  ["203.0.113.200/26", "203.0.113.193"],
])("a machine at %s has the gateway %s", (address, gateway) => {
  expect(butaneOf({ name: "m1", role: "server", address: parseAddress(address) }, { sshKeys: [] })).toContain(
    `Gateway=${gateway}\n`,
  );
});

it("leaves the network to DHCP, and keeps the comment of a key as text", () => {
  const text = butaneOf({ name: "m1", role: "server" }, { sshKeys: ['ssh-ed25519 AAAA ann: "#1"'] });
  expect(text).not.toContain("10-lan.network");
  expect(text).toContain('- "ssh-ed25519 AAAA ann: \\"#1\\""\n');
});

it.each(["m1", "10.0.0.1/", "10.0.0.1/33", "10.0.0.1/8/8", "10.0.0.1@", "10.0.0.1@a\nb"])(
  "refuses the address %s",
  (text) => {
    expect(() => parseAddress(text)).toThrow("is not an address such as");
  },
);

it.each([
  ["10.0.0.5@eno1", "[Match] Name=eno1 [Network] Address=10.0.0.5/24 Gateway=10.0.0.1"],
  ["10.0.0.5/8@52:54:00:AB:00:01", "[Match] PermanentMACAddress=52:54:00:AB:00:01 [Network] Address=10.0.0.5/8"],
  ["10.0.0.5/32", "[Route] Gateway=10.0.0.1 GatewayOnLink=yes"],
  ["203.0.113.5/29", "[Route] Gateway=10.0.0.1 GatewayOnLink=yes"],
])("configures the interface and the route for %s", (address, want) => {
  const text = butaneOf(
    { name: "m1", role: "server", address: parseAddress(address) },
    { sshKeys: [], gateway: "10.0.0.1" },
  );
  expect(text.replaceAll(/\s+/g, " ")).toContain(want);
});

it("does not guess the gateway of a /32", () => {
  expect(() => butaneOf({ name: "m1", role: "server", address: "10.0.0.5/32" }, { sshKeys: [] })).toThrow("--gateway");
});
