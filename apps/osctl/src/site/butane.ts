/** What the machines of a site have in common. */
export interface SiteSettings {
  readonly sshKeys: readonly string[];
  /** For machines with an address. Default: the first address of their network. */
  readonly gateway?: string | undefined;
  /** Default: the gateway. */
  readonly dns?: string | undefined;
  readonly updateServer?: string | undefined;
}

/** A machine of a site. */
export interface SiteMachine {
  readonly name: string;
  readonly role: "server" | "worker";
  /** Such as `192.168.122.11/24`. Undefined for DHCP. */
  readonly address?: string | undefined;
}

/** Returns the Butane file of a new machine. It has no secret. */
export function butaneOf({ name, role, address }: SiteMachine, settings: SiteSettings): string {
  const gateway = settings.gateway ?? firstAddressOf(address ?? "");
  const files = {
    "/etc/hostname": [name],
    "/etc/systemd/network/10-lan.network": address && [
      "[Match]",
      "Type=ether",
      "Kind=!*",
      "[Network]",
      `Address=${address}`,
      `Gateway=${gateway}`,
      `DNS=${settings.dns ?? gateway}`,
    ],
    "/etc/keelson/fleet.env": address && [`FLEET_PUBLIC_IP=${hostOf(address)}`],
    "/etc/keelson/update.env": settings.updateServer && [`UPDATED_CINCINNATI_BASE_URL=${settings.updateServer}`],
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

/** Returns an address without the length of its prefix. */
export function hostOf(address: string): string {
  return address.replace(/\/.*/, "");
}

function firstAddressOf(address: string): string {
  const [host = "", bits] = address.split("/");
  const number = host.split(".").reduce((sum, part) => sum * 256 + Number(part), 0);
  const first = number - (number % 2 ** (32 - Number(bits))) + 1;
  return [24, 16, 8, 0].map((shift) => (first >>> shift) & 255).join(".");
}
