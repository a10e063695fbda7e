import { join } from "node:path";
import { httpsUrl } from "@keelson/admin-client/places";

/** etcd's socket for the programs of its machine, in a directory that only etcd's group and root can enter. */
export const ETCD_SOCKET = "/run/etcd/etcd.sock";
export const PEER_PORT = 2380;

/** Returns the URL at which peers reach the member of a host. */
export function peerUrl(host: string): string {
  return httpsUrl(host, PEER_PORT);
}

/** The files of a machine in a cluster with mTLS. */
export class Layout {
  /** Keys and certificates, for root only. */
  readonly trust: string;
  /** What etcd needs of them. Its files belong to etcd's group. */
  readonly member: string;

  constructor(trustDirectory: string) {
    this.trust = join(trustDirectory, ".");
    this.member = `${this.trust}-etcd`;
  }

  /** The token that an adopted machine has made for itself. */
  get ownToken(): string {
    return join(this.trust, "join.env");
  }

  /** The key with which `osctl join` asks for admission, until fleetd has it. */
  get pendingKey(): string {
    return join(this.trust, "pending.key");
  }

  /** Further hosts for a server's certificate, one a line. */
  get aliases(): string {
    return join(this.trust, "aliases");
  }

  get services(): string {
    return join(this.trust, "services.json");
  }

  /** Variables of updated or locksmithd, and of the tools that root runs. */
  get clientVariables(): string {
    return join(this.trust, "clients.env");
  }

  /** Exists while the machine holds the reboot lock for `osctl reboot`. Has the id of the boot that is to end. */
  get rebooting(): string {
    return join(this.trust, "rebooting");
  }

  /** Exists from the drain for `osctl reboot` or `osctl shutdown` until the machine takes work again. */
  get drain(): string {
    return join(this.trust, "drain.json");
  }

  /** Exists from `osctl cluster recover` until the backups are suspended. */
  get quorumLoss(): string {
    return join(this.trust, "quorum-lost");
  }

  /** etcd.service reads it, and in a cluster with mTLS does not start without it. */
  get memberVariables(): string {
    return join(this.member, "etcd.env");
  }

  /** etcd.service does not start while it exists. */
  get noMember(): string {
    return join(this.member, "off");
  }
}
