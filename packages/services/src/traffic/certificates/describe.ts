import type { ServiceView } from "@keelson/service-records/core";
import type { CertificateEntity } from "../../api/entities.ts";
import { acmeHosts, certificateContents } from "../core/certificates.ts";

/** Returns the state of the certificates from ACME, followed by those from secrets. */
export function certificateEntities(view: ServiceView): CertificateEntity[] {
  const isOn = view.single("ingress")?.acme !== undefined;
  const ordered = acmeHosts(view).flatMap((host): CertificateEntity | [] => {
    const { issued, error, order, isRequested } = view.get("certificate", host) ?? {};
    const current = { host, fromMs: issued?.fromMs, untilMs: issued?.untilMs };
    if (isOn)
      return {
        ...current,
        isOrdering: order !== undefined || isRequested,
        error: error?.message,
        retryMs: error?.retryMs,
      };
    return issued === undefined ? [] : { ...current, error: "ACME is turned off" };
  });
  const fromSecrets = [...certificateContents(view)].flatMap(([host, content]) => {
    const { provided } = view.get("certificate", host) ?? {};
    return provided?.content === content ? { host, fromMs: provided.fromMs, untilMs: provided.untilMs } : [];
  });
  return [...ordered, ...fromSecrets];
}
