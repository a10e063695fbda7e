import type { X509Certificate } from "node:crypto";
import { keyHashOf, subjectField } from "@keelson/tls/internal";
import type { Identity } from "./core/etcd-rights.ts";
import { isName } from "./core/ids.ts";
import { fromReleased } from "./core/released.ts";
import { isRole } from "./core/roles.ts";

/** Returns what a certificate says about its owner, or undefined if it names no role. The caller has verified it. */
export function identityOf(certificate: X509Certificate): Identity | undefined {
  const [name, organization, machineId] = (["CN", "O", "OU"] as const).map((field) => subjectField(certificate, field));
  const role = fromReleased(organization, "role");
  if (!isName(name) || !isRole(role)) return undefined;
  return { name, role, key: keyHashOf(certificate.publicKey), machineId: machineId || undefined };
}
