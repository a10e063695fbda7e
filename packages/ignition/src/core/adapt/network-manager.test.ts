import { expect, it } from "vitest";
import { networkFiles } from "./network-manager.ts";

const translate = (type: string, settings: string) =>
  networkFiles(new Map([["lan", `[connection]\ntype=${type}\ninterface-name=lan\n${settings}`]]))[0]?.text;

it("reaches a gateway outside the subnet", () => {
  expect(translate("ethernet", "[ipv4]\nmethod=manual\naddress1=192.0.2.4/31,192.0.2.1")).toContain(
    "[Route]\nGateway=192.0.2.1\nGatewayOnLink=yes\n",
  );
});

it("gives a bond the MAC address that is named, and refuses a policy", () => {
  expect(translate("bond", "[ethernet]\ncloned-mac-address=52:54:00:AA:00:01")).toContain(
    "MACAddress=52:54:00:AA:00:01",
  );
  expect(() => translate("bond", "[ethernet]\ncloned-mac-address=random")).toThrow("unless it is an address");
});
