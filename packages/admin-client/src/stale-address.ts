import { isForeignAddress } from "@keelson/host/address";
import { TrustDirectory } from "@keelson/trust";

/** Returns the remedy if this machine's certificate names an address that the machine does not have. */
export async function findStaleAddress(): Promise<string | undefined> {
  const { name = "", own } = (await new TrustDirectory().load()) ?? {};
  const [host = ""] = own?.hosts ?? [];
  return isForeignAddress(host) ? explainStaleAddress(name, host) : undefined;
}

/** Returns the remedy for a machine whose settings contain an address that it no longer has. */
export function explainStaleAddress(name: string, host: string): string {
  return `${name} announces the address ${host}, which none of its interfaces has. If its address has changed, correct the line FLEET_PUBLIC_IP=${host} in its /etc/keelson/fleet.env, and run there: systemctl restart fleetd`;
}
