import { run } from "@keelson/host/command";
import { asRoot } from "@keelson/host/stream-command";
import { readUnit, type UnitSettings } from "./system.ts";

/** The machine's etcd.service, which differs between Keelson OS and the Debian package. */
export interface EtcdUnit extends UnitSettings {
  /** False if it is not installed, or is that of another package. Such a unit and its data are never touched. */
  readonly isManaged: boolean;
  readonly dataDirectory: string;
}

/** The problem of a server whose etcd.service is not managed. */
export const NO_ETCD = "a server needs the package keelson-etcd";

/** Reports whether a name is that of etcd's unit, on Keelson OS or in the Debian package. */
export function isEtcdUnit(name: string): boolean {
  return /^(?:keelson-)?etcd(?:\.service)?$/.test(name);
}

export async function readEtcdUnit(): Promise<EtcdUnit> {
  const unit = await readUnit("etcd.service");
  const isManaged = unit.environmentFiles.some((path) => path.endsWith("-etcd/etcd.env"));
  return { ...unit, isManaged, dataDirectory: unit.variables["ETCD_DATA_DIR"] ?? "/var/lib/etcd" };
}

/** A shell script that stops etcd and renames the data in its directory `$1`, which may be a mount point. */
export const SET_DATA_ASIDE = `systemctl stop etcd
[ ! -e "$1/member" ] || { mv "$1/member" "$1/member.before-$(date +%s)-$$" && sync -f "$1"; }`;

/** Stops etcd and renames its data, so that a new member can start. Nothing is deleted. */
export async function setDataAside({ isManaged, dataDirectory }: EtcdUnit): Promise<void> {
  if (!isManaged) throw new Error(NO_ETCD);
  await run(asRoot("set the data of etcd aside", ["sh", "-ec", SET_DATA_ASIDE, "sh", dataDirectory]), {
    timeoutMs: 150_000,
  });
}
