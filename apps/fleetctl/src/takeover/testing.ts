import type { DockerContainer, DockerMount, DockerNetwork } from "./inventory.ts";

/** Returns a writable mount. A source that begins with a slash is a directory, and any other is a volume. */
export const mountOf = (name: string, target: string, more: Partial<DockerMount> = {}): DockerMount => ({
  name,
  source: name.startsWith("/") ? name : `/docker/${name}`,
  target,
  isVolume: !name.startsWith("/"),
  isWritable: true,
  ...more,
});

/** Returns a running container of the project `shop`. */
export const containerOf = (service: string, more: Partial<DockerContainer> = {}): DockerContainer => ({
  id: service,
  name: `shop-${service}-1`,
  project: "shop",
  directory: undefined,
  files: [],
  service,
  number: 1,
  isOneOff: false,
  dependsOn: [],
  imageName: service,
  imageId: `sha256:${service}`,
  process: {},
  restart: "no",
  isRunning: true,
  pid: undefined,
  exitCode: 0,
  hostName: service,
  hostsFile: "",
  startedAt: "2027-01-01T10:00:00Z",
  mounts: [],
  ports: [],
  usesHostNetwork: false,
  networks: [],
  attachments: [],
  ...more,
});

/** The default network of the project `shop`. */
export const NETWORK: DockerNetwork = {
  name: "shop_default",
  driver: "bridge",
  bridge: "br-0123456789ab",
  subnets: ["172.18.0.0/16"],
  hasIpv6: false,
  address: undefined,
};
