import { FlagError } from "@keelson/cli";
import { formatWindowSettings } from "./maintenance-window.ts";

/** What the machines of a site have in common. */
export interface SiteSettings {
  readonly sshKeys: readonly string[];
  /** For machines with an address. Default: the first address of their network. */
  readonly gateway?: string | undefined;
  /** Default: the gateway. */
  readonly dns?: string | undefined;
  readonly updateServer?: string | undefined;
  /** Such as `Sat 02:00-05:00 Europe/Berlin`. Without it, machines reboot for updates at any time. */
  readonly maintenanceWindow?: string | undefined;
}

/** A machine of a site. */
export interface SiteMachine {
  readonly name: string;
  readonly role: "server" | "worker";
  /** Such as `192.168.122.11/24`, or with a network interface `192.168.122.11/24@eno1`. Undefined for DHCP. */
  readonly address?: string | undefined;
}

/** Returns the Butane file of a new machine. It has no secret. */
export function butaneOf({ name, role, address }: SiteMachine, settings: SiteSettings): string {
  checkGateway(address, settings);
  const files = {
    "/etc/hostname": [name],
    "/etc/systemd/network/10-lan.network": address && formatNetwork(address, settings),
    "/etc/keelson/fleet.env": address && [`FLEET_PUBLIC_IP=${hostOf(address)}`],
    "/etc/keelson/update.env": settings.updateServer && [`UPDATED_CINCINNATI_BASE_URL=${settings.updateServer}`],
    "/etc/keelson/update.d/20-maintenance-window.toml": formatWindowSettings(settings.maintenanceWindow ?? "none"),
  };
  const keys = settings.sshKeys.map((key) => `        - ${JSON.stringify(key)}`);
  const lines = [
    `# The ${role} ${name}. It boots with secrets/${name}.ign, which is this file and a token.`,
    "# After a change: osctl cluster render before its first boot, and osctl apply with this file afterwards.",
    "variant: keelson",
    "version: 1.0.0",
    ...(keys.length === 0 ? [] : ["passwd:", "  users:", "    - name: core", "      ssh_authorized_keys:", ...keys]),
    "storage:",
    "  files:",
    ...Object.entries(files).flatMap(([path, content]) =>
      content
        ? [`    - path: ${path}`, "      contents:", "        inline: |", ...content.map((line) => `          ${line}`)]
        : [],
    ),
  ];
  return `${lines.join("\n")}\n`;
}

/** Returns the lines of a machine's .network file. */
function formatNetwork(given: string, settings: SiteSettings): string[] {
  const [address = "", device] = given.split("@");
  const { gateway = firstAddressOf(address), dns = gateway } = settings;
  const isInSubnet = firstAddressOf(address.replace(/^[^/]+/, gateway)) === firstAddressOf(address);
  // keelson-uplink.service narrows these two lines to the interface that reaches the gateway.
  const match =
    device === undefined
      ? ["Type=ether", "Kind=!*"]
      : [`${device.includes(":") ? "PermanentMACAddress" : "Name"}=${device}`];
  const routing = isInSubnet
    ? [`Gateway=${gateway}`, `DNS=${dns}`]
    : [`DNS=${dns}`, "[Route]", `Gateway=${gateway}`, "GatewayOnLink=yes"];
  return ["[Match]", ...match, "[Network]", `Address=${address}`, ...routing];
}

/** @throws FlagError if the address has no subnet from which a gateway could be derived */
export function checkGateway(address: string | undefined, { gateway }: Pick<SiteSettings, "gateway">): void {
  if (gateway === undefined && address?.includes("/32"))
    throw new FlagError(`${address} has no subnet, so it needs a gateway: use --gateway, or "gateway" in cluster.json`);
}

/** Returns an address without the length of its prefix and its interface. */
export function hostOf(address: string): string {
  return address.replace(/\/.*/, "");
}

function firstAddressOf(address: string): string {
  const [host = "", bits] = address.split("/");
  const number = host.split(".").reduce((sum, part) => sum * 256 + Number(part), 0);
  const first = number - (number % 2 ** (32 - Number(bits))) + 1;
  return [24, 16, 8, 0].map((shift) => (first >>> shift) & 255).join(".");
}
