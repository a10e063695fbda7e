/** Names of the files that fleetd writes for other programs of its machine. */
export const FILES = {
  machine: "machine.pem",
  caBundle: "authorities.pem",
  revoked: "revoked",
  tlsMode: "door.json",
  /** Written by etcd, beside its socket. */
  plainClients: "plain-clients.json",
} as const;
