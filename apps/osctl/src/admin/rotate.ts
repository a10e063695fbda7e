import { X509Certificate } from "node:crypto";
import { join } from "node:path";
import { type AdminClient, type ClusterInfo, isUnknownCall } from "@keelson/admin-client";
import { replaceFile } from "@keelson/host/files";
import { readOptional } from "@keelson/host/optional";
import { keyIdOf } from "@keelson/trust";
import type { Io } from "../io.ts";
import { passphraseFor, Site, shown } from "../site/site.ts";
import { patiently, say, until } from "./common.ts";

/** What the rotation of the CA is doing, by its phase. */
export const PHASES = {
  making: "a server is creating the new CA",
  spreading: "the new CA is being distributed to the machines",
  renewing: "machines and users are getting certificates from the new CA",
} as const;

export interface RotationFlags {
  /** Machines and users for which it does not wait. */
  readonly without?: string;
  readonly passphraseFile?: string;
}

/** Follows the rotation of the CA, if there is one, until it has ended or only waits for other people. Then writes a new recovery file. */
export async function followRotation(io: Io, client: AdminClient, flags: RotationFlags): Promise<void> {
  try {
    await follow(io, client, flags);
  } catch (error) {
    io.err(
      "The rotation continues in the cluster, and your recovery file will stop working when it finishes. Once osctl trust status asks for a new file, run: osctl trust recovery\n",
    );
    throw error;
  }
}

async function follow(io: Io, client: AdminClient, { without = "", passphraseFile }: RotationFlags): Promise<void> {
  let isRotated = false;
  let people: readonly string[] = [];
  await until(io, async () => {
    const { rotation, machines, lacksRecoveryFile = false } = await client.cluster();
    isRotated ||= lacksRecoveryFile;
    if (rotation === undefined) return undefined;
    isRotated = true;
    const isMachine = (name: string) => machines.some((one) => one.name === name);
    // After a compromise, people get their new certificate when they come: they know the servers by their keys.
    const skipped = rotation.waitsFor.filter(
      (name) => without.split(",").includes(name) || (rotation.isCompromised && !isMachine(name)),
    );
    const rest = rotation.waitsFor.filter((name) => !skipped.includes(name));
    if (rest.length === 0 && skipped.length > 0)
      await client.server().call("rotate", { do: "advance", without: skipped });
    if (rest.length === 0 || rest.some(isMachine))
      return `${PHASES[rotation.phase]}${rest.length === 0 ? "" : `: ${rest.join(", ")}`}`;
    // This user's own certificate has just been renewed.
    people = (await client.cluster()).rotation?.waitsFor.filter((name) => !skipped.includes(name)) ?? [];
    return people.length > 0 && !people.some(isMachine) ? undefined : PHASES[rotation.phase];
  });
  if (!isRotated) return;
  if (people.length === 0) say(io, "the old CA is no longer trusted");
  else
    io.out(
      `The old CA is trusted until these users have run osctl, or their certificates have expired: ${people.join(", ")}. To stop trusting it now, run: osctl trust rotate --without ${[without, ...people].filter(Boolean).join(",")}\n`,
    );
  await writeRecovery(io, client, passphraseFile);
}

/** Writes the recovery file of the present CA. */
export async function writeRecovery(
  io: Io,
  client: AdminClient,
  passphraseFile: string | undefined,
  given?: string,
): Promise<void> {
  const { profile } = client;
  const site = await Site.find(profile, io);
  const path = given ?? site?.recoveryFile ?? join(profile.directory, `${profile.known.name}.recovery`);
  const { passphrase, advice } = await passphraseFor(profile.directory, passphraseFile);
  const isComplete = await patiently(io, async () => {
    const { file, opensEarlierSnapshots = false } = await client.server().call("recovery", { passphrase });
    await keepEarlierFile(io, path, file);
    await (site !== undefined && given === undefined
      ? site.writeSecret(path, file)
      : replaceFile(path, file, { mode: 0o600 }));
    const ca = keyIdOf(new X509Certificate(file).publicKey);
    await client
      .server()
      .call("recovery-saved", { ca })
      .catch((error: unknown) => (isUnknownCall(error) ? undefined : Promise.reject(error)));
    return opensEarlierSnapshots;
  });
  const copies = isComplete
    ? "It also opens the secrets in all earlier snapshots. Copy it to a safe place outside the cluster."
    : "Keep your earlier recovery files, too: this one does not open the secrets in snapshots from before this CA.";
  io.out(`${shown(path)} is the recovery file of the present CA. ${copies}${advice}\n`);
}

/** Saves the recovery file of another CA before it is overwritten. It may be the only key to the snapshots of another cluster. */
async function keepEarlierFile(io: Io, path: string, next: string): Promise<void> {
  const earlier = await readOptional(path);
  const findCertificate = (text: string) => /-----BEGIN CERTIFICATE-----[^-]+/.exec(text)?.[0];
  if (!earlier || findCertificate(earlier) === findCertificate(next)) return;
  const kept = `${path}.before-${Date.now()}`;
  await replaceFile(kept, earlier, { mode: 0o600 });
  io.out(`The earlier file is kept as ${shown(kept)}.\n`);
}

/** Returns a warning if no recovery file would open a snapshot that is taken now. */
export function checkRecoveryFile({ lacksRecoveryFile, hasNoRecoveryFile }: Partial<ClusterInfo> = {}): string[] {
  if (lacksRecoveryFile !== true && hasNoRecoveryFile !== true) return [];
  return [
    "Warning: there is no recovery file for the current CA. You need one to log in after losing all admin keys, or to restore the secrets in a manual etcd snapshot. Create it with: osctl trust recovery",
  ];
}
