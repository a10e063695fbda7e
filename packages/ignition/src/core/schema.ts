// The fields of a configuration, those of Ignition's specification 3.0 to 3.6 and what Butane adds, in upstream's order.
import {
  appended,
  boolean,
  butane,
  integer,
  keyed,
  list,
  requiredString,
  since,
  string,
  struct,
  type ValueOf,
} from "./shape.ts";

const OWNER = struct({ id: integer, name: string });

export const RESOURCE = keyed(["source"], {
  compression: string,
  httpHeaders: since(1, list(keyed(["name"], { name: requiredString, value: string }))),
  source: string,
  inline: butane(string),
  local: butane(since(1, string)),
  verification: struct({ hash: string }),
});

const PARTITION = keyed(["number", "label"], {
  guid: string,
  label: string,
  number: integer,
  resize: since(2, boolean),
  shouldExist: boolean,
  sizeMiB: integer,
  startMiB: integer,
  typeGuid: string,
  wipePartitionEntry: boolean,
});

const DISK = keyed(["device"], { device: requiredString, partitions: list(PARTITION), wipeTable: boolean });

const RAID = keyed(["name"], {
  devices: list(string),
  level: string,
  name: requiredString,
  options: appended(string),
  spares: integer,
});

export const FILESYSTEM = keyed(["device"], {
  device: requiredString,
  format: string,
  label: string,
  mountOptions: since(1, appended(string)),
  options: appended(string),
  path: string,
  uuid: string,
  wipeFilesystem: boolean,
  withMountUnit: butane(since(1, boolean)),
});

const NODE = { group: OWNER, overwrite: boolean, path: requiredString, user: OWNER } as const;
export const FILE = keyed(["path"], { ...NODE, append: appended(RESOURCE), contents: RESOURCE, mode: integer });
export const DIRECTORY = keyed(["path"], { ...NODE, mode: integer });
export const LINK = keyed(["path"], { ...NODE, hard: boolean, target: string });

const TANG = keyed(["url"], { advertisement: since(4, string), thumbprint: string, url: requiredString });
const CEX = struct({ enabled: boolean });
const CLEVIS = struct({
  custom: struct({ config: string, needsNetwork: boolean, pin: string }),
  tang: list(TANG),
  threshold: integer,
  tpm2: boolean,
});

const LUKS = keyed(["name"], {
  cex: since(5, CEX),
  clevis: CLEVIS,
  device: string,
  discard: since(4, boolean),
  keyFile: RESOURCE,
  label: string,
  name: requiredString,
  openOptions: since(4, list(string)),
  options: appended(string),
  uuid: string,
  wipeVolume: boolean,
});

const TREE = struct({
  group: since(6, OWNER),
  local: requiredString,
  path: string,
  user: since(6, OWNER),
  fileMode: since(6, integer),
  dirMode: since(6, integer),
});

const STORAGE = {
  ...struct({
    directories: list(DIRECTORY),
    disks: list(DISK),
    files: list(FILE),
    filesystems: list(FILESYSTEM),
    links: list(LINK),
    luks: since(2, list(LUKS)),
    raid: list(RAID),
    trees: butane(since(1, list(TREE))),
  }),
  sharedKeys: ["directories", "files", "links"],
} as const;

const DROPIN = keyed(["name"], { contents: string, contentsLocal: butane(since(4, string)), name: requiredString });
export const UNIT = keyed(["name"], {
  contents: string,
  contentsLocal: butane(since(4, string)),
  dropins: list(DROPIN),
  enabled: boolean,
  mask: boolean,
  name: requiredString,
});

const USER = keyed(["name"], {
  gecos: string,
  groups: list(string),
  homeDir: string,
  name: requiredString,
  noCreateHome: boolean,
  noLogInit: boolean,
  noUserGroup: boolean,
  passwordHash: string,
  primaryGroup: string,
  sshAuthorizedKeys: list(string),
  sshAuthorizedKeysLocal: butane(since(4, list(string))),
  shell: string,
  shouldExist: since(2, boolean),
  system: boolean,
  uid: integer,
});
const GROUP = keyed(["name"], {
  gid: integer,
  name: requiredString,
  passwordHash: string,
  shouldExist: since(2, boolean),
  system: boolean,
});

const KERNEL_ARGUMENTS = {
  ...struct({ shouldExist: list(string), shouldNotExist: list(string) }),
  sharedKeys: ["shouldExist", "shouldNotExist"],
} as const;

export const CONFIG = struct({
  ignition: struct({
    config: struct({ merge: list(RESOURCE), replace: RESOURCE }),
    proxy: since(1, struct({ httpProxy: string, httpsProxy: string, noProxy: list(string) })),
    security: struct({ tls: struct({ certificateAuthorities: list(RESOURCE) }) }),
    timeouts: struct({ httpResponseHeaders: integer, httpTotal: integer }),
    version: requiredString,
  }),
  kernelArguments: since(3, KERNEL_ARGUMENTS),
  passwd: struct({ groups: list(GROUP), users: list(USER) }),
  storage: STORAGE,
  systemd: struct({ units: list(UNIT) }),
});

/** What the variants `fcos` and `keelson` of Butane add to a configuration. */
export const BOOT = struct({
  bootDevice: struct({
    layout: string,
    luks: struct({
      cex: since(5, CEX),
      discard: since(4, boolean),
      device: since(5, string),
      tang: list(TANG),
      threshold: integer,
      tpm2: boolean,
    }),
    mirror: struct({ devices: list(string) }),
  }),
  grub: since(4, struct({ users: list(struct({ name: requiredString, passwordHash: string })) })),
});

export type Config = ValueOf<typeof CONFIG>;
export type BootConfig = ValueOf<typeof BOOT>;
export type Resource = ValueOf<typeof RESOURCE>;
export type Partition = ValueOf<typeof PARTITION>;
export type Disk = ValueOf<typeof DISK>;
export type Raid = ValueOf<typeof RAID>;
export type Filesystem = ValueOf<typeof FILESYSTEM>;
export type Owner = ValueOf<typeof OWNER>;
export type ConfigFile = ValueOf<typeof FILE>;
export type ConfigDirectory = ValueOf<typeof DIRECTORY>;
export type ConfigLink = ValueOf<typeof LINK>;
export type Luks = ValueOf<typeof LUKS>;
export type ConfigTree = ValueOf<typeof TREE>;
export type ConfigUnit = ValueOf<typeof UNIT>;
export type ConfigUser = ValueOf<typeof USER>;
export type ConfigGroup = ValueOf<typeof GROUP>;
