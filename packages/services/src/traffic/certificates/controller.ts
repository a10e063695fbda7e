import { runDuties } from "@keelson/fleet/internal";
import type { Term } from "@keelson/service-records";
import { reconcileLoop } from "@keelson/service-records";
import { isReadable } from "@keelson/service-records/core";
import { isCopy } from "../../core/copy.ts";
import { acmeHosts, certificateContents } from "../core/certificates.ts";
import { newPrivateKey, thumbprintOf } from "./acme.ts";
import { parseCertificate } from "./certificate.ts";
import { type CertificateParts, Orders, updateCertificate } from "./orders.ts";
import { checkChallenge } from "./self-check.ts";

/** The interval of the rounds while certificates are ordered from a CA, and the longer one otherwise. */
const [ORDERING_MS, IDLE_MS] = [2_000, 60_000];

/** Keeps the ACME account and the records of certificates up to date. All ingress machines share each certificate. */
export function maintainCertificates(parts: CertificateParts, term: Term, check = checkChallenge): Promise<void> {
  const { view, contents } = parts;
  const orders = new Orders(parts, term, check);
  const order = async () => {
    // A drill would use up the original cluster's limits at the CA.
    if (isCopy(view)) return;
    const [settings, account] = [view.single("ingress")?.acme, view.single("acme-account")];
    if (settings !== undefined && account !== undefined && isReadable(view, account.content))
      await orders.step({ settings, account });
    else if (settings !== undefined) {
      const key = newPrivateKey();
      await term.commit(
        [],
        [view.putSingle("acme-account", { content: await contents.add(key), thumbprint: thumbprintOf(key) })],
      );
    }
  };
  return reconcileLoop(parts, "renewal of certificates", term.signal, async () => {
    await runDuties([order, removeUnused, recordProvided], (duty) => duty(parts, term));
    return view.single("ingress")?.acme === undefined ? IDLE_MS : ORDERING_MS;
  });
}

/** The certificate of a destroyed service stays while it is valid, because a CA limits the orders for a name. */
async function removeUnused({ view, clock }: CertificateParts, term: Term): Promise<void> {
  const [ordered, served] = [new Set(acmeHosts(view)), certificateContents(view)];
  for (const [host, { issued, order }] of view.all("certificate")) {
    if (ordered.has(host)) continue;
    if (!served.has(host) && (issued?.untilMs ?? 0) < clock.wallMs())
      await term.commit([], [view.put("certificate", host, undefined)]);
    else if (order !== undefined) await updateCertificate(view, term, host, () => ({ order: undefined }));
  }
}

/** Notes when the certificates in secrets expire, so that status and metrics need not decrypt them. */
async function recordProvided({ view, contents }: CertificateParts, term: Term): Promise<void> {
  for (const [host, content] of certificateContents(view)) {
    const { issued, provided } = view.get("certificate", host) ?? {};
    if (content === issued?.content || content === provided?.content || !isReadable(view, content)) continue;
    const { validFromDate, validToDate } = parseCertificate((await contents.read(content)).toString()).leaf;
    await updateCertificate(view, term, host, () => ({
      provided: { content, fromMs: validFromDate.getTime(), untilMs: validToDate.getTime() },
    }));
  }
}
