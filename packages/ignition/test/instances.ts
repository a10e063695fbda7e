export const KEYS = ["ssh-ed25519 AAAAC3Nz ann@example.com", "ssh-rsa AAAAB3Nz+/= Generated-by-Nova"] as const;
const [ONE, TWO] = KEYS;
const LINES = `${ONE}\n${TWO}\n`;
const json = JSON.stringify;

/** What each cloud answers for a machine m1 with two keys, by path. */
export const INSTANCES: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  aws: {
    "/2019-10-01/meta-data/hostname": "m1",
    "/2019-10-01/meta-data/public-keys/": "0=my key\n1=other",
    "/2019-10-01/meta-data/public-keys/0/openssh-key": `${ONE}\n`,
    "/2019-10-01/meta-data/public-keys/1/openssh-key": TWO,
  },
  gcp: {
    "/computeMetadata/v1/instance/hostname": "m1.northamerica-northeast1-a.c.a-project-with-a-long-name-123.internal",
    "/computeMetadata/v1/instance/attributes/ssh-keys": `ann:${ONE}\nbob:ssh-rsa AAAAB google-ssh {"expireOn":"2026-01-01T00:00:00+0000"}`,
    "/computeMetadata/v1/instance/attributes/block-project-ssh-keys": "FALSE",
    "/computeMetadata/v1/project/attributes/ssh-keys": `ann:${ONE}\ncore:${TWO}`,
  },
  azure: {
    "/metadata/instance/compute?api-version=2021-02-01": json({
      osProfile: { computerName: "m1" },
      publicKeys: KEYS.map((key) => ({ keyData: `${key}\r\n`, path: "/home/core/.ssh/authorized_keys" })),
    }),
  },
  hetzner: { "/hetzner/v1/metadata/hostname": "m1", "/hetzner/v1/metadata/public-keys": json(KEYS) },
  digitalocean: { "/metadata/v1.json": json({ droplet_id: 1, hostname: "m1", public_keys: KEYS }) },
  vultr: { "/v1/hostname": "m1", "/v1/public-keys": LINES },
  upcloud: { "/metadata/v1/hostname": "m1", "/metadata/v1/public_keys": LINES },
  exoscale: { "/1.0/meta-data/local-hostname": "m1", "/1.0/meta-data/public-keys": LINES },
  oraclecloud: { "/opc/v2/instance/": json({ hostname: "m1", metadata: { ssh_authorized_keys: LINES } }) },
  akamai: {
    "/v1/instance": json({ id: 1, label: "m1" }),
    "/v1/ssh-keys": json({ users: { root: [ONE], ann: [TWO], bob: null } }),
  },
  aliyun: {
    "/latest/meta-data/hostname": "m1",
    "/latest/meta-data/public-keys/": "0/\nskp-1/",
    "/latest/meta-data/public-keys/0/openssh-key": ONE,
    "/latest/meta-data/public-keys/skp-1/openssh-key": TWO,
  },
  openstack: { "/openstack/latest/meta_data.json": json({ hostname: "m1", public_keys: { one: ONE, two: TWO } }) },
};
