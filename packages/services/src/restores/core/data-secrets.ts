// The values that secrets had when the data of a restore point was written. A database stores its password, for
// example.

import type { ServiceView } from "@keelson/service-records/core";
import { type Choice, parseReplicaUnit, type SavedRelease } from "@keelson/service-records/schemas";
import { findMomentMs, findReleaseOf, isOpenEnded } from "../../backups/core/choice-text.ts";
import { draftRelease } from "../../backups/core/saved.ts";
import { listUsers, readVolumes } from "../../backups/core/usage.ts";
import { readOwn } from "../../core/catalog.ts";
import { listPrerequisites } from "../../core/dependencies.ts";

/** The content of each secret, by its name. */
export type Secrets = SavedRelease["secrets"];

/** Returns the services of a release that use some secrets. */
function listSecretUsers(release: SavedRelease, secrets: readonly string[]): string[] {
  const contents = secrets.map((name) => readOwn(release.secrets, name));
  const users = Object.entries(release.services).filter(([, one]) => one.contents.some((id) => contents.includes(id)));
  return users.map(([name]) => name);
}

/** Returns the services of a project that run with some secrets now. */
export function listPresentUsers(view: ServiceView, project: string, secrets: Secrets): string[] {
  const services = [...draftRelease(view, project).services.values()];
  const users = services.filter(({ runtime }) => runtime.secrets.some(({ name }) => Object.hasOwn(secrets, name)));
  return users.map(({ name }) => name);
}

/** Returns the choice whose data may store a secret. A database decides, and not a client that has volumes too. */
export function findKeeper(view: ServiceView, release: SavedRelease, choices: readonly Choice[], secret: string) {
  const listOwn = (service: string) => {
    const isOwn = (unit: string) => parseReplicaUnit(unit)?.service === service;
    const isUsed = ({ volume }: Choice) => readVolumes(view, [volume]).some((one) => listUsers(view, one).some(isOwn));
    return choices.filter((one) => one.from !== undefined && one.replay === undefined && isUsed(one));
  };
  const users = listSecretUsers(release, [secret]).filter((name) => listOwn(name).length > 0);
  const databases = users.filter((name) => !listPrerequisites(view, name).some((other) => users.includes(other)));
  const compareTimes = (a: Choice, b: Choice) => findMomentMs(view, choices, a) - findMomentMs(view, choices, b);
  return databases.flatMap(listOwn).sort(compareTimes).at(-1);
}

/** Returns the secrets of a release. A volume's backup can be older than that release, and then its own time counts. */
export function readDataSecrets(view: ServiceView, release: SavedRelease, choices: readonly Choice[]): Secrets {
  const secrets = { ...release.secrets };
  for (const secret of Object.keys(secrets)) {
    const keeper = findKeeper(view, release, choices, secret);
    const name = keeper && findReleaseOf(view, choices, keeper, release.project);
    const earlier = name === undefined ? undefined : view.get("saved", name);
    const content = earlier && readOwn(earlier.secrets, secret);
    if (content !== undefined) secrets[secret] = content;
  }
  return secrets;
}

/**
 * Returns the secrets that a recovery must take back with the data: those that a service with volumes has, and that
 * were changed later. Other projects must not lose the present value of a shared one.
 */
export function selectReturningSecrets(view: ServiceView, release: SavedRelease, choices: readonly Choice[]): Secrets {
  // A log whose end is unknown probably has the change, too.
  if (choices.some((choice) => isOpenEnded(view, choice))) return {};
  const others = view.listedServices().filter(({ wanted }) => wanted.runtime.project !== release.project);
  const shared = others.flatMap(({ wanted }) => wanted.runtime.secrets.map(({ name }) => name));
  const mustReturn = ([secret, content]: [string, string]) => {
    const present = view.get("secret", secret);
    if (present === undefined || present.content === content || shared.includes(secret)) return false;
    const keeper = findKeeper(view, release, choices, secret);
    return keeper !== undefined && findMomentMs(view, choices, keeper) < present.updatedMs;
  };
  return Object.fromEntries(Object.entries(readDataSecrets(view, release, choices)).filter(mustReturn));
}
