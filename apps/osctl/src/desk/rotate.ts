import { X509Certificate } from "node:crypto";
import { join } from "node:path";
import { type Desk, isUnknownCall } from "@keelson/desk";
import { replaceFile } from "@keelson/host/files";
import { keyIdOf } from "@keelson/trust";
import type { Io } from "../io.ts";
import { passphraseFor, Site, shown } from "../site/site.ts";
import { patiently, say, until } from "./common.ts";

/** What the replacement of the authority is doing, by its phase. */
export const PHASES = {
  making: "a voter makes the new authority",
  spreading: "the machines learn of the new authority",
  renewing: "machines and users get certificates of the new authority",
} as const;

export interface RotationFlags {
  /** Machines and users for which it does not wait. */
  readonly without?: string;
  readonly passphraseFile?: string;
}

/** Follows the replacement of the authority, if there is one, until it has ended or only waits for other people. Then writes a new recovery file. */
export async function followRotation(io: Io, desk: Desk, flags: RotationFlags): Promise<void> {
  try {
    await follow(io, desk, flags);
  } catch (error) {
    io.err(
      "The cluster goes on with the rotation, after which your recovery file no longer works. When osctl trust status says so, run: osctl trust recovery\n",
    );
    throw error;
  }
}

async function follow(io: Io, desk: Desk, { without = "", passphraseFile }: RotationFlags): Promise<void> {
  let isReplaced = false;
  let people: readonly string[] = [];
  await until(io, async () => {
    const { change, machines, lacksRecoveryFile = false } = await desk.cluster();
    isReplaced ||= lacksRecoveryFile;
    if (change === undefined) return undefined;
    isReplaced = true;
    const isMachine = (name: string) => machines.some((one) => one.name === name);
    // After a theft, people get their new certificate when they come: they know the voters by their keys.
    const skipped = change.waitsFor.filter(
      (name) => without.split(",").includes(name) || (change.isStolen && !isMachine(name)),
    );
    const rest = change.waitsFor.filter((name) => !skipped.includes(name));
    if (rest.length === 0 && skipped.length > 0) await desk.voter().call("rotate", { do: "advance", without: skipped });
    if (rest.length === 0 || rest.some(isMachine))
      return `${PHASES[change.phase]}${rest.length === 0 ? "" : `: ${rest.join(", ")}`}`;
    // This user's own certificate has just been renewed.
    people = (await desk.cluster()).change?.waitsFor.filter((name) => !skipped.includes(name)) ?? [];
    return people.length > 0 && !people.some(isMachine) ? undefined : PHASES[change.phase];
  });
  if (!isReplaced) return;
  if (people.length === 0) say(io, "the old authority is no longer trusted");
  else
    io.out(
      `The old authority is trusted until these have used osctl, or their certificates have expired: ${people.join(", ")}. To end it now: osctl trust rotate --without ${[without, ...people].filter(Boolean).join(",")}\n`,
    );
  await writeRecovery(io, desk, passphraseFile);
}

/** Writes the recovery file of the present authority. Earlier ones are worthless. */
export async function writeRecovery(
  io: Io,
  desk: Desk,
  passphraseFile: string | undefined,
  given?: string,
): Promise<void> {
  const { profile } = desk;
  const site = await Site.open(profile).catch(() => undefined);
  const path = given ?? site?.recoveryFile ?? join(profile.directory, `${profile.known.name}.recovery`);
  const { passphrase, advice } = await passphraseFor(profile.directory, passphraseFile);
  await patiently(io, async () => {
    const { file } = await desk.voter().call("recovery", { passphrase });
    await (site !== undefined && given === undefined
      ? site.writeSecret(path, file)
      : replaceFile(path, file, { mode: 0o600 }));
    const authority = keyIdOf(new X509Certificate(file).publicKey);
    await desk
      .voter()
      .call("recovery-saved", { authority })
      .catch((error: unknown) => (isUnknownCall(error) ? undefined : Promise.reject(error)));
  });
  io.out(`${shown(path)} is the recovery file of the present authority; replace your copies.${advice}\n`);
}
