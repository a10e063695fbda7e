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

it.each(["m1", "10.0.0.1/", "10.0.0.1/33", "10.0.0.1/8/8"])("refuses the address %s", (text) => {
  expect(() => parseAddress(text)).toThrow("is not an address such as");
});
