import { type Lookup, openstackNetwork, preferInterface } from "./instance.ts";

/** A cloud whose metadata service has the configuration that was given when a machine was created. */
export interface Cloud {
  readonly name: string;
  /** Texts of the firmware (DMI) that name the cloud: vendor, product or asset tag. */
  readonly firmware: RegExp;
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** A request that must come first. Its response goes into a header of the second one. */
  readonly token?: {
    readonly path: string;
    readonly headers: Readonly<Record<string, string>>;
    readonly header: string;
  };
  readonly isBase64?: boolean;
  /** Statuses that pass, in addition to 408, 429 and those from 500 on. */
  readonly repeated?: readonly number[];
  /** A disc that has the configuration if the service has none: a file that marks it, and the one to read. */
  readonly disc?: { readonly device: string; readonly mark: string; readonly path: string };
  readonly hostname: Lookup;
  readonly keys: readonly Lookup[];
  /** Path of the network's description, and its translation to cloud-init's format if it has another one. */
  readonly network?: { readonly path: string; readonly translate?: (text: string) => string };
}

/** Its disk `config-2` has the same paths. */
export const OPENSTACK: Cloud = {
  name: "openstack",
  firmware: /^(?:OpenStack (?:Foundation|Nova|Compute)|OpenStack|OpenTelekomCloud|HUAWEICLOUD|SAP CCloud VM)$/,
  path: "/openstack/latest/user_data",
  hostname: { path: "/openstack/latest/meta_data.json", json: ["hostname"] },
  keys: [{ path: "/openstack/latest/meta_data.json", json: ["public_keys"] }],
  network: { path: "/openstack/latest/network_data.json", translate: openstackNetwork },
};

const GCP = "/computeMetadata/v1";
/** With OS Login, IAM decides who may log in, and keys in the metadata grant nothing. The instance's setting overrides the project's. */
const OS_LOGIN = [`${GCP}/instance/attributes/enable-oslogin`, `${GCP}/project/attributes/enable-oslogin`];

/** Paths and headers are those of the providers' documentation. Their addresses are settings. */
export const CLOUDS: readonly Cloud[] = [
  {
    name: "aws",
    firmware: /^Amazon EC2$/,
    token: {
      path: "/latest/api/token",
      headers: { "x-aws-ec2-metadata-token-ttl-seconds": "21600" },
      header: "x-aws-ec2-metadata-token",
    },
    path: "/2019-10-01/user-data",
    hostname: { path: "/2019-10-01/meta-data/hostname" },
    keys: [{ path: "/2019-10-01/meta-data/public-keys/", each: "/openssh-key" }],
    network: { path: "/2019-10-01/meta-data/mac", translate: preferInterface },
  },
  {
    name: "gcp",
    firmware: /^Google(?: Compute Engine)?$/,
    path: "/computeMetadata/v1/instance/attributes/user-data",
    hostname: { path: `${GCP}/instance/hostname` },
    keys: [
      { path: `${GCP}/instance/attributes/ssh-keys`, unless: [OS_LOGIN] },
      {
        path: `${GCP}/project/attributes/ssh-keys`,
        unless: [OS_LOGIN, [`${GCP}/instance/attributes/block-project-ssh-keys`]],
      },
    ],
    headers: { "metadata-flavor": "Google" },
  },
  {
    name: "azure",
    firmware: /^7783-7084-3265-9085-8269-3286-77$/,
    path: "/metadata/instance/compute/userData?api-version=2021-01-01&format=text",
    hostname: { path: "/metadata/instance/compute?api-version=2021-02-01", json: ["osProfile", "computerName"] },
    keys: [{ path: "/metadata/instance/compute?api-version=2021-02-01", json: ["publicKeys"] }],
    headers: { metadata: "true" },
    isBase64: true,
    repeated: [404, 410],
    disc: { device: "dev/sr0", mark: "ovf-env.xml", path: "CustomData.bin" },
  },
  {
    name: "hetzner",
    firmware: /^Hetzner$/,
    path: "/hetzner/v1/userdata",
    hostname: { path: "/hetzner/v1/metadata/hostname" },
    keys: [{ path: "/hetzner/v1/metadata/public-keys", json: [] }],
    // Only this has the IPv6 address.
    network: { path: "/hetzner/v1/metadata/network-config" },
  },
  {
    name: "digitalocean",
    firmware: /^DigitalOcean$/,
    path: "/metadata/v1/user-data",
    hostname: { path: "/metadata/v1.json", json: ["hostname"] },
    keys: [{ path: "/metadata/v1.json", json: ["public_keys"] }],
  },
  {
    name: "vultr",
    firmware: /^Vultr$/,
    path: "/user-data/user-data",
    hostname: { path: "/v1/hostname" },
    keys: [{ path: "/v1/public-keys" }],
  },
  {
    name: "upcloud",
    firmware: /^UpCloud$/,
    path: "/metadata/v1/user_data",
    hostname: { path: "/metadata/v1/hostname" },
    keys: [{ path: "/metadata/v1/public_keys" }],
  },
  {
    name: "exoscale",
    firmware: /^Exoscale/,
    path: "/1.0/user-data",
    hostname: { path: "/1.0/meta-data/local-hostname" },
    keys: [{ path: "/1.0/meta-data/public-keys" }],
  },
  {
    name: "oraclecloud",
    firmware: /^OracleCloud\.com$/,
    path: "/opc/v2/instance/metadata/user_data",
    hostname: { path: "/opc/v2/instance/", json: ["hostname"] },
    keys: [{ path: "/opc/v2/instance/", json: ["metadata", "ssh_authorized_keys"] }],
    headers: { authorization: "Bearer Oracle" },
    isBase64: true,
  },
  {
    name: "akamai",
    firmware: /^(?:Akamai|Linode)$/,
    token: { path: "/v1/token", headers: { "metadata-token-expiry-seconds": "3600" }, header: "metadata-token" },
    path: "/v1/user-data",
    hostname: { path: "/v1/instance", json: ["label"] },
    keys: [{ path: "/v1/ssh-keys", json: ["users"] }],
    isBase64: true,
  },
  {
    name: "aliyun",
    firmware: /^Alibaba Cloud/,
    token: {
      path: "/latest/api/token",
      headers: { "x-aliyun-ecs-metadata-token-ttl-seconds": "21600" },
      header: "x-aliyun-ecs-metadata-token",
    },
    path: "/latest/user-data",
    hostname: { path: "/latest/meta-data/hostname" },
    keys: [{ path: "/latest/meta-data/public-keys/", each: "/openssh-key" }],
  },
  OPENSTACK,
];
