import { basename } from "node:path";
import { readBootDevice } from "../boot-device.ts";
import { describeDisk } from "../core/choice.ts";
import { InstallError } from "../core/errors.ts";
import type { FileChanges } from "./core/butane.ts";
import { type DiskPlan, type DiskRequest, isBootedFromOutside, planDisks } from "./core/disks.ts";
import type { LiveFlavor } from "./core/manifest.ts";
import { translateNetwork } from "./core/network.ts";
import { describeNetwork, networkFilesIn, type Texts } from "./core/network-files.ts";
import { checkServer, checkVolumes, chooseStaging, findMissingDrivers } from "./core/requirements.ts";
import { type DiskIdentity, describeContents } from "./core/server-disks.ts";
import { defaultNetworkSource, keepNetwork, type NetworkSource, planUpdates } from "./core/settings.ts";
import type { Survey } from "./core/survey.ts";
import type { LiveFiles } from "./live-files.ts";
import { readMachineFile } from "./machine-file.ts";

const NO_DISKS: DiskPlan = { system: [], erased: [], left: [], untouched: [] };
const BOOTED_FROM_OUTSIDE =
  'warning: no disk of this server has a boot loader, so its provider seems to supply the kernel. Keelson OS starts only if the server boots from its disk: choose that in the provider\'s settings first, such as "Direct Disk" at Linode';

/** What an operator asks for. */
export interface RemoteRequest extends DiskRequest {
  /** The path of the machine's Butane file. */
  readonly butane: string;
  readonly flavor: LiveFlavor | undefined;
  readonly networkFrom: NetworkSource | undefined;
  readonly forgetData: readonly string[];
  /** Whether to unlock an installed system for a new TPM, instead of installing. */
  readonly isRecovery: boolean;
  readonly findLiveFiles: (flavor: LiveFlavor) => Promise<LiveFiles | undefined>;
}

/** The part of a plan that is still needed when the old system is gone. */
export interface Job {
  readonly butane: string;
  /** They are written when the live system has proved them. */
  readonly changes: FileChanges;
  /** The files for systemd-networkd that the live system and the machine have. */
  readonly network: Texts;
  /** The address family whose default gateway must answer in the live system. */
  readonly gatewayFamily: 4 | 6 | undefined;
  readonly system: readonly DiskIdentity[];
  readonly erased: readonly DiskIdentity[];
  readonly left: readonly DiskIdentity[];
  readonly isEncrypted: boolean;
  readonly isRecovery: boolean;
}

export interface RemotePlan {
  readonly job: Job;
  readonly live: LiveFiles;
  readonly staging: "memory" | "disk";
  readonly sshPort: number;
  /** Lines for the operator: what is kept, deleted and created, and warnings. */
  readonly description: readonly string[];
}

/** Decides what to do with a server, and changes nothing. @throws {InstallError} */
export async function planRemoteInstall(survey: Survey, request: RemoteRequest): Promise<RemotePlan> {
  const { butane, isRecovery } = request;
  checkServer(survey);
  if (!isRecovery) checkVolumes(survey, request.forgetData);
  const before = await readMachineFile(butane);
  const { mirror = [], isEncrypted } = readBootDevice(before.ignition);
  if (isRecovery && !isEncrypted)
    throw new InstallError(`--recover is for an encrypted machine, but ${butane} does not set boot_device.luks.tpm2`);
  if (isEncrypted && !survey.hasTpm)
    throw new InstallError(
      `${butane} asks for encryption, but the server has no TPM 2.0. Turn it on in the firmware, or remove boot_device.luks`,
    );
  const disks = isRecovery
    ? NO_DISKS
    : planDisks(survey, { ...request, disks: request.disks.length > 0 ? request.disks : mirror });
  if (mirror.length > 0 && disks.system.length === 1)
    throw new InstallError(`${butane} asks for a mirror: name two disks, or remove boot_device.mirror`);

  const kept = translateNetwork(survey);
  const isKept = (request.networkFrom ?? defaultNetworkSource(before, survey)) === "server";
  const networkChanges = isKept ? keepNetwork(before, kept, survey) : { remove: [], put: {} };
  const devices = { cards: kept.cards, disks: disks.system.map(({ path }) => basename(path)) };
  const live = await chooseLiveFiles(survey, request, devices, isEncrypted || disks.system.length > 1);
  const { version, flavor } = live.manifest;
  const staging = chooseStaging(live.manifest, survey);
  const updates = planUpdates(before, live.manifest);
  const changes = { ...networkChanges, put: { ...networkChanges.put, ...(isRecovery ? {} : updates.put) } };
  const network = networkFilesIn((await readMachineFile(butane, changes)).files);

  const system = disks.system.map(describeDisk).join(" and ");
  const rows = {
    [isKept ? "keep" : "use"]: describeNetwork(network),
    drop: isKept ? kept.leftOut : [],
    DELETE: describeContents([...disks.system, ...disks.erased], true),
    ERASE: disks.erased.map(describeDisk),
    leave: disks.untouched.map((disk) => `${describeDisk(disk)} as it is`),
    ...(isRecovery
      ? { unlock: ["the installed system with its recovery key, and enroll this server's TPM"] }
      : {
          create: [
            `Keelson OS ${version} (${flavor})${isEncrypted ? ", encrypted," : ""} on ${disks.system.length > 1 ? "a mirror of " : ""}${system}`,
          ],
          update:
            updates.problem === undefined ? [`from ${updates.server}, which must publish the flavor ${flavor}`] : [],
        }),
  };
  const description = [
    ...Object.entries(rows).flatMap(([verb, lines]) => lines.map((line) => `  ${verb.padEnd(8)}${line}`)),
    ...(updates.problem === undefined || isRecovery ? [] : [updates.problem]),
    ...(isBootedFromOutside(disks) ? [BOOTED_FROM_OUTSIDE] : []),
  ];
  const job = {
    butane,
    changes,
    network,
    gatewayFamily: ([4, 6] as const).find((family) =>
      survey.routes[family].some(({ dst, gateway, via }) => dst === "default" && (gateway ?? via)),
    ),
    system: disks.system.map(({ identity }) => identity),
    erased: disks.erased.map(({ identity }) => identity),
    left: disks.left.map(({ identity }) => identity),
    isEncrypted,
    isRecovery,
  };
  return { job, live, staging, sshPort: survey.ssh.port, description };
}

/** Prefers the smaller flavor `vm` where it is enough. */
async function chooseLiveFiles(
  survey: Survey,
  { flavor, findLiveFiles }: RemoteRequest,
  devices: Parameters<typeof findMissingDrivers>[2],
  needsMetal: boolean,
): Promise<LiveFiles> {
  if (flavor === "vm" && needsMetal)
    throw new InstallError("a mirror and encryption need the flavor metal: leave out --flavor vm");
  const suitable: LiveFlavor[] = survey.isVirtual && !needsMetal ? ["vm", "metal"] : ["metal"];
  const problems: string[] = [];
  for (const candidate of flavor === undefined ? suitable : [flavor]) {
    const live = await findLiveFiles(candidate);
    const missing = live === undefined ? [] : findMissingDrivers(live.manifest, survey, devices);
    if (live !== undefined && missing.length === 0) return live;
    problems.push(
      live === undefined
        ? `the release has no live system of the flavor ${candidate}`
        : `the flavor ${candidate} lacks the driver ${missing.join(", ")}`,
    );
  }
  throw new InstallError(`${problems.join(", and ")}. Name another release, or an image of your own, with --from`);
}
