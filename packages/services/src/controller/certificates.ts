import { formatErrorChain } from "@keelson/types";
import { acmeHosts, afterFailure, isOrderDue, isReadable } from "../core/certificates.ts";
import type { Collections, Singletons } from "../core/schemas.ts";
import { AcmeError, newPrivateKey, orderCertificate, thumbprintOf } from "../ingress/acme.ts";
import { parseCertificate } from "../ingress/certificate.ts";
import { reconcileLoop } from "../loop.ts";
import type { Parts } from "../parts.ts";
import type { Term } from "./election.ts";

const INTERVAL_MS = 2_000;

/** Orders and renews certificates, one at a time. All ingress machines share each of them. */
export function maintainCertificates(parts: Parts, term: Term): Promise<void> {
  return reconcileLoop(parts, "renewal of certificates", term.signal, async () => {
    await round(parts, term);
    return INTERVAL_MS;
  });
}

async function round(parts: Parts, term: Term): Promise<unknown> {
  const { view, contents, clock } = parts;
  const acme = view.single("ingress")?.acme;
  if (acme === undefined) return;
  const account = view.single("acme-account");
  if (account === undefined || !isReadable(view, account.content)) {
    const key = newPrivateKey();
    return await term.commit(
      [],
      [view.putSingle("acme-account", { content: await contents.add(key), thumbprint: thumbprintOf(key) })],
    );
  }
  const hosts = acmeHosts(view);
  // One of a destroyed service stays while it is valid: a CA limits the orders for a name.
  for (const [host, { issued }] of view.all("certificate"))
    if (!hosts.includes(host) && (issued?.untilMs ?? 0) < clock.wallMs())
      await term.commit([], [view.put("certificate", host, undefined)]);
  // The CA may ask any of them.
  const proxies = view.ingressMachines.flatMap((id) => view.get("proxy", id) ?? []);
  const isAnswering = ({ thumbprint }: Collections["proxy"]) => thumbprint === account.thumbprint;
  if (!proxies.some(isAnswering) || proxies.some((proxy) => !isAnswering(proxy) && proxy.problem === undefined)) return;
  const host = hosts.find((one) => isOrderDue(view, one, clock.wallMs()));
  if (host === undefined) return;
  const record = await order(parts, acme, (await contents.read(account.content)).toString(), host, term.signal);
  return await term.commit([], [view.put("certificate", host, record)]);
}

async function order(
  { view, contents, clock, logger }: Parts,
  acme: NonNullable<Singletons["ingress"]["acme"]>,
  accountKey: string,
  host: string,
  signal: AbortSignal,
): Promise<Collections["certificate"]> {
  try {
    const { pem, leaf } = parseCertificate(await orderCertificate(acme, accountKey, host, signal));
    const untilMs = leaf.validToDate.getTime();
    if (untilMs <= clock.wallMs())
      throw new AcmeError("the new certificate has already expired: check this machine's clock");
    logger.info("certificate issued", { host, until: leaf.validTo });
    // From now: a CA may backdate a certificate by more than two thirds of a short life.
    return { issued: { content: await contents.add(pem), directory: acme.directory, fromMs: clock.wallMs(), untilMs } };
  } catch (error) {
    signal.throwIfAborted();
    const message = formatErrorChain(error);
    logger.warn("certificate order failed", { host, error: message });
    return afterFailure(view, host, { message, isRefusal: error instanceof AcmeError }, clock.wallMs());
  }
}
