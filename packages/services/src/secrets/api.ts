import { ApiError } from "@keelson/fleet";
import type { Parts } from "@keelson/service-records";
import type { ServiceView } from "@keelson/service-records/core";
import { replicaInfo } from "@keelson/service-records/core";
import {
  CONTENT_BYTES_MAX,
  keyIdOf,
  REGISTRY_AUTH,
  SECRET_NAME,
  ServiceError,
  type ServiceRecord,
  type Spec,
  specsOf,
  TRANSACTION_SERVICES_MAX,
} from "@keelson/service-records/schemas";
import type { ChangeEntity, ChangesEntity, SecretsEntity } from "../api/entities.ts";
import { sortForStart } from "../core/dependencies.ts";
import { keyWarnings } from "../core/key-warnings.ts";
import { listPossibleSpecs } from "../core/progress.ts";
import { instancesOf } from "../core/units.ts";
import { commit, describeResult, readCircumstances } from "../releases/commit.ts";
import { checkServers } from "../releases/core/checks.ts";
import { planSecrets } from "../releases/core/commands/adjustments.ts";
import { storedProposal } from "../releases/stored.ts";
import { certificateProblem } from "../traffic/certificates/certificate.ts";
import { checkRegistryAuth } from "./core/registry-auth.ts";

function usersOf(view: ServiceView, name: string): ServiceRecord[] {
  return view.listedServices().filter(
    (record) =>
      record.phase !== "destroying" &&
      // A one-off command keeps the value that it was started with, since a new revision would run it again.
      record.isOneOff !== true &&
      listPossibleSpecs(record).some(
        ({ runtime, settings }) => settings.certificate === name || runtime.secrets.some((one) => one.name === name),
      ),
  );
}

const hasOtherValue = ({ runtime }: Spec, name: string, content: string): boolean =>
  runtime.secrets.some((one) => one.name === name && one.content !== content);

/** Returns the services that are asked to run with another value of a secret. Each comes after those that it needs. */
function outdatedUsers(view: ServiceView, name: string, content: string): string[] {
  const outdated = usersOf(view, name).filter(({ wanted }) => hasOtherValue(wanted, name, content));
  return sortForStart(view, outdated).map((record) => record.name);
}

/** A service that has never succeeded has no good spec, but can have replicas of earlier attempts. */
function hasFailedReplicas(
  view: ServiceView,
  { name, good, wanted, history }: ServiceRecord,
  content: string,
): boolean {
  if (good !== undefined || !wanted.runtime.secrets.some((one) => one.content === content)) return false;
  const revisions = Array.from(instancesOf(view, name), ({ options }) => replicaInfo(options)?.revision);
  return history.some(({ revision, contents }) => revisions.includes(revision) && !contents.includes(content));
}

/** Returns the services that may still run with another value. In a deploy that is paused or slow, the old replicas do. */
function listLaggingUsers(view: ServiceView, name: string, content: string): string[] {
  const isLagging = (record: ServiceRecord) =>
    specsOf(record).some((spec) => hasOtherValue(spec, name, content)) || hasFailedReplicas(view, record, content);
  return usersOf(view, name)
    .filter(isLagging)
    .map((record) => record.name);
}

/** `GET /secrets`. No call returns a value. */
export function listSecrets({ view }: Parts): SecretsEntity {
  const problemOf = (name: string, content: string) => {
    const key = view.single("keyring")?.keys.find(({ id }) => id === keyIdOf(content));
    if (key === undefined) return "its key is lost: set it again";
    const outdated = listLaggingUsers(view, name, content);
    if (outdated.length > 0) return `an earlier value is still used by ${outdated.join(", ")}`;
    return key.isExposed ? "a removed server could read it, so change its value" : undefined;
  };
  const secrets = [...view.all("secret")].map(([name, { content, updatedMs }]) => ({
    name,
    updatedMs,
    services: usersOf(view, name).map((user) => user.name),
    problem: problemOf(name, content),
  }));
  return { secrets, warnings: keyWarnings(view) };
}

/**
 * `PUT /secrets/<name>`: stores a value, and deploys a revision of each service that uses it.
 *
 * @param check refuses the change by throwing, and runs again when the cluster has changed meanwhile
 */
export async function setSecret(
  parts: Parts,
  name: string,
  value: Buffer,
  check?: () => Promise<void>,
): Promise<ChangesEntity> {
  const { view, contents, clock } = parts;
  if (!SECRET_NAME.test(name) || name === "none")
    throw new ServiceError(
      `${JSON.stringify(name)} cannot be the name of a secret: use at most 128 letters, digits and _ . -`,
    );
  if (value.length > CONTENT_BYTES_MAX)
    throw new ServiceError(`a secret can contain at most ${CONTENT_BYTES_MAX} bytes`);
  if (name === REGISTRY_AUTH) checkRegistryAuth(value.toString());
  checkServers(view);
  const changes: ChangeEntity[] = [];
  for (;;) {
    const propose = async () => {
      await check?.();
      const settings = usersOf(view, name)
        .flatMap(specsOf)
        .flatMap((spec) => (spec.settings.certificate === name ? spec.settings : []));
      const problem =
        settings.length === 0
          ? undefined
          : certificateProblem(
              value.toString(),
              settings.flatMap(({ hosts }) => hosts.map(({ host }) => host)),
              clock.wallMs(),
            );
      if (problem !== undefined)
        throw new ServiceError(`the secret ${name} is a certificate of the ingress, but the new value ${problem}`);
      const draft = await contents.draft(value);
      const due = outdatedUsers(view, name, draft.id).filter((user) => !changes.some((done) => done.name === user));
      const names = due.slice(0, TRANSACTION_SERVICES_MAX);
      const at = await readCircumstances(parts, names);
      const stored = await Promise.all(names.map((user) => storedProposal(parts, user)));
      const renewed = stored.map(({ runtime, ...rest }) => {
        const secrets = runtime.secrets.map((one) => (one.name === name ? { name, content: draft.id } : one));
        return { ...rest, runtime: { ...runtime, secrets } };
      });
      const isSame = view.get("secret", name)?.content === draft.id;
      const writes = isSame ? [] : [view.put("secret", name, { content: draft.id, updatedMs: clock.wallMs() })];
      return { ...planSecrets(view, renewed, at, writes), drafts: [draft] };
    };
    const batch = await describeResult(parts, await commit(parts, propose));
    changes.push(...batch.changes);
    if (batch.changes.length < TRANSACTION_SERVICES_MAX) return { ...batch, changes };
  }
}

/** `DELETE /secrets/<name>`. */
export async function removeSecret(parts: Parts, name: string): Promise<void> {
  const { view } = parts;
  await commit(parts, () => {
    if (view.get("secret", name) === undefined) throw new ApiError(404, `secret ${name} does not exist`);
    const users = usersOf(view, name).map((user) => user.name);
    if (users.length > 0) throw new ServiceError(`the secret ${name} is used by ${users.join(", ")}`);
    return { conditions: [], writes: [view.put("secret", name, undefined), view.putSingle("serial", {})] };
  });
}
