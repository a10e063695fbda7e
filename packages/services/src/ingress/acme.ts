// An ACME client (RFC 8555) for HTTP-01. It distributes no challenge: the ingress answers each one from the account's thumbprint.
import { createPublicKey, generateKeyPairSync, hash, sign } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { HttpClient, readBody } from "@keelson/host/http";
import { element, integer, oid, TAG } from "@keelson/tls/internal";
import { CoreError, parseJsonObject } from "@keelson/types";
import * as z from "zod";
import type { Singletons } from "../core/schemas.ts";

/** The CA has refused a request or a validation. */
export class AcmeError extends CoreError<"ERR_ACME"> {
  readonly code = "ERR_ACME";
}

const ORDER_TIMEOUT_MS = 180_000;
const NONCE_ATTEMPTS = 10;

const Directory = z.object({ newNonce: z.url(), newAccount: z.url(), newOrder: z.url() });
const Problem = z.object({ detail: z.string().optional() }).optional();
const Order = z.object({
  status: z.string(),
  authorizations: z.array(z.url()),
  finalize: z.url(),
  certificate: z.url().optional(),
  error: Problem,
});
const Authorization = z.object({
  status: z.string(),
  challenges: z.array(z.object({ type: z.string(), url: z.url(), error: Problem })),
});

const base64url = (data: string | Uint8Array): string => Buffer.from(data).toString("base64url");

/** Returns a key on P-256, in PEM. */
export function newPrivateKey(): string {
  return generateKeyPairSync("ec", { namedCurve: "P-256" })
    .privateKey.export({ type: "pkcs8", format: "pem" })
    .toString();
}

function jwkOf(key: string): object {
  const { crv, kty, x, y } = createPublicKey(key).export({ format: "jwk" });
  return { crv, kty, x, y };
}

/** Returns the thumbprint of an account's key (RFC 7638). */
export const thumbprintOf = (key: string): string => hash("sha256", JSON.stringify(jwkOf(key)), "base64url");

/** Orders a certificate, and returns its chain and key in PEM. @throws AcmeError, HttpError */
export async function orderCertificate(
  settings: NonNullable<Singletons["ingress"]["acme"]>,
  accountKey: string,
  host: string,
  stop: AbortSignal,
): Promise<string> {
  const signal = AbortSignal.any([stop, AbortSignal.timeout(ORDER_TIMEOUT_MS)]);
  using http = new HttpClient({ ca: settings.ca, idleMs: 30_000 });
  let nonce: unknown;
  const send = async (url: string, body?: string) => {
    const content =
      body === undefined
        ? {}
        : ({ method: "POST", body, headers: { "content-type": "application/jose+json" } } as const);
    const response = await http.send({ url: new URL(url), ...content, signal });
    const text = (await readBody(response, 1 << 20)).toString();
    nonce = response.headers["replay-nonce"];
    return {
      status: response.status,
      location: response.headers.location ?? "",
      text,
      json: parseJsonObject(text) ?? {},
    };
  };
  const { data: directory } = Directory.safeParse((await send(settings.directory)).json);
  if (directory === undefined) throw new Error(`${settings.directory} does not answer with an ACME directory`);

  let account: object = { jwk: jwkOf(accountKey) };
  const post = async (url: string, body?: object) => {
    for (let attempt = 1; ; attempt++) {
      if (nonce === undefined) await send(directory.newNonce);
      const header = base64url(JSON.stringify({ alg: "ES256", nonce, url, ...account }));
      const payload = body === undefined ? "" : base64url(JSON.stringify(body));
      const signature = base64url(
        sign("sha256", Buffer.from(`${header}.${payload}`), { key: accountKey, dsaEncoding: "ieee-p1363" }),
      );
      const answer = await send(url, JSON.stringify({ protected: header, payload, signature }));
      if (answer.status < 300) return answer;
      if (String(answer.json["type"]).endsWith(":badNonce") && attempt < NONCE_ATTEMPTS) continue;
      throw new AcmeError(Problem.safeParse(answer.json).data?.detail ?? `the CA answers ${answer.status}`);
    }
  };
  const settled = async <T extends { status: string }>(url: string, schema: z.ZodType<T>): Promise<T> => {
    for (let pauseMs = 250; ; pauseMs = Math.min(2 * pauseMs, 5_000)) {
      await delay(pauseMs, undefined, { signal });
      const found = schema.parse((await post(url)).json);
      if (found.status !== "pending" && found.status !== "processing") return found;
    }
  };

  // Also finds the account if it exists.
  const contact = settings.email === undefined ? undefined : [`mailto:${settings.email}`];
  account = { kid: (await post(directory.newAccount, { termsOfServiceAgreed: true, contact })).location };
  const created = await post(directory.newOrder, { identifiers: [{ type: "dns", value: host }] });
  for (const url of Order.parse(created.json).authorizations) {
    const { status, challenges } = Authorization.parse((await post(url)).json);
    if (status === "valid") continue;
    const challenge = challenges.find(({ type }) => type === "http-01");
    if (challenge === undefined) throw new AcmeError("the CA offers no HTTP-01 challenge");
    await post(challenge.url, {});
    const result = await settled(url, Authorization);
    if (result.status !== "valid")
      throw new AcmeError(
        result.challenges.find(({ error }) => error)?.error?.detail ?? `the authorization is ${result.status}`,
      );
  }
  const key = newPrivateKey();
  await post((await settled(created.location, Order)).finalize, { csr: base64url(signingRequest(host, key)) });
  const { certificate, error, status } = await settled(created.location, Order);
  if (certificate === undefined) throw new AcmeError(error?.detail ?? `the order is ${status}`);
  return `${(await post(certificate)).text}\n${key}`;
}

/** Encodes a PKCS #10 request (RFC 2986) with the host as its only alternative name. */
function signingRequest(host: string, key: string): Buffer {
  const sequence = (...content: Uint8Array[]) => element(TAG.sequence, ...content);
  const names = sequence(oid("2.5.29.17"), element(TAG.octetString, sequence(element(0x82, Buffer.from(host)))));
  const extensionRequest = sequence(oid("1.2.840.113549.1.9.14"), element(TAG.set, sequence(names)));
  const info = sequence(
    integer(Buffer.from([0])),
    sequence(),
    createPublicKey(key).export({ type: "spki", format: "der" }),
    element(0xa0, extensionRequest),
  );
  return sequence(
    info,
    sequence(oid("1.2.840.10045.4.3.2")),
    element(TAG.bitString, Buffer.from([0]), sign("sha256", info, key)),
  );
}
