// An administrator may have made Docker wait for something at boot, such as a firewall or a program that mounts a disk.
// The services must wait for the same, or they could start unguarded, or on an empty mount point.
import { rm } from "node:fs/promises";
import { posix } from "node:path";
import { makeDirectories, replaceFile } from "@keelson/host/files";
import { isBelow } from "@keelson/volumes/copy";
import { THIS_MACHINE } from "./computer.ts";
import type { Findings } from "./findings.ts";
import { isOfSystem } from "./same-files.ts";
import type { Comparison } from "./situation.ts";

const UNITS = "/etc/systemd/system";

/** A unit of this machine that Docker waits for at boot. */
export interface Awaited {
  readonly unit: string;
  /** Docker starts a unit that it wants or requires, and does not run without one that it requires. */
  readonly need: "ordered" | "wanted" | "required";
}

/**
 * Prints the units that Docker waits for, with its need for each, and with the path of a mount. It leaves out what
 * Docker's own package names, and the units that come after fleetd, which would form a cycle.
 */
const LIST_AWAITED = `show() { systemctl show --value --property="$1" -- "$2" 2>/dev/null | tr '\\n' ' '; }
before=" $(show After fleetd.service)" after=" $(show Before fleetd.service)"
required=" $(show Requires,BindsTo,Requisite docker.service)" wanted=" $(show Wants docker.service)"
set -f
for unit in $(show After docker.service); do
  case $unit in
    containerd.service | sysinit.target | basic.target | network*.target | nss-lookup.target | time-set.target) continue ;;
    *.service | *.target | *.mount) ;;
    *) continue ;;
  esac
  case $after in *" $unit "*) continue ;; esac
  case $required in *" $unit "*) printf 'required %s %s\\n' "$unit" "$(show Where "$unit")"; continue ;; esac
  case $before in *" $unit "*) continue ;; esac
  case $wanted in *" $unit "*) printf 'wanted %s %s\\n' "$unit" "$(show Where "$unit")"; continue ;; esac
  case $unit:$(show FragmentPath "$unit") in
    *.target:?* | *.mount:* | *:/etc/* | *:/usr/local/*) printf 'ordered %s %s\\n' "$unit" "$(show Where "$unit")" ;;
  esac
done`;

export async function planBootOrder({ site, docker }: Comparison, findings: Findings): Promise<Awaited[]> {
  if (site.address !== undefined) return [];
  const mounts = docker.containers.flatMap((container) => container.mounts);
  const sources = mounts.flatMap(({ source, realSource }) => realSource ?? source ?? []);
  // Our containers wait by themselves for the disks at and above their paths.
  const isInside = (path: string) => sources.some((source) => !isOfSystem(source) && isBelow(path, source));
  const lines = (await site.docker.run(LIST_AWAITED)).matchAll(/^(ordered|wanted|required) (\S+) (.*)$/gm);
  const awaited: Awaited[] = [];
  for (const [, need, unit = "", path = ""] of lines) {
    if (unit.endsWith(".mount") && !isInside(path.trim())) continue;
    awaited.push({ unit, need: need as Awaited["need"] });
    findings.plan(`make fleetd wait for ${unit} at boot, as Docker does`);
    if (need === "required") findings.plan(`make the services require ${unit}, as Docker does`);
  }
  return awaited;
}

const locateRequirements = (service: string): string => `${UNITS}/${service}@.service.d/from-docker.conf`;

async function writeDropIn(path: string, settings: readonly string[]): Promise<void> {
  const lines = ["# Written by fleetctl deploy --from-docker.", "[Unit]", ...settings];
  await makeDirectories(posix.dirname(path), 0o755);
  await replaceFile(path, `${lines.join("\n")}\n`, { mode: 0o644 });
}

/** Only the project's services require a unit, so that its failure leaves the rest of the machine alone. @throws CommandError */
export async function keepBootOrder(awaited: readonly Awaited[], services: readonly string[]): Promise<void> {
  if (awaited.length === 0) return;
  for (const { unit, need } of awaited) {
    const wants = need === "ordered" ? [] : [`Wants=${unit}`];
    await writeDropIn(`${UNITS}/fleetd.service.d/after-${unit}.conf`, [`After=${unit}`, ...wants]);
  }
  const required = awaited.filter(({ need }) => need === "required");
  const settings = required.flatMap(({ unit }) => [`After=${unit}`, `Requires=${unit}`]);
  if (settings.length > 0) for (const service of services) await writeDropIn(locateRequirements(service), settings);
  await THIS_MACHINE.run("systemctl daemon-reload");
}

/** Removes what {@link keepBootOrder} has given to some services that are gone. */
export async function forgetRequirements(services: readonly string[]): Promise<void> {
  for (const service of services) await rm(locateRequirements(service), { force: true });
}
