import type { NetworkInterfaceInfo } from "node:os";
import type { Fleetd } from "@keelson/fleet";
import { chooseAddress, machineAddress } from "@keelson/host/address";
import { silentLogger } from "@keelson/types";
import { expect, it, vi } from "vitest";
import { loadConfig } from "./config.ts";
import { LiveSettings } from "./live-settings.ts";

function start(env: Record<string, string>) {
  const reconfigure = vi.fn<Fleetd["reconfigure"]>(async () => {});
  const read = () => loadConfig(new Map([["machine_id", "m1"]]), env, "/dev/null");
  const config = { ...read(), machine: { id: "m1", name: "a", publicIp: env["FLEET_PUBLIC_IP"] ?? "", metadata: {} } };
  return { reconfigure, settings: new LiveSettings({ reconfigure }, config, read, silentLogger) };
}

it("publishes the address that the machine gets after fleetd has started, and each later one", async () => {
  const { reconfigure, settings } = start({});
  for (const address of ["", "10.0.0.1", "10.0.0.1", "", "10.0.0.2"]) await settings.followAddress(() => address);
  const machine = (publicIp: string) => [
    expect.objectContaining({ machine: { id: "m1", name: "a", publicIp, metadata: {} } }),
  ];
  expect(reconfigure.mock.calls).toEqual([machine("10.0.0.1"), machine("10.0.0.2")]);
});

it("keeps the address of the settings", async () => {
  const { reconfigure, settings } = start({ FLEET_PUBLIC_IP: "10.0.0.9" });
  await settings.followAddress(() => "10.0.0.1");
  expect(reconfigure).not.toHaveBeenCalled();
});

it("the machine keeps an address while an interface has it", () => {
  expect(machineAddress("127.0.0.1")).toBe("127.0.0.1");
  expect(machineAddress("192.0.2.1")).not.toBe("192.0.2.1");
});

it("the machine's address is that of the default route, not of a VPN that takes half of all addresses", () => {
  const row = (name: string, mask: string) => [name, "00000000", "0108080A", "0003", "0", "0", "0", mask].join("\t");
  const routes = `Iface\tDestination\n${row("tun0", "00000080")}\n${row("eth0", "00000000")}\n`;
  const at = (address: string) => [{ address, family: "IPv4", internal: false } as NetworkInterfaceInfo];
  expect(chooseAddress(routes, { tun0: at("10.8.0.2"), eth0: at("192.0.2.10") })).toBe("192.0.2.10");
});
